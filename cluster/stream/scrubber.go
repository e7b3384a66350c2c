package stream

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/pause"
)

// firstScrubDelay bounds the time from the start to the first scrub, so that a node that restarts
// often also scrubs.
const firstScrubDelay = 10 * time.Minute

// scrubber reads all files of history again and again, slowly, and checks every byte. The store
// lists the damage, and the node repairs it. history starts its goroutine.
type scrubber struct {
	h     *history
	pace  pace
	bytes atomic.Uint64 // checked since the start
	ended atomic.Int64  // when the last whole scrub ended, unix nanoseconds. 0: none has ended
}

// run scrubs every ScrubInterval until ctx ends.
func (s *scrubber) run(ctx context.Context) {
	if s.h.o.ScrubInterval <= 0 || s.h.o.ScrubRate <= 0 {
		return
	}
	pause.For(ctx, min(s.h.o.ScrubInterval, firstScrubDelay))
	for ctx.Err() == nil {
		s.scrub(ctx)
		pause.For(ctx, s.h.o.ScrubInterval)
	}
}

// scrub checks all files once.
func (s *scrubber) scrub(ctx context.Context) {
	before := len(s.h.store.Damaged())
	err := background.Do(func() error { return s.h.store.Scrub(ctx, s) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		s.h.log.Warn("scrubbing history ended early", "error", err)
		return
	}
	s.ended.Store(time.Now().UnixNano())
	if found := len(s.h.store.Damaged()); found > before {
		s.h.log.Error("scrubbing has found damaged files of history", "damaged", found)
	}
}

// Wait implements subtree.Limiter.
func (s *scrubber) Wait(ctx context.Context, bytes int) error {
	s.bytes.Add(uint64(bytes))
	return s.pace.wait(ctx, bytes)
}
