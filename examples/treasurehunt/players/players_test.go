package players

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/ingest"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// worker is an ingest worker that follows a script. It serves one connection at a time.
type worker struct {
	drops   []int  // connection i ends after so many events, of which the last few are lost
	onEvent func() // may be nil

	good []game.Event // first occurrences
	bad  map[string]bool
}

// run runs players against the worker.
func (w *worker) run(ctx context.Context, t *testing.T, stop chan struct{}, o Options) (Result,
	error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(t, err)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer l.Close()
	o.Worker, o.Players, w.bad = l.Addr().String(), 50, map[string]bool{}
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			w.serve(t, conn, o)
		}
	})
	return Run(ctx, stop, o)
}

func (w *worker) serve(t *testing.T, conn net.Conn, o Options) {
	defer conn.Close()
	in, drop := bufio.NewReader(conn), -1
	if len(w.drops) > 0 {
		drop, w.drops = w.drops[0], w.drops[1:]
	}
	if o.Binary {
		if first, err := in.ReadByte(); err == nil && first != ingest.Binary {
			t.Errorf("the first byte is %d", first)
		}
	}
	for n, stored := 0, 0; n != drop; n++ {
		raw, err := read(in, o.Binary)
		if err != nil {
			fmt.Fprintln(conn, stored)
			return
		}
		if drop >= 0 && n >= drop-10 {
			continue
		}
		w.store(t, raw, o)
		if stored++; stored%7 == 0 {
			fmt.Fprintln(conn, stored)
		}
		if w.onEvent != nil {
			w.onEvent()
		}
	}
}

func read(in *bufio.Reader, binary bool) ([]byte, error) {
	if !binary {
		return in.ReadBytes('\n')
	}
	length, _ := in.ReadByte()
	raw := make([]byte, max(length, 1))
	_, err := io.ReadFull(in, raw)
	return raw, err
}

func (w *worker) store(t *testing.T, raw []byte, o Options) {
	parse := new(game.JSONParser).Parse
	if o.Binary {
		parse = game.ParseBytes
	}
	e, err := parse(raw)
	if err != nil || e.Validate() != nil || int(e.Player) >= o.Players ||
		e.Time > time.Now().Add(time.Minute).UnixMilli() {
		w.bad[string(raw)] = true
	} else if len(w.good) == 0 || e.ID == w.good[0].ID+uint64(len(w.good)) {
		w.good = append(w.good, e)
	} else if i := e.ID - w.good[0].ID; i >= uint64(len(w.good)) || e != w.good[i] {
		if !t.Failed() { // one gap makes all later events wrong
			t.Errorf("%+v is neither event %d nor a repeat", e, len(w.good))
		}
	}
}

// check checks that the worker has what the result says.
func (w *worker) check(t *testing.T, r Result) {
	t.Helper()
	if r.Events != uint64(len(w.good)) || r.FirstID != w.good[0].ID || r.Bad != uint64(len(w.bad)) {
		t.Errorf("%d events from ID %d and %d bad ones, but the worker has %d from %d and %d",
			r.Events, r.FirstID, r.Bad, len(w.good), w.good[0].ID, len(w.bad))
	}
	if got, want := r.Ack.TotalCount(), r.Events+r.Bad+r.Bad/3*repeats; uint64(got) != want {
		t.Errorf("%d acks were measured, want %d", got, want)
	}
}

func TestDroppedConnectionsLoseNothing(t *testing.T) {
	for _, binary := range []bool{false, true} {
		t.Run(fmt.Sprint("binary=", binary), func(t *testing.T) {
			t.Parallel()
			w := &worker{drops: []int{0, rand.N(100), rand.N(1500), rand.N(3000), rand.N(3000)}}
			t.Log("drops:", w.drops)
			r, err := w.run(t.Context(), t, nil,
				Options{Binary: binary, For: 100 * time.Millisecond, Rate: 10_000, Spike: 50_000})
			must.Do(t, err)
			w.check(t, r)
			if r.Events != 200+3000+200 || r.Bad != 3 {
				t.Errorf("%d good and %d bad events", r.Events, r.Bad)
			}
		})
	}
}

func TestScheduleHoldsWhenTheSenderIsBehind(t *testing.T) {
	w := newWorld(Options{Players: 1, For: 10 * time.Second, Rate: 10, Spike: 1000})
	w.began = w.began.Add(-time.Hour)
	w.due = w.began
	for !w.over() {
		w.fill(new(chunk))
	}
	if w.events != 20+6000+20 {
		t.Errorf("%d events", w.events)
	}
}

func TestStop(t *testing.T) {
	stop := make(chan struct{})
	w := &worker{onEvent: sync.OnceFunc(func() { close(stop) })}
	r, err := w.run(t.Context(), t, stop, Options{Rate: 1000})
	must.Do(t, err)
	w.check(t, r)
}

func TestNoLimitOfTheRate(t *testing.T) {
	w := new(worker)
	r, err := w.run(t.Context(), t, nil, Options{For: time.Nanosecond})
	must.Do(t, err)
	w.check(t, r)
}

func TestContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	w := &worker{onEvent: cancel}
	if _, err := w.run(ctx, t, nil, Options{Rate: 1000}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestNoWorker(t *testing.T) {
	_, err := Run(t.Context(), nil, Options{Worker: "127.0.0.1:0", Players: 1})
	if err == nil || !strings.Contains(err.Error(), "is the ingest worker running?") {
		t.Error(err)
	}
}
