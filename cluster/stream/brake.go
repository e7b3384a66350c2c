package stream

import (
	"context"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/pause"
)

// Writing history competes with publishing for the processor and the disk. A low priority is not
// enough: history would still fill the disk's queue, and use up a container's share of the
// processor. So while messages arrive, history only creeps at first, and then follows them.
const (
	creepRate = 4 << 20 // bytes a second that are always allowed
	// creepTime is how long a worker that has fallen behind may only creep. It is also the time in
	// which its rate grows by creepRate, so that a large file ends.
	creepTime    = 10 * time.Second
	followFactor = 1.25 // bytes that are allowed in addition for each byte that arrives

	// Shares of the backlog that a worker may have.
	calmBacklog   = 0.625 // below this it gets the low priority again
	followBacklog = 0.75  // from here on it follows, even before creepTime is over
	urgentBacklog = 0.875 // from here on it has the normal priority, and follows much faster

	urgentFactor = 8 // multiplies followFactor and maxCredit

	quietTime  = 50 * time.Millisecond // after this time without messages nothing is slowed
	brakePause = 4 * time.Millisecond
	maxCredit  = 2 << 20 // bytes of work that can be saved up
)

// errUrgent ends work at a low priority, because a thread cannot get the normal one back.
var errUrgent = errors.New("it needs the normal priority")

// brake makes the archiver or the rewriter give way to publishers. It is not safe for concurrent
// use.
type brake struct {
	arrived func() uint64  // returns the bytes of all messages so far
	backlog func() float64 // returns the work that waits, as a share of what may wait
	hurried func() bool

	behind time.Time // since when work has been waiting; zero: none is
	began  time.Time // when the current file was begun
	normal bool      // it is written at the normal priority

	credit float64   // bytes of work that are allowed; negative: work has to wait
	bytes  uint64    // what arrived returned last
	at     time.Time // when it did
	active time.Time // when bytes changed last
}

// newBrake returns a brake that is also released while blocks returns true.
func (h *history) newBrake(backlog func() float64, blocks func() bool) brake {
	return brake{
		arrived: func() uint64 { return h.machine.Bytes() },
		backlog: backlog,
		hurried: func() bool { return h.hurried.Load() > 0 || blocks() },
	}
}

// do calls write, which writes one file, at the priority that the backlog allows. If write returns
// errUrgent, do calls it again at the normal priority.
func (b *brake) do(write func() error) error {
	now, backlog := time.Now(), b.backlog()
	if b.behind.IsZero() {
		b.behind = now
	}
	b.began, b.bytes, b.at = now, b.arrived(), now
	if b.normal = backlog >= urgentBacklog || b.normal && backlog >= calmBacklog; !b.normal {
		if err := background.Do(write); !errors.Is(err, errUrgent) {
			return err
		}
		b.normal = true
	}
	return write()
}

// caughtUp notes that no work waits.
func (b *brake) caughtUp() { b.behind = time.Time{} }

// swamped reports whether the work has long been far behind. Files are then written past the
// system's cache. That takes less processor time, and so many would soon fill the cache anyway.
func (b *brake) swamped() bool { return b.normal && time.Since(b.behind) >= creepTime }

// wait accounts for work on a number of bytes, and waits until it is allowed or ctx ends. It
// returns errUrgent if the work must begin again.
func (b *brake) wait(ctx context.Context, bytes int) error {
	b.credit -= float64(bytes)
	for b.earn(); b.credit < 0 && pause.For(ctx, brakePause); {
		b.earn()
	}
	if !b.normal && b.backlog() >= urgentBacklog {
		return errUrgent
	}
	return nil
}

func (b *brake) earn() {
	now, bytes, backlog := time.Now(), b.arrived(), b.backlog()
	if bytes != b.bytes {
		b.active = now
	}
	b.credit += creepRate * float64(1+now.Sub(b.began)/creepTime) * now.Sub(b.at).Seconds()
	factor := 1.0
	if backlog >= urgentBacklog {
		factor = urgentFactor
	}
	if now.Sub(b.behind) >= creepTime || backlog >= followBacklog {
		b.credit += factor * followFactor * float64(bytes-b.bytes)
	}
	b.credit, b.bytes, b.at = min(b.credit, factor*maxCredit), bytes, now
	if now.Sub(b.active) >= quietTime || b.hurried() {
		b.credit = 0
	}
}

// Hurry stops history from giving way to publishers, until the caller calls done. It is for
// requests that wait for history.
func (s *Stream) Hurry() (done func()) {
	if s.history == nil {
		return func() {}
	}
	s.history.hurried.Add(1)
	return func() { s.history.hurried.Add(-1) }
}
