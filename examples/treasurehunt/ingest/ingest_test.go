package ingest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

const players = 50

// rig is a worker with a broker, and its listener. All of it is in memory and in virtual time.
type rig struct {
	net.Listener
	t      *testing.T
	broker *fake.Broker
	conns  chan net.Conn
	close  func()
	cancel func()
	wait   func() error // for Serve
}

func (r *rig) Close() error { r.close(); return nil }

func (r *rig) Accept() (net.Conn, error) {
	if conn, ok := <-r.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func withRig(t *testing.T, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, conns: make(chan net.Conn),
			broker: fake.New(fake.Options{Nodes: 3, MaxTopics: 200})}
		defer r.broker.Close()
		c, err := client.Connect(t.Context(), r.broker.ClientOptions())
		must.Do(t, err)
		defer c.Close()
		ctx, cancel := context.WithCancel(t.Context())
		r.close, r.cancel = sync.OnceFunc(func() { close(r.conns) }), cancel
		served := make(chan error, 1)
		go func() { served <- Serve(ctx, c, r, players) }()
		r.wait = sync.OnceValue(func() error {
			select {
			case err := <-served:
				return err
			case <-time.After(time.Hour):
				return errors.New("the worker is still running")
			}
		})
		defer r.wait()
		defer cancel()
		test(t, r)
	})
}

// duplex is the worker's end of a connection whose two directions can end separately.
type duplex struct {
	net.Conn
	in net.Conn
}

func (d duplex) Read(b []byte) (int, error) { return d.in.Read(b) }
func (d duplex) Close() error               { return errors.Join(d.in.Close(), d.Conn.Close()) }

// dial returns the two directions of a connection. They have no buffers.
func (r *rig) dial() (events, acks net.Conn) {
	events, in := net.Pipe()
	acks, out := net.Pipe()
	r.conns <- duplex{out, in}
	return events, acks
}

// sender is a connection whose acks are read and checked.
type sender struct {
	net.Conn
	acked atomic.Uint64
	ended chan struct{}
}

func (r *rig) sender() *sender {
	events, acks := r.dial()
	s := &sender{Conn: events, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		for lines := bufio.NewScanner(acks); lines.Scan(); {
			n, _ := strconv.ParseUint(lines.Text(), 10, 64)
			if before, stored := s.acked.Swap(n), r.broker.LastSeq(); n <= before || n > stored {
				r.t.Errorf("ack %q after %d, and the broker has %d", lines.Text(), before, stored)
			}
		}
	}()
	return s
}

// finish ends the events, and checks the last ack.
func (s *sender) finish(t *testing.T, want int) {
	t.Helper()
	s.Close()
	<-s.ended
	if got := s.acked.Load(); got != uint64(want) {
		t.Errorf("the last ack is %d, want %d", got, want)
	}
}

// expect checks the whole stream.
func (r *rig) expect(want ...string) {
	r.t.Helper()
	var got []string
	for _, m := range r.broker.Messages() {
		got = append(got, fmt.Sprintf("%s %q %v", m.Topic, m.Payload, m.Headers))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the stream has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func stored(e game.Event) string {
	return fmt.Sprintf("%s %q []", game.AppendTopic(nil, e.Player), e.AppendBytes(nil))
}

func dead(raw string, reason error) string {
	return fmt.Sprintf("%s %q [{reason %v}]", game.DeadTopic, raw, reason)
}

func event(id int) game.Event {
	return game.Event{ID: uint64(id), Time: 1, Player: uint32(id % players), Kind: game.Position}
}

// form is one of the ways to send events.
type form struct {
	name, hello string
	encode      func(*game.Event, []byte) []byte
	frame       func(raw string) string
}

var (
	text = form{"JSON", "", (*game.Event).AppendJSON, func(raw string) string { return raw + "\n" }}
	bin  = form{"binary", "\x00", (*game.Event).AppendBytes,
		func(raw string) string { return string([]byte{byte(len(raw))}) + raw }}
)

func (f form) raw(e game.Event) string { return string(f.encode(&e, nil)) }
func (f form) good(id int) string      { return f.frame(f.raw(event(id))) }

func TestBadEventsDoNotStopGoodOnes(t *testing.T) {
	for _, f := range []form{text, bin} {
		withRig(t, func(t *testing.T, r *rig) {
			last, whole := time.Now().Add(maxAhead).UnixMilli(), f.raw(event(1))
			bad := map[string]error{
				"": game.ErrCutShort, whole[:len(whole)-1]: game.ErrCutShort,

				f.raw(game.Event{ID: 1, Time: last + 1, Kind: game.Scan}): errFuture,
				f.raw(game.Event{ID: 1, Time: 1, Player: players}):        errUnknownPlayer,
				f.raw(game.Event{ID: 1, Time: last, Kind: game.Item}):     game.ErrPoints,
			}
			if f.name == bin.name {
				bad[whole+"x"], bad[strings.Repeat("x", 255)] = game.ErrTooLong, game.ErrTooLong
			} else {
				bad["\x00\xffgarbage"], bad[`{"id":1,"time":1}`] = game.ErrSyntax, errUnknownPlayer
				bad[strings.Repeat("x", 1024)] = game.ErrSyntax
				bad[fmt.Sprintf("%-1025s", whole)] = game.ErrTooLong
				bad[whole+strings.Repeat(" ", 1<<20)] = game.ErrTooLong
			}
			s, want := r.sender(), []string{stored(event(1))}
			io.WriteString(s, f.hello+f.good(1))
			for raw, reason := range bad {
				io.WriteString(s, f.frame(raw)+f.good(len(want)))
				kept := raw[:min(len(raw), 1025)]
				want = append(want, dead(kept, reason), stored(event(len(want))))
			}
			s.finish(t, len(want))
			r.expect(want...)
		})
	}
}

func TestEndOfConnection(t *testing.T) {
	line, frame := text.raw(event(1)), bin.raw(event(1))
	long := strings.Repeat("x", 2*bufferBytes)
	for sent, want := range map[string][]string{
		"":                      nil,
		"\x00":                  nil,
		line:                    {stored(event(1))},
		line + "\r\n":           {stored(event(1))},
		line[:20]:               {dead(line[:20], game.ErrCutShort)},
		long:                    {dead(long[:1025], game.ErrTooLong)},
		"\x00\x1b":              {dead("", game.ErrCutShort)},
		"\x00\x1b" + frame[:26]: {dead(frame[:26], game.ErrCutShort)},
		"\x00\x1c" + frame:      {dead(frame, game.ErrCutShort)}, // only looks like an event
	} {
		withRig(t, func(t *testing.T, r *rig) {
			s := r.sender()
			io.WriteString(s, sent)
			s.finish(t, len(want))
			r.expect(want...)
		})
	}
}

// pieces is a reader that returns up to size bytes at a time.
type pieces struct {
	io.Reader
	size func() int
}

func (p pieces) Read(b []byte) (int, error) { return p.Reader.Read(b[:min(len(b), p.size())]) }

func TestReaderFindsEventsHoweverBytesAreCut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f, lengths := text, []int{0, 1, 90, 1023, 1024, 1025, 1026, bufferBytes - 1, bufferBytes}
		if rapid.Bool().Draw(t, "binary") {
			f, lengths = bin, []int{0, 1, '\n', 26, 27, 28, 255}
		}
		sent, want := bytes.NewBufferString(f.hello), []string{}
		for i, n := range rapid.SliceOfN(rapid.SampledFrom(lengths), 0, 8).Draw(t, "lengths") {
			raw := strings.Repeat(strconv.Itoa(i), n)
			sent.WriteString(f.frame(raw))
			want = append(want, raw[:min(n, maxLine+1)])
		}
		sizes, i := rapid.SliceOfN(rapid.IntRange(1, 5000), 1, 5).Draw(t, "sizes"), 0
		r := newReader(pieces{sent, func() int { i++; return sizes[i%len(sizes)] }})
		for i, raw := range want {
			if got, err := r.next(); string(got) != raw || err != nil {
				t.Fatalf("event %d: %q, %v", i, got, err)
			}
		}
		if got, err := r.next(); err != io.EOF {
			t.Fatalf("at the end: %q, %v", got, err)
		}
	})
}

func TestFaultsLoseAndReorderNothing(t *testing.T) {
	for _, f := range []form{text, bin} {
		withRig(t, func(t *testing.T, r *rig) {
			b, s := r.broker, r.sender()
			io.WriteString(s, f.hello)
			var want []string
			for i, fault := range []func(){func() {}, func() { b.LoseAcks(2) },
				func() { b.LosePublishes(2) }, func() { b.Stop(0) }, func() { b.SetLeader(1) },
				func() { b.FailPublishes(2, client.CodeDiskFull, false) }} {
				fault()
				var sent []byte
				for range 30 {
					sent = append(sent, f.good(len(want)+1)...)
					want = append(want, stored(event(len(want)+1)))
				}
				for piece := range slices.Chunk(sent, 1+i*i*9) {
					s.Write(piece)
				}
				time.Sleep(3 * time.Second)
			}
			s.finish(t, len(want))
			r.expect(want...)
			if b.Faults() > 0 {
				t.Errorf("%d faults have not happened", b.Faults())
			}
		})
	}
}

func TestServeEnds(t *testing.T) {
	for want, cause := range map[error]func(*rig){
		context.Canceled:      func(r *rig) { r.broker.SetLeader(-1); time.AfterFunc(1, r.cancel) },
		net.ErrClosed:         func(r *rig) { r.broker.SetLeader(-1); time.AfterFunc(1, r.close) },
		client.ErrUnavailable: func(r *rig) { r.broker.SetLeader(-1) },
	} {
		withRig(t, func(t *testing.T, r *rig) {
			idle, s := r.sender(), r.sender()
			io.WriteString(s, text.good(1))
			must.Eventually(t, "the first ack", func() bool { return s.acked.Load() == 1 })
			cause(r)
			io.WriteString(s, text.good(2))
			if err := r.wait(); !errors.Is(err, want) {
				t.Fatalf("Serve returned %v, want %v", err, want)
			}
			<-idle.ended
			s.finish(t, 1)
			r.expect(stored(event(1)))
		})
	}
}

// A count would include the refused event, so not even the stored ones after it are acknowledged.
func TestNoAckAfterRefusal(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		_, err := r.broker.Publish(string(game.AppendTopic(nil, 1)), nil)
		for i := 0; err == nil; i++ { // until there is no room for the topic of player 2
			_, err = r.broker.Publish(fmt.Sprint("filler-", i), nil)
		}
		s := r.sender()
		r.broker.Freeze(0)
		for _, id := range []int{2, 1} {
			io.WriteString(s, text.good(id))
			time.Sleep(10 * time.Millisecond) // a batch for each
		}
		r.broker.Thaw(0)
		s.finish(t, 0)
		if err := r.wait(); !errors.Is(err, client.ErrTooManyTopics) {
			t.Error(err)
		}
	})
}

func TestSenderThatReadsNoAcks(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		deaf, _ := r.dial()
		s := r.sender()
		for id := 1; id <= 10; id++ {
			io.WriteString(deaf, text.good(id))
			io.WriteString(s, text.good(id))
			must.Eventually(t, "an ack", func() bool { return s.acked.Load() == uint64(id) })
		}
		deaf.Close() // the worker now waits to write the last ack
		synctest.Wait()
		r.cancel()
		if err := r.wait(); err != context.Canceled {
			t.Error(err)
		}
	})
}

func TestNoAllocationForAnEvent(t *testing.T) {
	for _, f := range []form{text, bin} {
		r := newReader(strings.NewReader(f.hello + strings.Repeat(f.good(1), 5000)))
		w, buffer := &worker{players: players}, make([]byte, 0, 100)
		must.NotAllocate(t, "reading an event in "+f.name, func() {
			raw, err := r.next()
			must.Do(t, err)
			e, err := w.check(r.parse(raw))
			must.Do(t, err)
			e.AppendBytes(game.AppendTopic(buffer, e.Player))
		})
	}
}
