package stream

import (
	"context"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
)

// A low priority is not enough. History would still use up a container's share of the processor,
// and then the system stops all threads. So while messages arrive, history works only somewhat
// faster than they do.
const (
	archiveFactor = 2       // bytes that may be archived for each byte that arrives
	rewriteFactor = 4       // the same for rewriting, which writes a message several times
	trailRate     = 4 << 20 // bytes a second that each of them may write in addition
	// trailGrowth is the time in which that rate grows by trailRate, so that a large file ends.
	trailGrowth = 10 * time.Second

	trailQuiet  = 50 * time.Millisecond // after this time without messages there is no limit
	trailPause  = 4 * time.Millisecond
	trailCredit = 8 << 20 // bytes of work that can be saved up
)

// trail makes work follow the messages that arrive. It is not safe for concurrent use.
type trail struct {
	factor  float64
	arrived func() uint64 // returns the bytes of all messages so far
	hurried func() bool
	began   time.Time

	credit float64   // bytes of work that are allowed; negative: work has to wait
	bytes  uint64    // what arrived returned last
	at     time.Time // when it did
	active time.Time // when bytes changed last
}

func (h *history) newTrail(factor float64) *trail {
	return &trail{
		factor:  factor,
		arrived: h.machine.Bytes,
		hurried: func() bool { return h.hurried.Load() > 0 },
		began:   time.Now(),
		bytes:   h.machine.Bytes(),
		at:      time.Now(),
	}
}

// wait accounts for work on a number of bytes, and waits until it is allowed or ctx ends.
func (t *trail) wait(ctx context.Context, bytes int) {
	t.credit -= float64(bytes)
	for t.earn(); t.credit < 0 && pause.For(ctx, trailPause); {
		t.earn()
	}
}

func (t *trail) earn() {
	now, bytes := time.Now(), t.arrived()
	if bytes != t.bytes {
		t.active = now
	}
	rate := trailRate * (1 + float64(now.Sub(t.began)/trailGrowth))
	t.credit += t.factor*float64(bytes-t.bytes) + rate*now.Sub(t.at).Seconds()
	t.credit, t.bytes, t.at = min(t.credit, trailCredit), bytes, now
	if now.Sub(t.active) >= trailQuiet || t.hurried() {
		t.credit = 0
	}
}
