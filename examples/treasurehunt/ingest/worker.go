// Package ingest takes events from the network, validates them and publishes them.
//
// A sender connects with TCP and writes events. The worker answers with lines that each have a
// number: that many events of this connection are on the disks of the cluster, in the topic of
// their player or as dead letters. If the connection breaks, the sender must send all other events
// again, in their order. Some may then be in the stream twice. The board counts them once.
//
// The worker keeps nothing, so it may be killed at any moment. It allocates nothing for an event.
package ingest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/internal/pause"
)

// maxAhead is how far the clock of a sender may be ahead.
const maxAhead = 10 * time.Second

// More reasons why an event is bad.
var (
	errUnknownPlayer = errors.New("unknown player")
	errFuture        = errors.New("from the future")
)

type worker struct {
	producer *client.Producer
	players  uint32
	fail     context.CancelCauseFunc
	failed   bool // only callbacks of the producer use it, one at a time
}

// Serve serves the senders of a game with a number of players. It returns when ctx ends, or when an
// event cannot be published. It closes l.
//
// If the cluster is slow or away, the worker stops reading. So senders wait and nothing is dropped.
func Serve(ctx context.Context, c *client.Client, l net.Listener, players int) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer l.Close()
	context.AfterFunc(ctx, func() { l.Close() })
	// The board would take an event for a repeat if a later one had overtaken it.
	p, err := c.Producer(ctx, client.ProducerOptions{StopOnGiveUp: true})
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	w := &worker{producer: p, players: uint32(players), fail: fail}
	var connections sync.WaitGroup
	for ctx.Err() == nil {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			fail(err)
		}
		if err != nil {
			pause.For(ctx, 100*time.Millisecond) // out of files, until a sender leaves
			continue
		}
		connections.Go(func() { w.serve(ctx, conn) })
	}
	connections.Wait()
	return context.Cause(ctx)
}

// serve publishes the events of one connection.
func (w *worker) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	acks := newAcker(conn)
	defer acks.close()
	done := func(_ client.Ack, err error) {
		if err != nil {
			w.failed = true
			w.fail(fmt.Errorf("store an event: %w", err))
		}
		if !w.failed {
			acks.add()
		}
	}
	var topic, payload []byte
	for r := newReader(conn); ; {
		raw, err := r.next()
		if err != nil {
			_ = w.producer.Flush(ctx) // done gets all errors
			return
		}
		if e, bad := w.check(r.parse(raw)); bad != nil {
			err = w.producer.PublishAsync(ctx, game.DeadTopic, raw, done,
				client.Header{Key: "reason", Value: bad.Error()})
		} else {
			topic, payload = game.AppendTopic(topic[:0], e.Player), e.AppendBytes(payload[:0])
			err = w.producer.PublishBytes(ctx, topic, payload, done)
		}
		if err != nil {
			w.fail(err)
			return
		}
	}
}

// check returns why the result of parsing is no good event, or nil.
func (w *worker) check(e game.Event, err error) (game.Event, error) {
	switch {
	case err != nil:
		return e, err
	case e.Player >= w.players:
		return e, errUnknownPlayer
	case e.Time > time.Now().Add(maxAhead).UnixMilli():
		return e, errFuture
	}
	return e, e.Validate()
}

// acker tells a sender how many of its events are stored. It writes in a goroutine of its own, so
// a sender that does not read delays nobody else.
type acker struct {
	stored       atomic.Uint64
	wake         chan struct{} // has a token if stored may be ahead of what was written
	stop, closed chan struct{}
}

func newAcker(conn net.Conn) *acker {
	a := &acker{wake: make(chan struct{}, 1), stop: make(chan struct{}),
		closed: make(chan struct{})}
	go a.write(conn)
	return a
}

func (a *acker) add() {
	a.stored.Add(1)
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// close writes the last number.
func (a *acker) close() {
	close(a.stop)
	<-a.closed
}

func (a *acker) write(conn net.Conn) {
	defer close(a.closed)
	var line []byte
	for written, last := uint64(0), false; !last; {
		select {
		case <-a.wake:
		case <-a.stop:
			last = true
		}
		if n := a.stored.Load(); n > written {
			line, written = append(strconv.AppendUint(line[:0], n, 10), '\n'), n
			_, _ = conn.Write(line) // if the connection is broken, its reader notices
		}
	}
}
