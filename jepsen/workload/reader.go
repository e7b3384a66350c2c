package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/jepsen/history"
	"github.com/cantus-bus/cantus/jepsen/node"
)

const (
	// look is how long a reader waits for messages before it records its position.
	look     = 100 * time.Millisecond
	openWait = 2 * time.Second // time for a node to reach the seq that a reader requires

	// replacePause is the average time before a reader is replaced by another one.
	replacePause = 700 * time.Millisecond
)

// from says where a reader starts.
type from int

const (
	fromFirst from = iota
	fromMiddle
	fromLive
)

// reader reads until everything that was published is read.
type reader struct {
	w       *World
	ctx     context.Context // ends the reader
	r       *rand.Rand
	process int
	pin     *node.Node // the only node to use; nil: any node
	filters []string
	from    from
	// resumeAfter is the maximal number of batches before the reader closes its subscription and
	// resumes at its position. 0: never.
	resumeAfter int
	// replaceAfter is the maximal number of messages before the reader ends and a new one starts.
	// 0: never.
	replaceAfter  int
	untilCaughtUp bool // the reader ends when it has caught up

	advanced func() // is called when furthest has grown; may be nil
	furthest uint64 // the highest position of all sessions, unless advanced is nil

	// State of the current subscription.

	number   int
	sub      *client.Subscription
	position uint64 // as recorded
	caught   bool   // CaughtUp is recorded; a resumed subscription reports it again
}

func (w *World) addReader(r reader) {
	r.w, r.ctx, r.process = w, w.read, w.process()
	r.r = w.source(fmt.Sprint("reader", r.process))
	w.readers.Go(func() { r.run() })
}

func (r *reader) nodeName() string {
	if r.pin == nil {
		return ""
	}
	return r.pin.Name
}

// run reads until the reader is done. It returns an error if that did not happen in time.
func (r *reader) run() error {
	c, err := r.w.connect(r.ctx, r.r, r.pin)
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		err := r.session(c)
		switch {
		case err == nil && (r.untilCaughtUp || r.w.drained.Load()):
			return nil
		case r.ctx.Err() != nil:
			return err
		case err != nil:
			pause.For(r.ctx, 50*time.Millisecond)
		default:
			// Wait before the next reader starts, since reading old messages is a heavy load.
			pause.For(r.ctx, pause.About(r.r, replacePause))
		}
	}
}

// session is one reader of the history, from ReaderOpened to ReaderEnded.
func (r *reader) session(c *client.Client) error {
	opened, err := r.open(c)
	if err != nil {
		return err
	}
	r.w.Record.Write(opened)
	r.position = opened.Base
	err = r.read(c)
	e := &history.ReaderEnded{At: r.w.Record.Now(), Reader: r.number, Position: r.position,
		Branch: r.w.current()}
	if err != nil && r.ctx.Err() == nil {
		e.Code = err.Error()
	}
	r.w.gaps.Add(r.sub.Stats().Gaps)
	_ = r.sub.Close() // always nil
	r.w.Record.Write(e)
	return err
}

// open subscribes and returns the event to record.
func (r *reader) open(c *client.Client) (*history.ReaderOpened, error) {
	e := &history.ReaderOpened{Process: r.process, Node: r.nodeName(), Filters: r.filters,
		Start: history.StartFirst, Patience: time.Second}
	o := client.SubscribeOptions{Filters: r.filters, From: client.First(),
		BufferBytes: 4096 << r.r.IntN(9), SeenWait: openWait}
	head := r.w.head.Load()
	switch r.from {
	case fromMiddle:
		e.Start, e.From = history.StartSeq, 1
		if head > 0 {
			e.From = 1 + r.r.Uint64N(head)
		}
		o.From = client.Seq(e.From)
	case fromLive:
		e.Start = history.StartLive
		o.From = client.Now()
	}
	if r.untilCaughtUp || r.r.IntN(2) == 0 {
		e.MinSeq, o.Seen = head, client.At(head)
	}
	ctx, cancel := context.WithTimeout(r.ctx, 10*time.Second)
	defer cancel()
	sub, err := c.Subscribe(ctx, o)
	if err != nil {
		return nil, err
	}
	r.number, r.sub, r.caught = int(r.w.numbers.Add(1)), sub, false
	e.At, e.Reader, e.Base, e.Branch = r.w.Record.Now(), r.number, sub.Position().Seq(),
		r.w.current()
	return e, nil
}

// read reads until the session is over. It returns an error if the subscription failed.
func (r *reader) read(c *client.Client) error {
	batches, messages := 0, 0
	resumeAt := -1
	if r.resumeAfter > 0 {
		resumeAt = 1 + r.r.IntN(r.resumeAfter)
	}
	replaceAt := -1
	if r.replaceAfter > 0 {
		replaceAt = 1 + r.r.IntN(r.replaceAfter)
	}
	for {
		n, caught, err := r.step()
		if err != nil {
			return err
		}
		if r.position > r.furthest && r.advanced != nil {
			r.furthest = r.position
			r.advanced()
		}
		messages += n
		if n > 0 {
			batches++
		}
		switch {
		case r.untilCaughtUp && caught, replaceAt > 0 && messages >= replaceAt:
			return nil
		case r.w.drained.Load() && r.position >= r.w.head.Load():
			return nil
		case resumeAt > 0 && batches >= resumeAt:
			batches, resumeAt = 0, 1+r.r.IntN(r.resumeAfter)
			if err := r.resume(c); err != nil {
				return err
			}
		}
	}
}

// step records the next batch. If none comes for a while, it records the position.
func (r *reader) step() (messages int, caught bool, err error) {
	ctx, cancel := context.WithTimeout(r.ctx, look)
	defer cancel()
	b, err := r.sub.NextBatch(ctx)
	switch {
	case err != nil && r.ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded):
		r.progress(r.sub.Position().Seq())
		return 0, false, nil
	case err != nil:
		return 0, false, err
	case b.CaughtUp():
		r.progress(r.sub.Position().Seq())
		if !r.caught {
			r.caught = true
			r.w.Record.Write(&history.CaughtUp{At: r.w.Record.Now(), Reader: r.number})
		}
		return 0, true, nil
	}
	at := r.w.Record.Now()
	for m := range b.All() {
		// A payload that is not from the harness has the id 0. The checks know that.
		id, _, _ := history.ParsePayload(m.Payload)
		r.w.Record.Write(&history.Delivery{At: at, Reader: r.number, Seq: m.Seq, Topic: m.Topic,
			ID: id, Time: m.Time.UnixNano(), Disk: m.History, Branch: r.w.branch(m.Position())})
		r.position = max(r.position, m.Seq)
	}
	r.w.delivered.Add(uint64(b.Len()))
	r.progress(r.sub.Position().Seq())
	return b.Len(), false, nil
}

// progress records the position if it has grown.
func (r *reader) progress(position uint64) {
	if position > r.position {
		r.position = position
		r.w.Record.Write(&history.Progress{At: r.w.Record.Now(), Reader: r.number, Seq: position,
			Branch: r.w.current()})
	}
}

// resume closes the subscription and opens another one after the position. It tries until the run
// ends, or until the next messages are gone.
func (r *reader) resume(c *client.Client) error {
	r.w.gaps.Add(r.sub.Stats().Gaps)
	_ = r.sub.Close() // always nil
	o := client.SubscribeOptions{Filters: r.filters, From: client.Seq(r.position + 1),
		BufferBytes: 4096 << r.r.IntN(9)}
	for {
		ctx, cancel := context.WithTimeout(r.ctx, 10*time.Second)
		sub, err := c.Subscribe(ctx, o)
		cancel()
		if err == nil {
			r.sub = sub
			r.w.Record.Write(&history.ReaderResumed{At: r.w.Record.Now(), Reader: r.number,
				Node: r.nodeName(), After: r.position})
			return nil
		}
		if r.ctx.Err() != nil || errors.Is(err, client.ErrGone) {
			return err
		}
		if !pause.For(r.ctx, 50*time.Millisecond) {
			return err
		}
	}
}
