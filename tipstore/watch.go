package tipstore

import (
	"math"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Watch wakes a sleeping reader when a message that matches its filters is published. A reader
// calls Arm, reads until there is nothing more, sleeps until it is woken, and starts again. The
// watch also knows how far nothing has matched, so the reader need not look at what it slept
// through. Only one goroutine at a time may call Arm.
//
// Invariant: if state is armed, there is no match after since and up to Store.Notified. If state is
// a seq, there is none after since and below that seq.
type Watch struct {
	store   *Store
	wake    func()
	state   atomic.Uint64 // armed, or the seq that has woken the reader; 0 before Arm
	since   atomic.Uint64 // the fence just after the watch was armed
	entries []watchEntry  // one for each filter; nil after Close. Guarded by watches.mu
}

const armed = math.MaxUint64

// NewWatch registers a watch for the filters. The writer calls wake at most once for each Arm. wake
// must not block. It may be called although no match was published.
func (s *Store) NewWatch(fs topic.Filters, wake func()) *Watch {
	w := &Watch{store: s, wake: wake}
	s.watches.register(w, fs)
	return w
}

// Notified returns the seq up to which the writer has woken all watches, and their calls of wake
// have returned. It is the fence, except during Publish.
func (s *Store) Notified() uint64 { return s.watches.notified.Load() }

// Arm asks for one call of wake. A matching message causes it if it is published after Arm returns,
// or if it is published earlier but a Read that begins after Arm does not see it. That is because
// the writer moves the fence before it looks for armed watches.
//
// Arm makes the watch forget its last match, so it returns what Quiet(position) was before.
func (w *Watch) Arm(position uint64) uint64 {
	woken := w.state.Load() != armed // if so, it stays so
	position, _ = w.Quiet(position)
	if woken {
		w.state.Store(armed)
		fence, _ := w.store.fence.load()
		w.since.Store(fence)
	}
	return position
}

// Quiet returns the seq up to which the watch knows that nothing matches after position. It is at
// least position. waiting reports whether the next match has yet to call wake; then the seq is at
// least what Notified was before the call.
func (w *Watch) Quiet(position uint64) (upTo uint64, waiting bool) {
	notified := w.store.Notified() // before state, which the writer changes first
	switch state := w.state.Load(); {
	case state == 0 || position < w.since.Load():
		return position, false
	case state == armed:
		return max(position, notified), true
	default:
		return max(position, state-1), false
	}
}

// Close removes the watch. A call of wake that has begun may still be running when Close returns.
func (w *Watch) Close() {
	w.state.Store(0)
	w.store.watches.unregister(w)
}
