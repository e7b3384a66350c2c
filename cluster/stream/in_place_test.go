package stream

import (
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/tipstore"
)

// leadingStream returns a stream of a cluster version, with windows of 200 KiB.
func leadingStream(t *testing.T, fs vfs.FS, version uint64) *plannedStream {
	o := historyOptions(fs)
	o.Tip = tipstore.Options{ChunkBytes: 64 << 10, SizeBytes: 1 << 20}
	o.MaxTopics = 10_000
	s, err := New(o)
	must.Do(t, err)
	p := &plannedStream{feeder: &feeder{Feeder: feed.Feeder{Stream: s, Keep: true}, s: s}, t: t}
	t.Cleanup(func() { p.Close(t) })
	must.Do(t, p.Windows(200<<10))
	must.Do(t, p.Command(1, record.KindVersion, fsm.VersionBody(version)))
	return p
}

// lead commits the plans that a leader would. It returns a letter for each: i if it is in place,
// and otherwise r.
func (p *plannedStream) lead(stores int, inPlace uint64) (made string) {
	for {
		p.Settled(p.t)
		g, ok, err := p.s.NextPlan(PlanRequest{Split: plan.Options{Budget: stores}, MinWindows: 1,
			UpTo: math.MaxUint64, InPlaceWindows: inPlace})
		if must.Do(p.t, err); !ok {
			return made
		}
		must.Do(p.t, p.Command(int64(len(p.names)), record.KindPlan, fsm.PlanBody(g)))
		made += map[bool]string{true: "i", false: "r"}[g.InPlace]
	}
}

func numbered(format string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

func TestWhichWindowsStayInPlace(t *testing.T) {
	one, four := []string{"a/b"}, numbered("a/b/%d", 4)
	for name, test := range map[string]struct {
		topics           []string
		stores           int
		version, inPlace uint64
		want             string
	}{
		"one topic":                 {one, 2, 4, 100, "iii"},
		"split by the first plan":   {four, 2, 4, 100, "rii"},
		"too small to be split":     {four, 4, 4, 100, "rrr"},
		"small partitions":          {numbered("a/%d", 20), 1, 4, 100, "rrr"},
		"small topics":              {numbered("a/b/%d", 400), 1, 4, 100, "rrr"},
		"switched off":              {one, 2, 4, 0, "rrr"},
		"some nodes do not know it": {one, 2, 3, 100, "rrr"},
	} {
		p, got := leadingStream(t, vfs.NewMem(), test.version), ""
		for range 3 {
			p.fillWindow(test.topics...)
			got += p.lead(test.stores, test.inPlace)
		}
		if got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

func TestWindowsOfAnotherPlanAreRewritten(t *testing.T) {
	p, got := leadingStream(t, vfs.NewMem(), fsm.NewestVersion), ""
	for _, stores := range []int{3, 3, 2, 2} {
		p.fillWindow(numbered("a/b/%d", 6)...)
		got += p.lead(stores, 100)
	}
	if got != "riri" {
		t.Errorf("%s, want riri", got)
	}
}

func TestHalfEmptyWindowsAreRewritten(t *testing.T) {
	p := leadingStream(t, vfs.NewMem(), fsm.NewestVersion)
	p.fillWindow("a/b")
	must.Do(t, p.Windows(500<<10))
	if got := p.lead(1, 100); got != "r" {
		t.Errorf("%s, want r", got)
	}
}

// TestMessagesAreWrittenOnce counts the generation files that are created.
func TestMessagesAreWrittenOnce(t *testing.T) {
	const inPlace = 12
	fs := vfs.NewMem()
	var created atomic.Int32
	fs.SetHook(func(op vfs.Op, name string) error {
		if op == vfs.OpCreate && strings.HasPrefix(filepath.Base(name), "g-") {
			created.Add(1)
		}
		return nil
	})
	p := leadingStream(t, fs, fsm.NewestVersion)
	for _, want := range [][2]int{{inPlace, 1}, {2, 2}} { // files, and generation files created
		for len(p.s.HistoryFiles()) != want[0] || int(created.Load()) < want[1] {
			p.fillWindow(numbered("a/b/%d", 4)...)
			p.lead(2, inPlace)
			if n := LastWindow(p.s.machine).Number; int(created.Load()) > want[1] || n > inPlace+1 {
				t.Fatalf("%d generations were written for %d windows", created.Load(), n)
			}
		}
		p.check("a/b/1")
		rows, _, err := p.s.Plans(PlanQuery{Limit: 1})
		if err != nil || len(rows) != 1 || !rows[0].Written || len(rows[0].Stores) != 2 {
			t.Errorf("stores: %+v, %v", rows, err)
		}
	}
}

// TestReadersSkipWindowsInPlace counts the files that a read of an absent topic opens.
func TestReadersSkipWindowsInPlace(t *testing.T) {
	fs := vfs.NewMem()
	p := leadingStream(t, fs, fsm.NewestVersion)
	for range 6 { // more than stay open
		p.fillWindow("a/b")
		p.lead(1, 100)
	}
	var opened atomic.Int32
	fs.SetHook(func(op vfs.Op, _ string) error {
		if op == vfs.OpOpen {
			opened.Add(1)
		}
		return nil
	})
	must.Eventually(t, "a read that opens no file", func() bool {
		opened.Store(0)
		p.checkFilter("a/b/c")
		return opened.Load() == 0
	})
}

// TestWindowsInPlaceAreMergedInTime checks that the number of files stays bounded, however much is
// retained.
func TestWindowsInPlaceAreMergedInTime(t *testing.T) {
	const inPlace, total, size = 512, 4096, fsm.DefaultWindowBytes
	for _, retained := range []uint64{480, 600, 2000, 1 << 20} {
		var gs []fsm.Generation
		var windows []fsm.Window
		c, merged := keepAll, uint64(0)
		c.RetainBytes = retained * size
		for n := uint64(1); n <= total; n++ {
			if windows = append(windows, fsm.Window{Number: n, Bytes: size}); n%8 > 0 {
				continue
			}
			gs = append(gs, fsm.Generation{FirstWindow: n - 7, LastWindow: n, InPlace: true})
			for {
				w, ok := mergeable(gs, windows, c, inPlace)
				if !ok {
					break
				}
				gs = replaced(gs, fsm.Generation{FirstWindow: w.first, LastWindow: w.last})
				merged += w.last - w.first + 1
			}
			for n-gs[0].LastWindow >= retained {
				gs, windows = gs[1:], windowsAfter(windows, gs[0].LastWindow)
			}
			if got := windowsInPlace(gs); got >= inPlace {
				t.Fatalf("retention %d: %d windows are in place", retained, got)
			}
		}
		if retained < inPlace != (merged == 0) || merged > total {
			t.Errorf("retention %d: %d of %d windows were merged", retained, merged, total)
		}
		t.Logf("retention %d: each window is written %.2f times", retained, 1+float64(merged)/total)
	}
}

// TestAnyMixKeepsFewWindowsInPlace plans generations of any size, of which any stay in place.
func TestAnyMixKeepsFewWindowsInPlace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var gs []fsm.Generation
		var windows []fsm.Window
		c, inPlace := keepAll, rapid.Uint64Range(0, 100).Draw(t, "in place")
		c.RetainBytes = rapid.SampledFrom([]uint64{1, 1 << 35, fsm.Unlimited}).Draw(t, "retained")
		size := rapid.SampledFrom([]uint64{1 << 26, 1 << 32}).Draw(t, "window")
		for _, n := range rapid.SliceOf(rapid.Uint64Range(1, 150)).Draw(t, "generations") {
			last := uint64(len(windows))
			for i := range n {
				windows = append(windows, fsm.Window{Number: last + i + 1, Bytes: size})
			}
			gs = append(gs, fsm.Generation{FirstWindow: last + 1, LastWindow: last + n,
				InPlace: rapid.Bool().Draw(t, "stays")})
			for w, ok := mergeable(gs, windows, c, inPlace); ok; {
				gs = replaced(gs, fsm.Generation{FirstWindow: w.first, LastWindow: w.last})
				w, ok = mergeable(gs, windows, c, inPlace)
			}
			if got := windowsInPlace(gs); got >= max(inPlace, 1) {
				t.Fatalf("%d windows are in place", got)
			}
		}
	})
}

func TestWindowsInPlaceAreNoBacklog(t *testing.T) {
	p := leadingStream(t, vfs.NewMem(), fsm.NewestVersion)
	for i := range 5 {
		if p.fillWindow("a/b"); i < 3 {
			p.lead(1, 100)
		}
	}
	p.Settled(t)
	r := rewriter{h: p.s.history, caughtUp: 1}
	if got, want := r.backlog(), 2/float64(r.h.o.RewriteBacklog); got != want {
		t.Errorf("backlog %v, want %v", got, want)
	}
}
