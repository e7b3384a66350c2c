package stream

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// maxMoves limits how often one Read moves a floating start to the oldest message that is kept. The
// stream may drop that message before it is read.
const maxMoves = 16

// ReaderOptions say what a Reader reads, and where it starts.
type ReaderOptions struct {
	Filters topic.Filters
	Start   wire.StartKind
	Value   uint64 // of Start: see wire.StartKind
	// Wake is called once after each Arm, when there may be new messages. It runs on the goroutine
	// that calls Apply, and must not block. nil: the caller polls.
	Wake func()
	// Client is for SlowestReaders, which leaves out readers without Client or Wake.
	Client *Client
	// Uncounted leaves the reader out of ReadCounts, as one of many that make up a single read.
	Uncounted bool
}

// Reader returns the messages that match its filters. It is not safe for concurrent use.
//
// Read returns every match from Next on, once, in the order of seqs. Position is never at or
// after a match that Read has not returned. So a reader has caught up, and has returned all
// matches up to Head, as soon as Position() >= Head(). Messages come from history or from the
// tip. Only Sources shows the difference.
type Reader struct {
	stream  *Stream
	filters topic.Filters
	client  *Client
	watch   *tipstore.Watch // nil: there is no Wake
	cursors *cursors        // nil until there is something to read, and after Rest

	position uint64        // all matches from next to here were returned
	shown    atomic.Uint64 // position, for the metrics

	head    uint64 // newest seq at opening, constant
	next    uint64 // first seq that may be returned
	sources Sources

	// startTime is a start time that no visible message has reached yet, or 0. While it is set,
	// floating is true.
	startTime int64
	// floating is true while the start is the oldest message kept, or a time, and nothing has been
	// read. If the message at the start is dropped, the start moves to the oldest one that is kept.
	floating bool
	// replaying is true while startTime cannot be found, because the log is being replayed. Until
	// then next and position are lower bounds.
	replaying bool
	// counted is true once the reader has counted as a read of history, or if it must not.
	counted bool

	slot int32 // in Stream.following, and guarded by its lock
}

// Sources counts the messages that a Reader got from history and from the tip.
type Sources struct{ History, Tip uint64 }

// OpenReader returns a reader. The caller must close it. OpenReader returns a *tipstore.GoneError
// if the start is a seq that is no longer kept.
func (s *Stream) OpenReader(o ReaderOptions) (*Reader, error) {
	// The head is loaded before the start is found, so that a message that arrives in between
	// counts as new and is not missed.
	first, head := s.Bounds()
	r := &Reader{stream: s, filters: o.Filters, client: o.Client, head: head, counted: o.Uncounted}
	if err := r.findStart(o, first); err != nil {
		return nil, err
	}
	r.seek(r.next)
	if o.Wake != nil {
		r.shown.Store(r.position)
		r.watch = s.tip.NewWatch(o.Filters, o.Wake)
		s.following.add(r)
	}
	s.readers.Add(1)
	return r, nil
}

// findStart sets next, floating, startTime and replaying. first is the oldest seq that is kept.
func (r *Reader) findStart(o ReaderOptions, first uint64) error {
	switch {
	case o.Start == wire.StartNow:
		r.next = r.head + 1
	case o.Start == wire.StartSeq && o.Value >= first:
		r.next = o.Value
	case o.Start == wire.StartSeq && o.Value > 0:
		return &tipstore.GoneError{Wanted: o.Value, Oldest: first}
	case o.Start == wire.StartTime:
		return r.findStartTime(int64(min(o.Value, math.MaxInt64)))
	case o.Start == wire.StartAgo:
		newest := r.stream.machine.LastMessageTime()
		return r.findStartTime(newest - int64(min(o.Value, uint64(max(newest, 0)))))
	default: // StartFirst, and StartSeq with 0
		r.next, r.floating = first, true
	}
	return nil
}

// findStartTime sets next to the first retained message that is not before t. If there is none yet,
// next is after all visible messages and startTime is t, because the next messages may still be
// before t.
func (r *Reader) findStartTime(t int64) error {
	err := r.seqAtTime(t)
	r.next = max(r.next, r.stream.machine.FirstSeq())
	return err
}

// seqAtTime is findStartTime without the check of what is retained.
func (r *Reader) seqAtTime(t int64) error {
	first, last := r.stream.tip.Bounds()
	seq := r.stream.tip.SeqAtTime(t)
	r.floating, r.startTime, r.replaying = true, 0, false
	if seq > last {
		r.startTime = t
		seq = last + 1
	}
	r.next = max(seq, first)
	if r.next > first || r.stream.history == nil {
		return nil
	}
	// The whole tip is at or after t, so messages in history may be, too.
	seq, err := r.stream.history.store.SeqAtTime(t)
	if errors.Is(err, subtree.ErrTableBehind) {
		// The log is being replayed, and history is ahead of it. The message is in a file of which
		// only a part was replayed.
		r.next, _ = r.stream.Bounds()
		r.startTime, r.replaying = t, true
		return nil
	}
	if err != nil {
		return fmt.Errorf("cluster: open reader at a time: %w", err)
	}
	if seq < r.next {
		r.next, r.startTime = seq, 0
	}
	return nil
}

// Head returns the newest seq when the reader was opened, or 0 if the stream was empty.
func (r *Reader) Head() uint64 { return r.head }

// Next returns the first seq that Read may return, as known when the start was last looked for.
func (r *Reader) Next() uint64 { return r.next }

// Position returns the seq up to which all matches were returned. A reader that starts after it
// misses nothing and repeats nothing. Position is beyond the end of the stream if the start was.
func (r *Reader) Position() uint64 { return r.position }

// Sources returns how many messages came from history and from the tip.
func (r *Reader) Sources() Sources { return r.sources }

// Read fills v with the next matches, like tipstore.Cursor.Read. The caller must release v before
// the next Read and before Close. Read returns a *tipstore.GoneError if the next message is neither
// in the tip nor in history, or an error of package subtree if history cannot be read. After an
// error the position has not changed.
func (r *Reader) Read(v *tipstore.View, l tipstore.Limit) error {
	r.SkipQuiet()
	err := r.read(v, l)
	for err != nil && isGone(err) {
		// The ring may have turned over just now, without a match.
		before := r.position
		if r.SkipQuiet(); r.position == before {
			break
		}
		err = r.read(v, l)
	}
	r.shown.Store(r.position)
	return err
}

// SkipQuiet moves the reader past the messages that have come since Arm and do not match, without
// reading them. It reports whether the reader waits: it has returned all matches up to what
// Tip().Notified was before the call, and the next one will call Wake.
func (r *Reader) SkipQuiet() (waiting bool) {
	if r.watch == nil || r.startTime != 0 {
		return false
	}
	upTo, waiting := r.watch.Quiet(r.position)
	r.skipTo(upTo)
	return waiting
}

func (r *Reader) read(v *tipstore.View, l tipstore.Limit) error {
	if r.startTime != 0 {
		if err := r.findStartTime(r.startTime); err != nil {
			return err
		}
		r.seek(r.next)
		if r.startTime != 0 {
			if r.replaying {
				r.waitForReplay()
			}
			v.Borrow(tipstore.Records{Scanned: r.position})
			return nil
		}
	}
	err := r.readNext(v, l)
	for i := 0; r.floating && i < maxMoves; i++ {
		var gone *tipstore.GoneError
		if !errors.As(err, &gone) {
			break
		}
		r.next = gone.Oldest
		r.seek(r.next)
		err = r.readNext(v, l)
	}
	if err == nil {
		r.floating = false
	}
	return err
}

// waitForReplay waits longer with each call in a row, because the replay does not advance without a
// majority.
func (r *Reader) waitForReplay() {
	c := r.open()
	c.replayWait = min(max(2*c.replayWait, minReplayWait), maxReplayWait)
	time.Sleep(c.replayWait)
}

// Slow reports whether the next Read may wait for the disk, because it reads from history or looks
// for its start there. If Slow returns false, Read only reads memory, unless the tip drops the next
// message in the meantime.
func (r *Reader) Slow() bool {
	if r.replaying {
		return true
	}
	if r.InHistory() {
		return !r.tipIsNear() && !r.hasAll(r.stream.newest())
	}
	first, last := r.stream.tip.Bounds()
	return r.position+1 < first && r.stream.inHistory(r.position+1) && !r.hasAll(last)
}

// InHistory reports whether the messages of the last Read came from history.
func (r *Reader) InHistory() bool { return r.cursors != nil && r.cursors.history != nil }

// Rest frees all memory that the reader needs only while it reads, such as decoded blocks of
// history. Call it when no Read is expected for a while.
func (r *Reader) Rest() {
	r.cursors.close()
	r.cursors = nil
}

// Arm requests one call of Wake. Call Arm, then Read until there is nothing more, then sleep until
// Wake is called: this misses no message. Arm does nothing if there is no Wake.
func (r *Reader) Arm() {
	if r.watch == nil {
		return
	}
	r.SkipQuiet() // so that the metrics see no lag while the watch forgets
	if upTo := r.watch.Arm(r.position); r.startTime == 0 {
		r.skipTo(upTo)
	}
}

// Close closes the reader. The caller must have released the last View. A call of Wake may still be
// running when Close returns, but none begins after that.
func (r *Reader) Close() {
	if r.watch != nil {
		r.watch.Close()
		r.stream.following.remove(r)
	}
	r.Rest()
	r.stream.readers.Add(-1)
}
