package stream

import (
	"cmp"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/internal/bugs"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

const (
	// tipMargin says when a reader of history continues in the tip: when its next message is at
	// least 1/tipMargin of the tip after the oldest one there. Otherwise the tip might soon drop
	// that message.
	tipMargin = 8
	// minReplayWait and maxReplayWait bound how long a read waits if history is ahead of a log that
	// is being replayed. The wait doubles each time.
	minReplayWait = 10 * time.Millisecond
	maxReplayWait = 100 * time.Millisecond
)

// cursors is what a Reader needs only while it reads.
//
// Invariant: at most one of tip and history is not nil. Its next record is the first match after
// the reader's position.
type cursors struct {
	matcher *topic.Matcher
	tip     *tipstore.Cursor
	history *subtree.Cursor

	replayWait time.Duration // last wait for the replay. 0: history was read since then
}

// open returns the reader's cursors, and creates them if it has rested.
func (r *Reader) open() *cursors {
	if r.cursors == nil {
		r.cursors = &cursors{matcher: topic.NewMatcher(r.stream.table, r.filters)}
	}
	return r.cursors
}

// close closes the cursor that is open. c may be nil.
func (c *cursors) close() {
	if c == nil {
		return
	}
	if c.tip != nil {
		c.tip.Close()
	}
	if c.history != nil {
		c.history.Close()
	}
	c.tip, c.history = nil, nil
}

// seek moves the reader, so that seq next is the first that it may return.
func (r *Reader) seek(next uint64) {
	r.position = max(next, 1) - 1
	r.cursors.close()
}

// skipTo moves the position forward to seq. There must be no match in between.
func (r *Reader) skipTo(seq uint64) {
	if seq <= r.position {
		return
	}
	r.position = seq
	r.shown.Store(seq)
	if c := r.cursors; c != nil && c.tip != nil {
		c.tip.Skip(seq)
	} else {
		c.close()
	}
}

// hasAll reports whether it is known without a read that all matches up to a visible seq were
// returned. The topic table counts all visible messages.
func (r *Reader) hasAll(upTo uint64) bool {
	return r.position >= upTo || r.open().matcher.NoneAfter(r.position)
}

// useTip makes the reader continue in the tip.
func (r *Reader) useTip() {
	c := r.cursors
	c.close()
	c.tip = r.stream.tip.NewCursor(c.matcher, r.position+1)
}

// useHistory makes the reader continue in history.
func (r *Reader) useHistory() {
	c := r.cursors
	c.close()
	c.history = r.stream.history.store.NewCursor(c.matcher, r.position+1)
	if !r.counted {
		r.counted = true
		r.stream.history.reads.Add(r.filters)
	}
}

// readNext reads from history until the tip is near, and then from the tip. If the tip has dropped
// the next message, it reads from history again. The tip drops only messages that are in history,
// so there is no gap between them. readNext returns a *tipstore.GoneError for messages that are no
// longer retained, even if they are still on disk.
func (r *Reader) readNext(v *tipstore.View, l tipstore.Limit) error {
	first, last := r.stream.tip.Bounds()
	if r.hasAll(last) {
		r.skipTo(min(last, cmp.Or(l.UpTo, last)))
		v.Borrow(tipstore.Records{Scanned: r.position})
		return nil
	}
	if oldest := r.stream.machine.FirstSeq(); r.position+1 < oldest {
		v.Release()
		return &tipstore.GoneError{Wanted: r.position + 1, Oldest: oldest}
	}
	c := r.open()
	switch {
	case c.history != nil && r.tipIsNear():
		r.position += bugs.Fence
		r.useTip()
	case c.history != nil || c.tip != nil:
	case r.position+1 < first && r.stream.inHistory(r.position+1):
		r.useHistory()
	default:
		r.useTip()
	}
	if c.history != nil {
		return r.readHistory(v, l)
	}
	err := c.tip.Read(v, l)
	if err == nil {
		r.position = max(r.position, c.tip.Position())
		r.sources.Tip += uint64(v.Count)
		if h := r.stream.history; h != nil {
			h.tipMessages.Add(uint64(v.Count))
		}
		return nil
	}
	if r.stream.inHistory(r.position + 1) {
		r.useHistory()
		return r.readHistory(v, l)
	}
	return r.goneError(err)
}

// tipIsNear reports whether the reader should continue in the tip.
func (r *Reader) tipIsNear() bool {
	next := r.position + 1
	first, last := r.stream.tip.Bounds()
	return next >= first+(last+1-first)/tipMargin || !r.stream.inHistory(next)
}

// readHistory reads from history, up to the newest visible message.
func (r *Reader) readHistory(v *tipstore.View, l tipstore.Limit) error {
	last := r.stream.newest()
	if l.UpTo != 0 {
		last = min(last, l.UpTo)
	}
	v.Release()
	if last <= r.position {
		v.Borrow(tipstore.Records{Scanned: r.position})
		return nil
	}
	h := new(subtree.View)
	limit := subtree.Limit{Bytes: l.Bytes, Count: l.Count, UpTo: last, Scan: l.Scan}
	err := r.cursors.history.Read(h, limit)
	if errors.Is(err, subtree.ErrTableBehind) {
		// The file has messages that the replay of the log has not reached yet.
		r.waitForReplay()
		v.Borrow(tipstore.Records{Scanned: r.position})
		return nil
	}
	if err != nil {
		return r.goneError(err)
	}
	r.cursors.replayWait = 0
	r.position = max(r.position, r.cursors.history.Position())
	r.sources.History += uint64(h.Count)
	r.stream.history.historyMessages.Add(uint64(h.Count))
	v.Borrow(tipstore.Records{
		Parts: h.Parts, Count: h.Count, Bytes: h.Bytes, First: h.First, Last: h.Last,
		Scanned: r.position, Held: h,
	})
	return nil
}

// goneError replaces the errors for messages that are not in history or not in the tip by one error
// with the oldest seq of both. It returns other errors unchanged.
func (r *Reader) goneError(err error) error {
	var history *subtree.GoneError
	if errors.As(err, &history) {
		oldest := max(history.Oldest, r.stream.machine.FirstSeq())
		return &tipstore.GoneError{Wanted: history.Wanted, Oldest: oldest}
	}
	var tip *tipstore.GoneError
	if first, _ := r.stream.Bounds(); errors.As(err, &tip) && first > tip.Wanted {
		return &tipstore.GoneError{Wanted: tip.Wanted, Oldest: first}
	}
	return err
}
