package stream

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// step is an action that a test does at random times.
type step struct {
	weight int         // relative frequency
	do     func() bool // returns false if there was nothing to do
}

// always returns a function for a step that always has something to do.
func always(do func()) func() bool { return func() bool { do(); return true } }

// doSteps does up to most random steps. If a step has nothing to do, a reader reads instead.
func (w *readerWorld) doSteps(most int, steps ...step) {
	total := 0
	for _, s := range steps {
		total += s.weight
	}
	for range rapid.IntRange(1, most).Draw(w.r, "steps") {
		k := rapid.IntRange(0, total-1).Draw(w.r, "step")
		i := slices.IndexFunc(steps, func(s step) bool { k -= s.weight; return k < 0 })
		if !steps[i].do() {
			w.readAny()
		}
	}
}

// openOne returns a step that opens a reader, unless there are already so many.
func (w *readerWorld) openOne(most int) func() bool {
	return func() bool {
		if len(w.readers) >= most {
			return false
		}
		w.openReader()
		return true
	}
}

// readAny calls Read of a random reader.
func (w *readerWorld) readAny() bool {
	if len(w.readers) > 0 {
		w.read(rapid.IntRange(0, len(w.readers)-1).Draw(w.r, "reader"))
	}
	return true
}

// drainAll reads everything with every reader, and closes the readers.
func (w *readerWorld) drainAll() {
	for i := len(w.readers) - 1; i >= 0; i-- {
		w.drain(i)
	}
	for _, t := range w.readers {
		t.Close()
	}
}

// historyWorld is a readerWorld whose stream keeps history on a disk with random faults.
type historyWorld struct {
	*readerWorld
	t      *testing.T
	fs     *vfs.Mem
	faults int64 // n: every nth write to the disk fails. 0: none
}

// newHistoryWorld returns a historyWorld. The size of its windows is one of the given numbers of
// bytes.
func newHistoryWorld(t *testing.T, r *rapid.T, windows ...uint64) *historyWorld {
	fs := vfs.NewMem()
	w := &historyWorld{
		readerWorld: &readerWorld{feeder: historyFeeder(t, fs), r: r, now: 1000},
		t:           t,
		fs:          fs,
		faults:      rapid.SampledFrom([]int64{0, 7, 23}).Draw(r, "faults"),
	}
	failEvery(fs, w.faults)
	w.must(w.Windows(rapid.SampledFrom(windows).Draw(r, "window")))
	return w
}

// doSteps does random steps: own, and those that all tests with history share.
func (w *historyWorld) doSteps(own ...step) {
	shared := []step{{36, always(w.write)}, {8, w.openOne(10)}, {4, always(w.planAny)},
		{24, w.readAny}, {2, always(w.upgrade)}}
	w.readerWorld.doSteps(200, append(shared, own...)...)
}

// upgrade raises the cluster version.
func (w *historyWorld) upgrade() {
	w.must(w.Command(w.now, record.KindVersion, fsm.VersionBody(fsm.NewestVersion)))
}

// withoutFaults calls do while the disk works.
func (w *historyWorld) withoutFaults(do func()) {
	w.fs.SetHook(nil)
	do()
	failEvery(w.fs, w.faults)
}

// restart closes the stream, opens it again with the same history, and replays the log. Readers
// resume at their positions.
func (w *historyWorld) restart() {
	w.withoutFaults(func() {
		w.closeAll()
		w.open(w.t, w.fs)
		w.replayAndResume(func() { w.Replay(w.t) })
	})
}

// closeAll closes the readers and the stream.
func (w *historyWorld) closeAll() {
	for _, rd := range w.readers {
		rd.Close()
	}
	w.Close(w.t)
}

// replayAndResume calls replay, and reopens the readers before or after it. It removes readers
// whose next message is no longer retained.
func (w *historyWorld) replayAndResume(replay func()) {
	if rapid.Bool().Draw(w.r, "readers resume before the replay") {
		defer replay()
	} else {
		replay()
	}
	w.readers = slices.DeleteFunc(w.readers, func(rd *tracked) bool { return !w.resume(rd) })
}

// resume reopens a reader after the last message that it returned. It returns false if the next
// message is no longer retained. A reader whose start time has not come keeps that start.
func (w *readerWorld) resume(t *tracked) bool {
	o := ReaderOptions{Filters: t.filters, Start: wire.StartSeq,
		Value: max(t.Position(), t.delivered) + 1}
	if t.since != 0 {
		o = ReaderOptions{Filters: t.filters, Start: wire.StartTime, Value: uint64(t.since)}
	} else if t.floating {
		o.Value = t.start
	}
	r, err := w.s.OpenReader(o)
	if oldest := w.s.Machine().FirstSeq(); o.Start == wire.StartSeq && o.Value < oldest &&
		isGone(err) {
		return false
	}
	w.must(err)
	head := t.head
	t.Reader = r
	t.head, t.floating = head, t.since != 0
	return true
}

// finish waits until history is complete, reads everything with old and new readers, compares state
// and files with another node, and closes the stream.
func (w *historyWorld) finish() {
	w.awaitRetained(w.t)
	for range 3 {
		w.openReader()
	}
	w.drainAll()
	w.compareWithOtherNode()
	w.Close(w.t)
}

// awaitRetained waits until history has exactly the retained windows.
func (f *feeder) awaitRetained(tb testing.TB) {
	tb.Helper()
	f.Settled(tb)
	must.Eventually(tb, "history to drop what is not retained", func() bool {
		windows := f.s.Machine().Windows()
		first, _ := f.s.history.store.Windows()
		return len(windows) == 0 || first == windows[0].Number
	})
}

// compareWithOtherNode applies the log on another node, with an empty folder or with one of the
// same log. State and files must be the same.
func (w *historyWorld) compareWithOtherNode() {
	other, fs := &feeder{Feeder: feed.Feeder{Log: w.Log}}, vfs.NewMem()
	other.open(w.t, fs)
	if rapid.Bool().Draw(w.r, "the other restarts") {
		other.Replay(w.t)
		other.Settled(w.t)
		other.Close(w.t)
		other.open(w.t, fs)
	}
	defer other.Close(w.t)
	other.Replay(w.t)
	other.awaitRetained(w.t)
	state := func(f *feeder) string {
		return fmt.Sprintln(f.s.machine.Digest().Parts, f.s.history.store.Files())
	}
	if got, want := state(other), state(w.feeder); got != want {
		w.r.Fatalf("another node has\n%s\nhere:\n%s", got, want)
	}
}

// planAny plans a random range of windows: new windows, or a merge. It computes the plan from the
// volumes of the archived windows.
func (w *readerWorld) planAny() {
	m := w.s.Machine()
	gs := m.Generations()
	_, archived := w.s.history.store.Windows()
	r, ok := unplanned(gs, m.Windows(), min(archived, LastWindow(m).Number), 1)
	inPlace := m.AllowsInPlace() && rapid.Bool().Draw(w.r, "in place")
	if len(gs) > 1 && rapid.Bool().Draw(w.r, "merge") {
		i := rapid.IntRange(0, len(gs)-2).Draw(w.r, "from")
		j := rapid.IntRange(i+1, len(gs)-1).Draw(w.r, "to")
		r, ok, inPlace = windowRange{gs[i].FirstWindow, gs[j].LastWindow}, true, false
	}
	if !ok {
		return
	}
	p := planner{store: w.s.history.store, table: w.s.table,
		opts: plan.Options{Budget: rapid.IntRange(1, 6).Draw(w.r, "budget")}}
	var previous *fsm.Generation
	if len(gs) > 0 {
		previous = &gs[len(gs)-1]
	}
	plans, err := p.plan(r, previous)
	if errors.Is(err, subtree.ErrOutOfOrder) {
		return // a rewrite has just replaced the files
	}
	w.must(err)
	w.must(w.Command(w.now, record.KindPlan, fsm.PlanBody(fsm.Generation{
		Number:      m.NextGeneration(),
		FirstWindow: r.first,
		LastWindow:  r.last,
		Aligned:     m.Aligns(),
		InPlace:     inPlace,
		Plans:       plans,
	})))
}
