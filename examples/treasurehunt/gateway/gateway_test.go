package gateway

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

const (
	spectator = "/events?"
	player    = "/play?player=7"
	upgrade   = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
)

// rig is a gateway on a real port, with one shard for each board. The test drives the shards, until
// it calls run.
type rig struct {
	*Gateway
	t      *testing.T
	world  *shard
	server *httptest.Server
	down   bool // the board does not answer
	run    func()
}

func newRig(t *testing.T) *rig {
	r, mux := &rig{t: t}, http.NewServeMux()
	r.Gateway = New(r.places)
	for _, c := range r.channels {
		c.shards = c.shards[:1]
	}
	r.Handle(mux)
	r.world, r.server = r.channels["world"].shards[0], httptest.NewServer(mux)
	r.sweepInterval = time.Millisecond
	var running sync.WaitGroup
	r.run = sync.OnceFunc(func() { running.Go(func() { r.Run(t.Context()) }) })
	t.Cleanup(func() { r.server.Close(); r.run(); running.Wait() })
	return r
}

// places gives each player their number as the rank. It does not allocate.
func (r *rig) places(_ context.Context, board string, players []uint32, lines *bytes.Buffer) error {
	for _, p := range players {
		b := strconv.AppendUint(append(lines.AvailableBuffer(), `{"rank":`...), uint64(p), 10)
		lines.Write(append(append(append(b, `,"on":"`...), board...), "\"}\n"...))
	}
	if r.down {
		return io.ErrUnexpectedEOF
	}
	return nil
}

// frame returns a frame in which five players have come in at the top since the one before.
func frame(version int) *game.Frame {
	f := &game.Frame{Status: game.Status{Version: fmt.Sprint(version)}}
	for i := range game.TopSize {
		n := uint32(1000 + 5*version - i)
		f.Top = append(f.Top, [2]uint32{n, n})
	}
	return f
}

func (r *rig) walk() {
	for _, c := range r.channels {
		c.shards[0].walk(r.t.Context(), c.shards[0].viewers)
	}
}

func (r *rig) show(version int) { r.Show("world", frame(version)); r.walk() }

func (r *rig) viewers() (n int) {
	for _, c := range r.channels {
		c.shards[0].admit(false)
		n += len(c.shards[0].viewers)
	}
	return n
}

type browser struct {
	feed
	*net.TCPConn
	t        *testing.T
	in       *bufio.Reader
	isPlayer bool
}

// request sends a request, and does not wait.
func (r *rig) request(path, headers string) *browser {
	conn, err := net.Dial("tcp", r.server.Listener.Addr().String())
	must.Do(r.t, err)
	r.t.Cleanup(func() { conn.Close() })
	b := &browser{TCPConn: conn.(*net.TCPConn), t: r.t, in: bufio.NewReaderSize(conn, 256)}
	must.Do(r.t, b.SetDeadline(time.Now().Add(time.Minute)))
	must.Do(r.t, b.SetReadBuffer(48<<10))
	if b.isPlayer = strings.HasPrefix(path, "/play"); b.isPlayer {
		headers += upgrade
	}
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: game\r\n%s\r\n", path, headers)
	return b
}

// open returns a browser that its shard knows.
func (r *rig) open(path, headers string) *browser {
	before, b := r.viewers(), r.request(path, headers)
	head, err := http.ReadResponse(b.in, nil)
	must.Do(r.t, err)
	if head.StatusCode != 101 && head.Header.Get("Content-Type") != "text/event-stream" {
		r.t.Fatalf("%s: %v", path, head)
	}
	must.Eventually(r.t, "the viewer", func() bool { return r.viewers() > before })
	return b
}

// read reads one message.
func (b *browser) read() {
	if b.isPlayer {
		f, err := readFrame(b.in)
		must.Do(b.t, err)
		b.receive(b.t, f.Payload)
		return
	}
	var id, data string
	_, err := fmt.Fscanf(b.in, "id: %s\ndata: %s\n\n", &id, &data)
	must.Do(b.t, err)
	if b.receive(b.t, []byte(data)); id != b.last.Version {
		b.t.Fatalf("version %s has the id %s", b.last.Version, id)
	}
}

// expect reads an update, which must lead from base to a version.
func (b *browser) expect(base string, version int) {
	b.t.Helper()
	b.read()
	if f := frame(version); b.last.Base != base || b.last.Version != f.Version ||
		!slices.Equal(b.rows, f.Top) {
		b.t.Fatalf("got %+v, want the way from %q to %d", b.last, base, version)
	}
}

// expectPlace reads the place of a player. It does nothing for a spectator.
func (b *browser) expectPlace(rank int, board string) {
	b.t.Helper()
	if b.place = ""; b.isPlayer {
		if b.read(); b.place != fmt.Sprintf(`{"rank":%d,"on":%q}`, rank, board) {
			b.t.Fatalf("got the place %q, want %d on %s", b.place, rank, board)
		}
	}
}

func forBoth(t *testing.T, test func(t *testing.T, r *rig, path string)) {
	t.Run("spectator", func(t *testing.T) { test(t, newRig(t), spectator) })
	t.Run("player", func(t *testing.T) { test(t, newRig(t), player) })
}

func TestKeyframeThenDeltasOfTheOwnBoard(t *testing.T) {
	forBoth(t, func(t *testing.T, r *rig, path string) {
		world, other := r.open(path, ""), r.open("/play?player=8", "")
		asia := r.open(path+"&board=asia", "")
		r.walk() // there is no frame yet
		r.Show("asia", frame(9))
		for i, base := range []string{"", "0", "1"} {
			r.show(i)
			r.show(i) // sends nothing
			world.expect(base, i)
			world.expectPlace(7, "world")
			other.expect(base, i)
			other.expectPlace(8, "world")
		}
		if len(world.last.Rows) != 5 {
			t.Errorf("five players have moved, but the delta is %v", world.last.Rows)
		}
		asia.expect("", 9)
		asia.expectPlace(7, "asia")
	})
}

func TestResume(t *testing.T) {
	forBoth(t, func(t *testing.T, r *rig, path string) {
		for version := range 51 {
			r.show(version)
		}
		cases := []struct {
			query, header string
			has           int
			base          string
		}{
			{"50", "", 50, "50"}, {"49", "", 49, "49"}, {"10", "", 10, "10"}, {"9", "", 9, ""},
			{"51", "", 51, ""}, {"20", "48", 48, "48"}, {strings.Repeat("x", 9000), "", 0, ""},
		}
		var browsers []*browser
		for _, c := range cases {
			b := r.open(path+"&version="+c.query, "Last-Event-ID: "+c.header+"\r\n")
			b.last.Version, b.rows = fmt.Sprint(c.has), frame(c.has).Top
			browsers = append(browsers, b)
		}
		r.walk()
		r.show(51)
		for i, b := range browsers {
			if cases[i].has != 50 {
				b.expect(cases[i].base, 50)
			}
			b.expectPlace(7, "world")
			b.expect("50", 51)
		}
	})
}

func TestPlaceComesLaterIfTheBoardIsAway(t *testing.T) {
	r := newRig(t)
	b := r.open(player, "")
	r.down = true
	r.show(1)
	r.show(2)
	r.down = false
	r.run()
	b.expect("", 1)
	b.expect("1", 2)
	b.expectPlace(7, "world")
}

func TestUpdateAndPlaceAreOneWrite(t *testing.T) {
	r := newRig(t)
	r.open(player, "")
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM, 0)
	must.Do(t, err)
	must.Do(t, errors.Join(unix.SetNonblock(pair[0], true), unix.SetNonblock(pair[1], true)))
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	r.world.viewers[0].fd = pair[0] // it keeps writes apart
	r.show(1)
	first := make([]byte, 8<<10)
	n, err := unix.Read(pair[1], first)
	must.Do(t, err)
	b := browser{t: t, isPlayer: true, in: bufio.NewReader(bytes.NewReader(first[:n]))}
	b.expect("", 1)
	b.expectPlace(7, "world")
}

func TestRequestsThatMakeNoViewer(t *testing.T) {
	r := newRig(t)
	for request, want := range map[string]string{
		"GET /events?board=mars":        "404 use world",
		"GET /play?player=1&board=mars": "404 use world",
		"GET /play":                     "400 player must be",
		"GET /play?player=-1":           "400 player must be",
		"GET /play?player=16777216":     "400 player must be",
		"GET /play?player=1":            "400 Upgrade",
		"POST /events":                  "405 GET",
		"HEAD /events":                  "200 text/event-stream",
	} {
		conn, err := net.Dial("tcp", r.server.Listener.Addr().String())
		must.Do(t, err)
		must.Do(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: game\r\nConnection: close\r\n\r\n", request)
		text, err := io.ReadAll(conn) // ends only if the gateway closes the connection
		conn.Close()
		code, words, _ := strings.Cut(want, " ")
		if got := string(text); err != nil || r.viewers() > 0 ||
			!strings.HasPrefix(got, "HTTP/1.1 "+code) || !strings.Contains(got, words) {
			t.Errorf("%s: %q, %v, want %s", request, got, err, want)
		}
	}
}

func TestSlowViewer(t *testing.T) {
	const behind = 100 // frames that the viewer misses in a row
	const few = 1500   // updates; more than the two sockets hold
	forBoth(t, func(t *testing.T, r *rig, path string) {
		slow, quick := r.open(path, ""), r.open(spectator, "")
		v, other := &r.world.viewers[0], &r.world.viewers[1]
		newest := 0
		for sent, missed := 0, 0; missed < behind; {
			newest++
			r.Show("world", frame(newest))
			must.Eventually(t, "the quick viewer", func() bool { r.walk(); return other.ready() })
			quick.expect(quick.last.Version, newest)
			if missed++; v.version == other.version {
				sent, missed = sent+1, 0
			}
			if cap(v.unsent) > 4<<10 || sent > few {
				t.Fatalf("%d updates and %d bytes wait for the viewer", sent, cap(v.unsent))
			}
		}
		<-r.world.wake // only sweeps are left to wake the shard
		r.run()
		for old := 0; slow.last.Version != fmt.Sprint(newest); old++ {
			slow.read()
			version, _ := strconv.Atoi(slow.last.Version)
			if !slices.Equal(slow.rows, frame(version).Top) || old > 2*few {
				t.Fatalf("message %d has version %d: %v", old, version, slow.rows)
			}
		}
		if slow.expectPlace(7, "world"); slow.last.Base != "" {
			t.Error("the viewer got a queue, and not a keyframe")
		}
	})
}

func TestIdleViewersAreCheap(t *testing.T) {
	const n = 500
	r := newRig(t)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools of net/http
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	goroutines, before := runtime.NumGoroutine(), heap()
	for range n / 2 {
		r.request(spectator+"&version="+strings.Repeat("x", 8000), "")
		r.request(player, "")
	}
	must.Eventually(t, "viewers without goroutines", func() bool {
		return r.viewers() == n && runtime.NumGoroutine() <= goroutines
	})
	each := (heap() - before) / n
	if t.Logf("%d bytes each", each); each > 3000 {
		t.Errorf("a viewer takes %d bytes, with its browser", each)
	}
}

func TestWalkDoesNotAllocate(t *testing.T) {
	r := newRig(t)
	r.open(spectator, "")
	r.open(player, "")
	sink, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0) // never full, unlike one of TCP
	must.Do(t, err)
	defer unix.Close(sink)
	must.Do(t, unix.Bind(sink, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	self, err := unix.Getsockname(sink)
	must.Do(t, err)
	must.Do(t, unix.Connect(sink, self))
	r.world.viewers[0].fd, r.world.viewers[1].fd = sink, sink
	r.show(1)
	r.show(2)
	must.NotAllocate(t, "a walk", func() {
		r.world.viewers[0].version, r.world.viewers[1].version = "1", "1"
		r.walk()
	})
	for _, v := range r.world.viewers {
		if v.version != "2" || !v.ready() {
			t.Error("the last walk did not write")
		}
	}
}

func TestEndClosesConnections(t *testing.T) {
	r := newRig(t)
	early := r.open(spectator, "")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r.Run(ctx)
	for _, b := range []*browser{early, r.request(player, "")} {
		_, err := io.ReadAll(b.in)
		must.Do(t, err)
	}
}
