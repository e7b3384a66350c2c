package stream

import (
	"context"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/vfs"
)

func TestLoadMeter(t *testing.T) {
	var m loadMeter
	at := time.Unix(1000, 0)
	for i, step := range []struct {
		after time.Duration
		seq   uint64
		busy  bool
	}{
		{0, 1_000_000, true},              // nothing is known yet
		{time.Second, 1_080_000, true},    // 80 k/s
		{busySample / 2, 1_080_000, true}, // too soon for a new sample
		{busySample, 1_080_100, false},    // 2 k/s
		{time.Second, 1_152_100, false},   // 72 k/s
		{busySample, 1_156_100, true},     // 80 k/s
		{time.Hour, 1_170_000, true},      // a burst may have begun
		{busySample, 1_170_000, false},
		{time.Hour, 1_171_000, false},
	} {
		at = at.Add(step.after)
		if got := m.sample(at, step.seq); got != step.busy {
			t.Errorf("step %d: busy is %v, want %v", i, got, step.busy)
		}
	}
}

// TestWaitWhileBusyEnds checks that the wait ends after its limit, when it is urgent, when the
// context ends, when the stream is not busy, and when somebody waits for history.
func TestWaitWhileBusyEnds(t *testing.T) {
	var f feeder
	f.open(t, vfs.NewMem())
	defer f.s.Close()
	h := f.s.history
	busy := func() *loadMeter { return &loadMeter{at: time.Now().Add(time.Hour), busy: true} }
	never := func() bool { return false }
	h.waitWhileBusy(context.Background(), busy(), 3*busySample, never)
	h.waitWhileBusy(context.Background(), busy(), time.Hour, func() bool { return true })
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	h.waitWhileBusy(ctx, busy(), time.Hour, never)
	h.waitWhileBusy(context.Background(), &loadMeter{}, time.Hour, never)
	defer f.s.Hurry()()
	h.waitWhileBusy(context.Background(), busy(), time.Hour, never)
}
