package stream

import (
	"cmp"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
)

func TestBrake(t *testing.T) {
	const work, step = 20 * creepRate, 64 << 10
	const few, many = 1000, 3 * creepRate / followFactor
	for name, test := range map[string]struct {
		rate     float64       // bytes a second that arrive
		until    time.Duration // when they stop; 0: never
		earlier  time.Duration // how long ago the file before was begun
		caughtUp bool          // after that file
		backlog  float64
		hurried  bool
		want     time.Duration
	}{
		"no messages":     {},
		"a few":           {rate: few, want: 15 * time.Second},
		"many":            {rate: many, want: 12 * time.Second},
		"behind for long": {rate: many, earlier: creepTime, want: 5 * time.Second},
		"behind again": {rate: many, earlier: creepTime, caughtUp: true,
			want: 12 * time.Second},
		"far behind": {rate: many, backlog: followBacklog, want: 5 * time.Second},
		"urgent": {rate: many, backlog: urgentBacklog,
			want: 20 * time.Second / (1 + 3*urgentFactor)},
		"urgent, but only a few": {rate: 300, backlog: urgentBacklog, want: 15 * time.Second},
		"they stop":              {rate: few, until: time.Second, want: time.Second + quietTime},
		"an operator waits":      {rate: few, hurried: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			b := brake{
				backlog: func() float64 { return test.backlog },
				hurried: func() bool { return test.hurried },
				arrived: func() uint64 {
					d := min(time.Since(began), cmp.Or(test.until, time.Hour))
					return uint64(test.rate * d.Seconds())
				},
			}
			_ = b.do(func() error { time.Sleep(test.earlier); return nil })
			if test.caughtUp {
				b.caughtUp()
			}
			_ = b.do(func() error {
				time.Sleep(brakePause)
				for range work / step {
					must.Do(t, b.wait(t.Context(), step))
				}
				return nil
			})
			got := time.Since(began) - test.earlier
			if (got - test.want).Abs() > 3*brakePause {
				t.Errorf("%s: the work takes %v, want %v", name, got, test.want)
			}
		})
	}
}

func TestBrakeChoosesThePriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backlog := 0.0
		b := brake{
			backlog: func() float64 { return backlog },
			hurried: func() bool { return true },
			arrived: func() uint64 { return 0 },
		}
		for i, file := range []struct {
			before, during float64 // the backlog
			want           string
		}{
			{0, followBacklog, "low"},
			{followBacklog, urgentBacklog, "low normal"},
			{calmBacklog, 1, "uncached"},
			{calmBacklog - 0.01, calmBacklog, "low"},
			{followBacklog, followBacklog, "low"},
			{urgentBacklog, 0, "uncached"},
		} {
			var got []string
			backlog = file.before
			must.Do(t, b.do(func() error {
				switch backlog = file.during; {
				case b.swamped():
					got = append(got, "uncached")
				case b.normal:
					got = append(got, "normal")
				default:
					got = append(got, "low")
				}
				return b.wait(t.Context(), 1)
			}))
			if strings.Join(got, " ") != file.want {
				t.Errorf("file %d is written as %q, want %q", i, got, file.want)
			}
			time.Sleep(creepTime / 2)
		}
	})
}

func TestPaceCountsTheTimeOfTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := pace{rate: 1000}, time.Now()
		for range 1000 {
			time.Sleep(9 * time.Millisecond)
			_ = p.wait(t.Context(), 10)
		}
		if got := time.Since(began); (got - 10*time.Second).Abs() > paceSlack {
			t.Errorf("the bytes of 10 s take %v", got)
		}
	})
}

func TestUrgentRewriteBeginsAgainOnce(t *testing.T) {
	fs := vfs.NewMem()
	f := historyFeeder(t, fs)
	defer f.Close(t)
	var begun atomic.Int32
	resume := make(chan struct{})
	fs.SetHook(func(op vfs.Op, name string) error {
		if op == vfs.OpCreate && strings.HasPrefix(filepath.Base(name), "g-") {
			begun.Add(1)
			<-resume
		}
		return nil
	})
	archive := func(windows uint64) {
		for LastWindow(f.s.Machine()).Number < windows {
			must.Do(t, f.Publish(1, make([]byte, 3000), "a/b"))
		}
		must.Do(t, f.s.AwaitArchived(t.Context(), windows))
	}
	must.Do(t, f.Windows(1))
	backlog := uint64(f.s.history.o.RewriteBacklog)
	archive(backlog * 3 / 4)
	g := fsm.Generation{Number: 1, FirstWindow: 1, LastWindow: backlog * 3 / 4}
	must.Do(t, f.Command(1, record.KindPlan, fsm.PlanBody(g)))
	must.Eventually(t, "the rewrite to begin", func() bool { return begun.Load() > 0 })
	archive(g.LastWindow + backlog)
	close(resume)
	f.Settled(t)
	if n := begun.Load(); n != 2 {
		t.Errorf("the rewrite began %d times, want 2", n)
	}
}

// TestSealThatFillsTheTip holds up the first Seal until Apply waits for it.
func TestSealThatFillsTheTip(t *testing.T) {
	fs := vfs.NewMem()
	o := historyOptions(fs)
	o.Tip = tipstore.Options{SizeBytes: 2 << 20, ChunkBytes: 64 << 10}
	s, err := New(o)
	must.Do(t, err)
	f := &feeder{Feeder: feed.Feeder{Stream: s}, s: s}
	defer f.Close(t)
	h := s.history
	var begun atomic.Int32
	var hurried atomic.Bool
	fs.SetHook(func(op vfs.Op, name string) error {
		first := strings.HasPrefix(filepath.Base(name), "w-1.")
		if op == vfs.OpCreate && first && begun.Add(1) == 1 {
			for !h.tip.Blocked() {
				time.Sleep(time.Millisecond)
			}
			hurried.Store(h.archiver.brake.hurried() && !h.rewriter.brake.hurried())
		}
		return nil
	})
	must.Do(t, f.Windows(1<<20))
	for LastWindow(s.Machine()).Number < 8 {
		must.Do(t, f.Publish(1, make([]byte, 30_000), "a/b"))
		if LastWindow(s.Machine()).Number == 1 {
			must.Eventually(t, "the Seal to begin", func() bool { return begun.Load() > 0 })
		}
	}
	must.Do(t, s.AwaitArchived(t.Context(), 8))
	if n := begun.Load(); n != 2 || !hurried.Load() {
		t.Errorf("the Seal began %d times, want 2; only the archiver was hurried: %t", n,
			hurried.Load())
	}
	must.Do(t, f.Publish(1, make([]byte, 60_000), "a/b"))
	if st := h.tip.Stats(); st.Copied > 0 || st.SpareChunks > 16 {
		t.Errorf("the archiver has copied %d times, and left %d chunks beside the ring", st.Copied,
			st.SpareChunks)
	}
}
