package stream

import (
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// historyOptions returns the options of the streams of historyFeeder.
func historyOptions(fs vfs.FS) Options {
	return Options{Tip: smallTip, MaxTopics: 1000, MaxProducers: 10, History: &HistoryOptions{
		Dir: "history", FS: fs, RetryMin: time.Millisecond, RetryMax: 2 * time.Millisecond,
		Subtree: subtree.Options{OpenFiles: 3, CacheBytes: 64 << 10, CursorBytes: 64 << 10},
	}}
}

// historyFeeder returns a feeder whose stream keeps history in fs.
func historyFeeder(tb testing.TB, fs vfs.FS) *feeder {
	tb.Helper()
	f := &feeder{Feeder: feed.Feeder{Keep: true}}
	f.open(tb, fs)
	return f
}

// open opens a new stream that keeps history in fs.
func (f *feeder) open(tb testing.TB, fs vfs.FS) {
	tb.Helper()
	s, err := New(historyOptions(fs))
	must.Do(tb, err)
	f.s, f.Stream = s, s
}

// failEvery makes every nth write operation of m fail, or none if n is 0. It stops after 20
// failures, because a long operation would never succeed otherwise.
func failEvery(m *vfs.Mem, n int64) {
	const most = 20
	var steps atomic.Int64
	m.SetHook(func(op vfs.Op, _ string) error {
		if n == 0 || op == vfs.OpRead || op == vfs.OpOpen {
			return nil
		}
		if i := steps.Add(1); i%n != 0 || i > most*n {
			return nil
		}
		return errors.New("no space left on device")
	})
}

// fillDisk makes all writes to m fail until its hook is removed.
func fillDisk(m *vfs.Mem) {
	m.SetHook(func(op vfs.Op, _ string) error {
		if op == vfs.OpWrite {
			return errors.New("no space left on device")
		}
		return nil
	})
}

// TestHistoryAgainstBruteForce uses a tiny ring and tiny windows, so that readers get nearly
// everything from history. Meanwhile writes fail, the stream restarts, and random generations are
// planned and merged. Every reader must get exactly the messages that a scan over all messages
// finds, and must never get a GoneError.
func TestHistoryAgainstBruteForce(t *testing.T) {
	var history, tip uint64
	rapid.Check(t, func(r *rapid.T) {
		w := newHistoryWorld(t, r, 1, 2000, 9000)
		w.doSteps(step{4, always(w.planAny)}, step{1, always(w.restart)})
		w.finish()
		history += w.s.history.historyMessages.Load()
		tip += w.s.history.tipMessages.Load()
	})
	if !testing.Short() && (history == 0 || tip == 0) {
		// In a short run all streams may be small.
		t.Errorf("%d messages from history, %d from the tip: the test proves nothing", history, tip)
	}
}

// TestForeignHistory checks that the stream fails if the windows in the folder have other bounds
// than those in the log.
func TestForeignHistory(t *testing.T) {
	fs := vfs.NewMem()
	f := historyFeeder(t, fs)
	fill := func(messages int) {
		must.Do(t, f.Windows(1))
		for range messages {
			must.Do(t, f.Publish(1, nil, "a/b", "a/c"))
		}
	}
	fill(5)
	f.Settled(t)
	f.Close(t)

	f = historyFeeder(t, fs)
	defer f.Close(t)
	must.Do(t, f.Windows(1))
	must.Do(t, f.Publish(1, nil, "a/b"))
	select {
	case err := <-f.s.Failed():
		t.Log(err)
	case <-time.After(time.Minute):
		t.Fatal("another stream's history was accepted")
	}
}

// TestDiskFull fills the disk. Apply must go on until the ring is full, and readers must lose
// nothing. When there is space again, everything must be archived.
func TestDiskFull(t *testing.T) {
	fs := vfs.NewMem()
	f := historyFeeder(t, fs)
	defer f.Close(t)
	must.Do(t, f.Windows(1000))
	fillDisk(fs)
	r, err := f.s.OpenReader(ReaderOptions{Filters: allTopics, Start: wire.StartFirst})
	must.Do(t, err)
	defer r.Close()
	published := 0
	publish := func() {
		published++
		if err := f.Publish(int64(published), make([]byte, 1000), "a/b"); err != nil {
			t.Error(err)
		}
	}
	// Ring and overflow hold 8 chunks of 4 KiB.
	for range 20 {
		publish()
	}
	must.Eventually(t, "the status to report a problem", func() bool {
		return f.s.HistoryStatus().Problem != ""
	})
	if n := f.s.Tip().Stats().FloorWaits; n != 0 {
		t.Fatalf("applying waited %d times although the ring was not full", n)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 80 {
			publish()
		}
	}()
	must.Eventually(t, "applying to wait", func() bool { return f.s.Tip().Stats().FloorWaits > 0 })
	fs.SetHook(nil)
	<-done
	f.Settled(t)
	if p := f.s.HistoryStatus().Problem; p != "" {
		t.Errorf("still a problem: %s", p)
	}
	var v tipstore.View
	next := uint64(1)
	for r.Position() < 100 {
		must.Do(t, r.Read(&v, tipstore.Limit{Count: 7}))
		if v.Count > 0 && v.First != next {
			t.Fatalf("got seq %d, want %d", v.First, next)
		}
		next = r.Position() + 1
	}
	v.Release()
	if s := r.Sources(); s.History == 0 || s.Tip == 0 || s.History+s.Tip != 100 {
		t.Errorf("%+v", s)
	}
}

// TestStopHistoryUnderFullDisk checks that StopHistory and Close do not wait for a disk that
// stays full.
func TestStopHistoryUnderFullDisk(t *testing.T) {
	fs := vfs.NewMem()
	f := historyFeeder(t, fs)
	must.Do(t, f.Windows(1000))
	fillDisk(fs)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range 100 {
			if err := f.Publish(int64(i), make([]byte, 1000), "a/b"); err != nil {
				t.Error(err)
			}
		}
	}()
	must.Eventually(t, "applying to wait", func() bool { return f.s.Tip().Stats().FloorWaits > 0 })
	f.s.StopHistory()
	<-done
	f.Close(t)
}

// keepAll is a configuration without limits of retention.
var keepAll = fsm.StreamConfig{RetainAge: fsm.Unlimited, RetainBytes: fsm.Unlimited,
	RetainCount: fsm.Unlimited}

// TestMergeable plans 20,000 windows in groups, and merges generations whenever that is due. There
// must be few generations, and each window must be rewritten only a few times.
func TestMergeable(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, group := range []uint64{1, 8, 0} {
		var gs []fsm.Generation
		var windows []fsm.Window
		written := uint64(0)
		for number := uint64(1); len(windows) < 20_000; {
			n := group
			if n == 0 {
				n = 1 + rnd.Uint64N(20)
			}
			for range n {
				windows = append(windows, fsm.Window{Number: uint64(len(windows)) + 1, Bytes: 1})
			}
			w, ok := unplanned(gs, windows, uint64(len(windows)), n)
			if !ok {
				t.Fatal("nothing to plan")
			}
			for ; ok; w, ok = mergeable(gs, windows, keepAll, 0) {
				gs = replaced(gs,
					fsm.Generation{Number: number, FirstWindow: w.first, LastWindow: w.last})
				written += w.last - w.first + 1
				number++
			}
			if len(gs) > 2*7*6 {
				t.Fatalf("groups of %d: %d generations for %d windows", group, len(gs),
					len(windows))
			}
		}
		each := float64(written) / float64(len(windows))
		t.Logf("groups of %d: %d generations, each window written %.1f times", group, len(gs), each)
		if each > 7 {
			t.Errorf("groups of %d: each window was written %.1f times", group, each)
		}
	}
}

// replaced returns gs with g in place of the generations that it covers.
func replaced(gs []fsm.Generation, g fsm.Generation) (out []fsm.Generation) {
	for _, old := range gs {
		if old.LastWindow < g.FirstWindow {
			out = append(out, old)
		}
	}
	out = append(out, g)
	for _, old := range gs {
		if old.FirstWindow > g.LastWindow {
			out = append(out, old)
		}
	}
	return out
}

// TestMergeKeepsWithinBytes checks that mergeable leaves out merges that would be larger than
// maxMergeBytes.
func TestMergeKeepsWithinBytes(t *testing.T) {
	var gs []fsm.Generation
	var windows []fsm.Window
	for i := range uint64(mergeFan) {
		gs = append(gs, fsm.Generation{Number: i + 1, FirstWindow: i + 1, LastWindow: i + 1})
		windows = append(windows, fsm.Window{Number: i + 1, Bytes: maxMergeBytes / mergeFan})
	}
	if w, ok := mergeable(gs, windows, keepAll, 0); !ok || w != (windowRange{1, mergeFan}) {
		t.Errorf("%v %v", w, ok)
	}
	windows[3].Bytes++
	if w, ok := mergeable(gs, windows, keepAll, 0); ok {
		t.Errorf("merged %v", w)
	}
}
