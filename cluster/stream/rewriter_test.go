package stream

import (
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/tipstore"
)

// plannedStream is a stream whose history is split by the plans of a test.
type plannedStream struct {
	*feeder
	t     *testing.T
	names []string // topic of each message, in order
}

func newPlannedStream(t *testing.T, fs vfs.FS) *plannedStream {
	p := &plannedStream{feeder: historyFeeder(t, fs), t: t}
	must.Do(t, p.Windows(1000))
	return p
}

// fillWindow publishes messages until a window is sealed.
func (p *plannedStream) fillWindow(topics ...string) {
	p.t.Helper()
	before := LastWindow(p.s.Machine()).Number
	for LastWindow(p.s.Machine()).Number == before {
		must.Do(p.t, p.Publish(int64(len(p.names)), make([]byte, 100), topics...))
		p.names = append(p.names, topics...)
	}
}

// plan commits a plan for a range of windows.
func (p *plannedStream) plan(first, last uint64, plans ...fsm.PartitionPlan) error {
	g := fsm.Generation{
		Number:      p.s.Machine().NextGeneration(),
		FirstWindow: first,
		LastWindow:  last,
		Plans:       plans,
	}
	return p.Command(int64(len(p.names)), record.KindPlan, fsm.PlanBody(g))
}

// computePlans returns the plans that a leader would commit for a range of windows.
func (p *plannedStream) computePlans(first, last uint64, budget int) []fsm.PartitionPlan {
	p.t.Helper()
	pl := planner{store: p.s.history.store, table: p.s.table, opts: plan.Options{Budget: budget}}
	plans, err := pl.plan(windowRange{first, last}, nil)
	must.Do(p.t, err)
	return plans
}

// check reads everything, and the messages of each filter, and compares them with what was
// published.
func (p *plannedStream) check(filters ...string) {
	p.t.Helper()
	for _, filter := range append(filters, "**") {
		p.checkFilter(filter)
	}
}

func (p *plannedStream) checkFilter(filter string) {
	p.t.Helper()
	fs := mustFilters(p.t, filter)
	r, err := p.s.OpenReader(ReaderOptions{Filters: fs, Start: wire.StartFirst})
	must.Do(p.t, err)
	var want, got []string
	for i, name := range p.names {
		if fs.Match(name) {
			want = append(want, fmt.Sprint(i+1, name))
		}
	}
	var v tipstore.View
	for r.Position() < uint64(len(p.names)) {
		if err := r.Read(&v, tipstore.Limit{}); err != nil {
			p.t.Fatalf("%s: %v", filter, err)
		}
		for rec := range records(&v) {
			got = append(got, fmt.Sprint(rec.Seq(), p.s.table.Name(topic.ID(rec.Topic()))))
		}
	}
	v.Release()
	r.Close()
	if !slices.Equal(got, want) {
		p.t.Fatalf("%s: got %d messages, want %d", filter, len(got), len(want))
	}
}

// compareWithFreshNode applies the log to an empty stream, and compares the files.
func (p *plannedStream) compareWithFreshNode() {
	p.t.Helper()
	other := &feeder{Feeder: feed.Feeder{Log: p.Log}}
	other.open(p.t, vfs.NewMem())
	defer other.Close(p.t)
	other.Replay(p.t)
	other.Settled(p.t)
	p.Settled(p.t)
	got, want := fmt.Sprint(p.s.HistoryFiles()), fmt.Sprint(other.s.HistoryFiles())
	if got != want {
		p.t.Fatalf("files\n%s\nfiles of a fresh node\n%s", got, want)
	}
}

var plannedTopics = []string{"a/b/c", "a/b/d", "a/b/d/e", "a/b/f/g", "x/y/z"}

// TestBadPlansAreRefused checks that an invalid plan changes nothing, and that later plans and
// readers still work.
func TestBadPlansAreRefused(t *testing.T) {
	p := newPlannedStream(t, vfs.NewMem())
	for range 4 {
		p.fillWindow(plannedTopics...)
	}
	p.Settled(t)
	ab, xy := p.partition("a/b"), p.partition("x/y")
	good := p.computePlans(1, 2, 3)
	if len(good) == 0 || good[0].Partition != ab {
		t.Fatalf("plans %v", good)
	}
	empty := []byte{plan.Version, 3, 'a', '/', 'b', 0, 0} // no stores, no rules
	files := fmt.Sprint(p.s.HistoryFiles())
	for name, bad := range map[string]struct {
		first, last uint64
		plans       []fsm.PartitionPlan
	}{
		"no stores": {1, 2, []fsm.PartitionPlan{{Partition: ab, Plan: empty}}},
		"no bytes":  {1, 2, []fsm.PartitionPlan{{Partition: ab}}},
		"cut short": {1, 2,
			[]fsm.PartitionPlan{{Partition: ab, Plan: good[0].Plan[:len(good[0].Plan)-1]}}},
		"two for one partition": {1, 2, []fsm.PartitionPlan{good[0], good[0]}},
		"the same one under two partitions": {1, 2,
			[]fsm.PartitionPlan{good[0], {Partition: xy, Plan: good[0].Plan}}},
		"of another partition": {1, 2,
			[]fsm.PartitionPlan{{Partition: xy, Plan: good[0].Plan}}},
		"not a partition": {1, 2,
			[]fsm.PartitionPlan{{Partition: 9999, Plan: good[0].Plan}}},
		"windows that are not sealed": {1, 99, good},
		"a window left out":           {2, 3, good},
		"no windows":                  {2, 1, good},
	} {
		if err := p.plan(bad.first, bad.last, bad.plans...); err == nil ||
			err.Error() != fsm.Invalid.String() {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := len(p.s.Machine().Generations()); n != 0 || fmt.Sprint(p.s.HistoryFiles()) != files {
		t.Fatalf("%d generations, files %v", n, p.s.HistoryFiles())
	}
	stale := fsm.Generation{Number: 1, FirstWindow: 1, LastWindow: 2, Plans: good}
	must.Do(t, p.Command(1, record.KindPlan, fsm.PlanBody(stale)))
	// A leader that does not know this generation plans it again.
	if err := p.Command(1, record.KindPlan, fsm.PlanBody(stale)); err == nil ||
		err.Error() != fsm.OutOfOrder.String() {
		t.Errorf("the same generation twice: %v", err)
	}
	must.Do(t, p.plan(3, 4, p.computePlans(3, 4, 2)...))
	p.Settled(t)
	p.check("a/b/d/**", "x/**")
	p.compareWithFreshNode()
	p.Close(t)
}

func (p *plannedStream) partition(name string) topic.ID {
	p.t.Helper()
	id, ok := p.s.table.Lookup(name)
	if !ok {
		p.t.Fatalf("no topic %s", name)
	}
	return id
}

// TestNewTopicsHaveAStore applies a plan that is older than some topics. Each of them must be in
// the store of the longest prefix in the plan, and readers must find it there.
func TestNewTopicsHaveAStore(t *testing.T) {
	p := newPlannedStream(t, vfs.NewMem())
	p.fillWindow(plannedTopics...)
	p.Settled(t)
	plans := p.computePlans(1, 1, 4)
	fresh := []string{"a/b", "a/b/d/new", "a/b/new/below", "a/b/c/new", "new/partition/x", "solo"}
	p.fillWindow(append(fresh, plannedTopics...)...)
	must.Do(t, p.plan(1, 2, plans...))
	p.Settled(t)
	if files := p.s.HistoryFiles(); len(files) != 1 || !strings.HasPrefix(files[0].Name(), "g-") {
		t.Fatalf("%+v", files)
	}
	pl, err := plan.Decode(plans[0].Plan)
	if err != nil || pl.Len() < 2 {
		t.Fatalf("%d stores, %v", pl.Len(), err)
	}
	for _, name := range fresh[:4] {
		if s := pl.StoreOf(name); s < 0 || s >= pl.Len() {
			t.Errorf("%s has store %d of %d", name, s, pl.Len())
		}
	}
	p.check(append(fresh, "a/b/d/**", "a/b/**", "new/**")...)
	p.compareWithFreshNode()
	p.Close(t)
}

// breakpoint stops one goroutine at an operation of a file system until goOn is closed.
type breakpoint struct {
	operations atomic.Int64  // so far
	at         int64         // the operation to stop at
	reached    chan struct{} // closed when the goroutine stops
	goOn       chan struct{}
}

// stopAt stops at the nth operation from now on.
func stopAt(fs *vfs.Mem, n int64) *breakpoint {
	b := &breakpoint{at: n, reached: make(chan struct{}), goOn: make(chan struct{})}
	fs.SetHook(func(vfs.Op, string) error {
		if b.operations.Add(1) == b.at {
			close(b.reached)
			<-b.goOn
		}
		return nil
	})
	return b
}

// TestInterruptRewriteAtEveryOperation interrupts the writing of a generation at each operation of
// the file system, one after the other. Either a newer plan replaces the generation, or the node
// crashes, or both. Readers must still get everything, and in the end the files must be those of a
// node without interruptions.
func TestInterruptRewriteAtEveryOperation(t *testing.T) {
	for name, c := range map[string]struct{ newer, crash bool }{
		"newer plan": {newer: true}, "crash": {crash: true}, "newer plan and crash": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			rnd := rand.New(rand.NewSource(1))
			operations := 0
			for n := int64(1); ; n++ {
				if !interruptAt(t, n, c.newer, c.crash, rnd) {
					break
				}
				operations++
			}
			if operations < 15 {
				t.Errorf("the rewrite had only %d operations", operations)
			}
			t.Log(operations, "operations")
		})
	}
}

// interruptAt interrupts the rewrite at its nth operation. It returns false if there are fewer
// operations.
func interruptAt(t *testing.T, n int64, newer, crash bool, rnd *rand.Rand) bool {
	fs := vfs.NewMem()
	p := newPlannedStream(t, fs)
	for range 3 {
		p.fillWindow(plannedTopics...)
	}
	p.Settled(t)
	must.Do(t, p.plan(1, 1, p.computePlans(1, 1, 2)...))
	p.Settled(t)
	second, merged := p.computePlans(2, 3, 3), p.computePlans(1, 3, 2)
	b := stopAt(fs, n)
	must.Do(t, p.plan(2, 3, second...))
	hit, watched := p.awaitRewriteOr(b)
	if !hit {
		fs.SetHook(nil)
	}
	if newer {
		must.Do(t, p.plan(1, 3, merged...))
	}
	if hit {
		p.continueRewrite(b, fs, crash, rnd, watched)
	}
	p.Settled(t)
	p.check("a/b/d/**", "a/b/c", "x/**")
	p.compareWithFreshNode()
	p.Close(t)
	return hit
}

// awaitRewriteOr waits until all generations are written, or until b stops the rewrite. In that
// case hit is true, and the caller must wait for watched after it has let the rewrite continue:
// until then a goroutine may still read the status of the stream.
func (p *plannedStream) awaitRewriteOr(b *breakpoint) (hit bool, watched chan struct{}) {
	watched, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(watched)
		for p.s.HistoryStatus().PendingGenerations > 0 { // this call may wait for the rewrite
			select {
			case <-b.reached:
				return
			case <-time.After(100 * time.Microsecond):
			}
		}
		close(done)
	}()
	select {
	case <-b.reached:
		return true, watched
	case <-done:
		return b.operations.Load() >= b.at, watched
	}
}

// continueRewrite lets the rewrite continue. If crash is true, it cuts the power instead, and
// starts the stream again with what is on the disk.
func (p *plannedStream) continueRewrite(b *breakpoint, fs *vfs.Mem, crash bool, rnd *rand.Rand,
	watched <-chan struct{}) {
	p.t.Helper()
	if !crash {
		close(b.goOn)
		<-watched
		return
	}
	after := fs.Crash(rnd)
	close(b.goOn)
	<-watched
	p.Close(p.t)
	p.open(p.t, after)
	p.Replay(p.t)
}

func TestOnlyTheFirstPlanComesEarly(t *testing.T) {
	fs := vfs.NewMem()
	p := newPlannedStream(t, fs)
	defer p.Close(t)
	planned := func(upTo uint64) bool {
		_, ok, err := p.s.NextPlan(PlanRequest{MinWindows: 3, UpTo: upTo})
		must.Do(t, err)
		return ok
	}
	for window := uint64(1); window <= 5; window++ {
		p.fillWindow("a/b/c")
		must.Do(t, p.s.AwaitArchived(t.Context(), window))
		if got := planned(1); got != (window >= 3) {
			t.Errorf("with %d sealed windows, a plan for the first is due: %t", window, got)
		}
	}
	must.Do(t, p.plan(1, 1))
	if planned(3) || !planned(4) {
		t.Error("the second plan is not due after three more windows")
	}
}
