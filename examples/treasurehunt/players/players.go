// Package players simulates the players of the game, and the server that sends their events to an
// ingest worker. It shows what a sender must do: keep each event until it is acknowledged, and send
// the rest again after a lost connection.
package players

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/cantus-bus/cantus/examples/treasurehunt/ingest"
)

// patience is how long Run waits for a worker that acknowledges nothing.
const patience = time.Minute

// Options are the options of Run.
type Options struct {
	Worker  string // host:port
	Players int
	Binary  bool          // send the binary form instead of JSON
	For     time.Duration // 0: until it is stopped
	Rate    int           // events a second; 0: as many as the worker takes
	Spike   int           // if not 0, the rate from 20 % to 80 % of For
}

// Result is the result of Run. The good events have the IDs from FirstID on, without gaps.
type Result struct {
	FirstID uint64
	Events  uint64 // good ones, without repeats
	Bad     uint64
	Elapsed time.Duration // until the last ack

	// Ack has the microseconds from when an event was due until its ack. So it includes the time in
	// which the event could not be sent.
	Ack *hdrhistogram.Histogram
}

// chunk is events that are written at once.
type chunk struct {
	bytes []byte
	count int
	due   time.Time // of the first
}

type sender struct {
	o     Options
	stop  <-chan struct{}
	world *world

	mu struct {
		sync.Mutex
		unacked []*chunk // oldest first
		free    []*chunk
		lastAck time.Time
		ack     *hdrhistogram.Histogram
	}
}

// Run sends events until o.For has passed or stop is closed. It returns when all are acknowledged,
// or with an error when ctx ends.
func Run(ctx context.Context, stop <-chan struct{}, o Options) (Result, error) {
	s := &sender{o: o, stop: stop, world: newWorld(o)}
	s.mu.ack, s.mu.lastAck = hdrhistogram.New(1, time.Hour.Microseconds(), 3), time.Now()
	for connected := false; ; {
		conn, err := net.DialTimeout("tcp", o.Worker, time.Second)
		if err == nil {
			connected, err = true, s.session(ctx, conn.(*net.TCPConn))
		}
		w := s.world
		switch {
		case len(s.mu.unacked) == 0 && s.over():
			return Result{w.firstID, w.events, w.bad, s.mu.lastAck.Sub(w.began), s.mu.ack}, nil
		case ctx.Err() != nil:
			return Result{}, ctx.Err()
		case !connected:
			return Result{}, fmt.Errorf("is the ingest worker running? %w", err)
		case time.Since(s.mu.lastAck) > patience:
			return Result{}, fmt.Errorf("the worker at %s has acknowledged nothing for %v: %w",
				o.Worker, patience, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// over reports whether no more events are to be made.
func (s *sender) over() bool {
	select {
	case <-s.stop:
		return true
	default:
		return s.world.over()
	}
}

// session uses one connection, until it breaks or all is acknowledged.
func (s *sender) session(ctx context.Context, conn *net.TCPConn) error {
	again := slices.Clone(s.mu.unacked) // no other goroutine runs between sessions
	var writer sync.WaitGroup
	defer writer.Wait()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	writer.Go(func() {
		if s.write(conn, again) != nil {
			conn.Close()
		}
		_ = conn.CloseWrite() // the worker then acknowledges the rest, and closes the connection
	})
	return s.readAcks(conn)
}

// write sends the chunks that an earlier connection has left, and then new ones when they are due.
func (s *sender) write(conn net.Conn, again []*chunk) error {
	var pending net.Buffers
	if s.o.Binary {
		pending = append(pending, []byte{ingest.Binary})
	}
	for _, c := range again {
		pending = append(pending, c.bytes)
	}
	_, err := pending.WriteTo(conn)
	for err == nil && !s.over() {
		time.Sleep(s.world.wait())
		_, err = conn.Write(s.nextChunk().bytes)
	}
	return err
}

func (s *sender) nextChunk() *chunk {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := new(chunk)
	if last := len(s.mu.free) - 1; last >= 0 {
		c, s.mu.free = s.mu.free[last], s.mu.free[:last]
	}
	s.world.fill(c)
	s.mu.unacked = append(s.mu.unacked, c)
	return c
}

// readAcks forgets the chunks that the worker acknowledges. It returns when the connection ends.
func (s *sender) readAcks(conn net.Conn) error {
	forgotten := 0 // events of this connection
	for lines := bufio.NewScanner(conn); ; {
		_ = conn.SetReadDeadline(time.Now().Add(patience))
		if !lines.Scan() {
			if lines.Err() == nil {
				return io.EOF
			}
			return lines.Err()
		}
		stored, err := strconv.Atoi(lines.Text())
		if err != nil {
			return fmt.Errorf("%.40q is no ack", lines.Text())
		}
		forgotten += s.forget(stored - forgotten)
	}
}

// forget forgets whole chunks with up to n events. It returns how many events they had.
func (s *sender) forget(n int) (events int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.lastAck = time.Now()
	for len(s.mu.unacked) > 0 && events+s.mu.unacked[0].count <= n {
		c := s.mu.unacked[0]
		events += c.count
		_ = s.mu.ack.RecordValues(s.mu.lastAck.Sub(c.due).Microseconds(), int64(c.count))
		s.mu.unacked, s.mu.free = s.mu.unacked[1:], append(s.mu.free, c)
	}
	return events
}
