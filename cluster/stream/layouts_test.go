package stream

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/tipstore"
)

// roomyStream returns a stream that has applied a log before its history starts. It writes no
// generations, so all windows stay.
func roomyStream(t *testing.T, fs *vfs.Mem, log [][]byte) *plannedStream {
	fs.SetHook(func(_ vfs.Op, name string) error {
		if strings.Contains(name, "g-") {
			return errors.New("no generations")
		}
		return nil
	})
	o := historyOptions(fs)
	o.Tip = tipstore.Options{ChunkBytes: 64 << 10, SizeBytes: 4 << 20}
	s, err := Open(o)
	must.Do(t, err)
	f := &feeder{Feeder: feed.Feeder{Stream: s, Keep: true, Log: log}, s: s}
	f.Replay(t)
	s.Start()
	return &plannedStream{feeder: f, t: t}
}

// finish closes the stream when all windows are archived, and returns its files.
func (p *plannedStream) finish() []subtree.Meta {
	defer p.Close(p.t)
	must.Do(p.t, p.s.AwaitArchived(p.t.Context(), LastWindow(p.s.machine).Number))
	if d := p.s.History().Damaged(); len(d) > 0 {
		p.t.Error(d)
	}
	return p.s.HistoryFiles()
}

// upgradedStream seals four windows and plans each. The cluster version is raised after the second.
func upgradedStream(t *testing.T, budgets [4]int) *plannedStream {
	p := roomyStream(t, vfs.NewMem(), nil)
	must.Do(t, p.Windows(300<<10))
	for i, budget := range budgets {
		if i == 2 {
			must.Do(t, p.Command(1, record.KindVersion, fsm.VersionBody(3)))
		}
		p.fillWindow(plannedTopics...)
		must.Do(t, p.s.AwaitArchived(t.Context(), uint64(i+1)))
		g, _, err := p.s.NextPlan(PlanRequest{Split: plan.Options{Budget: budget}, MinWindows: 1,
			UpTo: 100})
		if err != nil || g.Aligned != (i >= 2) {
			t.Fatalf("generation %+v, %v", g, err)
		}
		must.Do(t, p.Command(1, record.KindPlan, fsm.PlanBody(g)))
	}
	return p
}

// TestLayoutIsDecidedBySealing checks that plans split windows from version 3 on, and that later
// entries change nothing for an archiver that lags or repairs.
func TestLayoutIsDecidedBySealing(t *testing.T) {
	p := upgradedStream(t, [4]int{2, 3, 2, 1})
	want := p.finish()
	for i, unsplit := range upgradedStream(t, [4]int{1, 1, 1, 1}).finish() {
		if split := want[i] != unsplit; split != (i >= 2) {
			t.Errorf("window %d is split: %t", i+1, split)
		}
	}
	fs := vfs.NewMem()
	for _, who := range []string{"lags", "repairs"} {
		if got := roomyStream(t, fs, p.Log).finish(); !slices.Equal(got, want) {
			t.Errorf("an archiver that %s writes\n%v, want\n%v", who, got, want)
		}
		fs.SetBytes("history/w-2.cnts", nil)
		fs.SetBytes("history/w-3.cnts", nil)
	}
}
