package client

import (
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/wire"
)

// idleSpan is the time from a subscription's IDLE frame to its next frame or its end. Meanwhile its
// position is the progress of the connection, so that a frame for all idle subscriptions wakes none
// of their readers.
//
// Invariant: a span has ended before its link leaves the connection or gets another frame.
type idleSpan struct {
	progress *atomic.Uint64 // of the connection
	after    atomic.Uint64  // progress when the span ended, plus 1; 0 until then
}

// seq returns the seq up to which nothing has matched during the span. It is 0 if s is nil.
func (s *idleSpan) seq() uint64 {
	if s == nil {
		return 0
	}
	seq := s.progress.Load() // first: it is valid if the span has not ended afterwards
	if after := s.after.Load(); after != 0 {
		return after - 1
	}
	return seq
}

// endIdleLocked ends the link's span, if it has one. The caller must hold the connection's lock.
func (l *link) endIdleLocked() {
	if l.idle != nil {
		l.idle.after.Store(l.idle.progress.Load() + 1)
		l.idle = nil
	}
}

// onIdleProgress handles a PROGRESS frame with id 0.
func (cn *conn) onIdleProgress(f *wire.Frame) error {
	seq, err := wire.DecodeSeq(f.Body)
	cn.mu.Lock()
	defer cn.mu.Unlock()
	if err == nil {
		cn.progress.Store(seq)
	}
	return err
}
