package stream

import (
	"context"
	"time"

	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/pause"
)

// Writing history competes with publishing for the processor and the disk. The tip still holds all
// messages that are not written yet, so the writing can wait while the stream is busy. After that
// it runs at a low priority.
const (
	busyRate   = 80_000                // messages a second from which on the stream is busy
	busySample = 50 * time.Millisecond // shortest time over which the rate is measured
	busyStale  = time.Second           // longest such time

	archiveDelay  = 10 * time.Second // how long a window waits at most
	maxBacklog    = 0.75             // share of the tip from which on windows do not wait
	urgentBacklog = 0.875            // share from which on they are written at the normal priority
	// rewriteDelay is how long the rewriter waits at most. Then it works until it has caught up.
	rewriteDelay = time.Minute
)

// loadMeter measures whether a stream is busy. It is not safe for concurrent use.
type loadMeter struct {
	at   time.Time // of the last sample
	seq  uint64    // of the last sample
	busy bool      // by the last sample
}

// sample reports whether the stream has been busy since the last sample. seq is its newest seq. If
// the last sample was less than busySample ago, sample returns the same result again.
func (m *loadMeter) sample(now time.Time, seq uint64) bool {
	elapsed := now.Sub(m.at)
	if elapsed < busySample {
		return m.busy
	}
	if elapsed > busyStale { // the messages may all have come just now
		elapsed = busySample
	}
	m.busy = float64(seq-m.seq) >= busyRate*elapsed.Seconds()
	m.at, m.seq = now, seq
	return m.busy
}

// waitWhileBusy waits until the stream is not busy, urgent returns true, limit has passed, or ctx
// ends.
func (h *history) waitWhileBusy(ctx context.Context, m *loadMeter, limit time.Duration,
	urgent func() bool) {
	for end := time.Now().Add(limit); ctx.Err() == nil; pause.For(ctx, busySample) {
		now := time.Now()
		if !m.sample(now, h.machine.LastSeq()) || now.After(end) || urgent() ||
			h.hurried.Load() > 0 {
			return
		}
	}
}

// backlog returns the share of the tip that windows take while they wait to be archived.
func (a *archiver) backlog() float64 {
	waiting := uint64(0)
	for _, w := range windowsAfter(a.h.machine.Windows(), a.done.Load()) {
		waiting += w.Bytes
	}
	return float64(waiting) / float64(a.h.tip.Stats().RingBytes)
}

// holdBack waits before a window is archived.
func (a *archiver) holdBack(ctx context.Context) {
	a.h.waitWhileBusy(ctx, &a.load, archiveDelay, func() bool { return a.backlog() >= maxBacklog })
}

// makeWay calls write at a low priority, unless Apply would soon have to wait for it.
func (a *archiver) makeWay(write func() error) error {
	if a.backlog() >= urgentBacklog {
		return write()
	}
	return background.Do(write)
}

// holdBack waits between two steps of a rewrite.
func (r *rewriter) holdBack(ctx context.Context) {
	if r.behind.IsZero() {
		r.behind = time.Now()
	}
	r.h.waitWhileBusy(ctx, &r.load, rewriteDelay-time.Since(r.behind), func() bool { return false })
}

// Hurry stops history from holding back for publishers, until the caller calls done. It is for
// requests that wait for history.
func (s *Stream) Hurry() (done func()) {
	if s.history == nil {
		return func() {}
	}
	s.history.hurried.Add(1)
	return func() { s.history.hurried.Add(-1) }
}
