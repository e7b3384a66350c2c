package stream

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

const (
	// mergeFan is the number of adjacent generations of similar size that are merged into one. It
	// is the base of the logarithms in these figures: the history of n windows has about
	// mergeFan*log(n) files, and each message is rewritten about log(n) times.
	mergeFan = 8
	// maxMergeBytes limits the bytes of records in a merged generation. While it is written, the
	// disk holds both it and the generations that it replaces.
	maxMergeBytes = 64 << 30
	// DefaultMinStoreBytes is the volume below which a store is not split further.
	DefaultMinStoreBytes = 256 << 10
)

// NextPlan returns the generation to commit next, or false if there is nothing to plan. The
// generation covers the archived windows up to number upTo that no generation covers yet, if there
// are at least minWindows of them; for the first generation, sealed windows count too. Otherwise it
// merges generations, if that is due. It works at a low priority, except during Hurry. The stream
// must keep history.
func (s *Stream) NextPlan(o plan.Options,
	minWindows, upTo uint64) (g fsm.Generation, ok bool, err error) {
	gs, windows := s.machine.Generations(), s.machine.Windows()
	_, archived := s.history.store.Windows()
	// While the log is replayed, history may be ahead of it.
	archived = min(archived, LastWindow(s.machine).Number, upTo)
	if len(gs) == 0 && uint64(len(windows)) >= minWindows {
		// Windows are split only once there is a plan, so the first does not wait for the archiver.
		minWindows = 1
	}
	w, ok := unplanned(gs, windows, archived, minWindows)
	if !ok {
		w, ok = mergeable(gs, windows, s.machine.Config())
	}
	if !ok {
		return g, false, nil
	}
	var previous *fsm.Generation
	for i := range gs {
		if gs[i].FirstWindow <= w.last {
			previous = &gs[i]
		}
	}
	p := planner{store: s.history.store, table: s.table, opts: o}
	g = fsm.Generation{Number: s.machine.NextGeneration(), FirstWindow: w.first, LastWindow: w.last,
		Aligned: s.machine.Aligns()}
	compute := func() (err error) {
		g.Plans, err = p.plan(w, previous)
		return err
	}
	if s.history.hurried.Load() > 0 {
		err = compute()
	} else {
		err = background.Do(compute)
	}
	return g, true, err
}

// windowRange is a range of windows for one generation.
type windowRange struct{ first, last uint64 }

// unplanned returns the range of windows that no generation covers, up to the last archived one. It
// returns false if there are fewer than minWindows. windows are the retained windows.
func unplanned(gs []fsm.Generation, windows []fsm.Window, archived,
	minWindows uint64) (w windowRange, ok bool) {
	if len(windows) == 0 {
		return w, false
	}
	planned := windows[0].Number - 1
	if len(gs) > 0 {
		planned = gs[len(gs)-1].LastWindow
	}
	if archived < planned+max(minWindows, 1) {
		return w, false
	}
	return windowRange{planned + 1, archived}, true
}

// mergeable returns the windows of adjacent generations of similar size that should become one. It
// looks for small generations first. The size of a generation is its number of windows. Sizes are
// similar if they have the same tier: see tierOf. Smaller generations between them are merged too.
// mergeable leaves out merges whose result would be too large for maxMergeBytes or for the
// retention in c.
func mergeable(gs []fsm.Generation, windows []fsm.Window,
	c fsm.StreamConfig) (w windowRange, ok bool) {
	for tier := 0; tier <= tierOf(uint64(len(windows))); tier++ {
		for i := 0; i < len(gs); i++ {
			end := i
			for end < len(gs) && tierOf(windowsOf(gs[end])) <= tier {
				end++
			}
			if run := worthMerging(gs[i:end], tier); len(run) > 0 &&
				bytesOf(run, windows) <= maxMergeBytes && !exceedsShare(run, windows, c) {
				return windowRange{run[0].FirstWindow, run[len(run)-1].LastWindow}, true
			}
			i = end
		}
	}
	return w, false
}

// windowsOf returns the number of windows in g.
func windowsOf(g fsm.Generation) uint64 { return g.LastWindow - g.FirstWindow + 1 }

// tierOf returns the logarithm of a number of windows to base mergeFan, rounded down.
func tierOf(windows uint64) int { return (bits.Len64(windows) - 1) / (bits.Len(mergeFan) - 1) }

// worthMerging returns the longest part at the end of run that is worth merging, or nil. Such a
// part has at least mergeFan generations of the tier, and none is more than half of the whole. So
// no message is rewritten only because a little was added to its generation.
func worthMerging(run []fsm.Generation, tier int) []fsm.Generation {
	for ; len(run) >= mergeFan; run = run[1:] {
		count, largest, total := 0, uint64(0), uint64(0)
		for _, g := range run {
			if tierOf(windowsOf(g)) == tier {
				count++
			}
			largest, total = max(largest, windowsOf(g)), total+windowsOf(g)
		}
		if count >= mergeFan && 2*largest <= total {
			return run
		}
	}
	return nil
}

// bytesOf returns the bytes of records in the windows of run.
func bytesOf(run []fsm.Generation, windows []fsm.Window) (n uint64) {
	last := run[len(run)-1].LastWindow
	for _, w := range windowsAfter(windows, run[0].FirstWindow-1) {
		if w.Number > last {
			break
		}
		n += w.Bytes
	}
	return n
}

// planner computes plans from the volumes of topics in history.
type planner struct {
	store *subtree.Store
	table *topic.Table
	opts  plan.Options
}

// plan computes how each partition is split in a range of windows. previous is the last
// generation in or before it, or nil. Its plans stay unless new ones are clearly better, so that
// blocks can be copied.
func (p *planner) plan(w windowRange, previous *fsm.Generation) ([]fsm.PartitionPlan, error) {
	volumes, err := p.store.TopicBytes(w.first, w.last, p.divisible())
	if err != nil {
		return nil, fmt.Errorf("cluster: plan windows %d to %d: %w", w.first, w.last, err)
	}
	var old []*plan.Plan
	if previous != nil {
		for _, pp := range previous.Plans {
			pl, err := decodePlan(pp, p.table)
			if err != nil {
				return nil, err
			}
			old = append(old, pl)
		}
	}
	r, err := plan.ComputeFor(p.table, volumes, old, p.opts)
	if err != nil {
		return nil, err
	}
	return p.encode(r.Plans, volumes), nil
}

// divisible returns the nodes of the partitions with more than one topic. Each of the others would
// add one store to the budget and use it, so planning them would only cost time and memory.
func (p *planner) divisible() (nodes []topic.ID) {
	for part := range topic.PartitionID(p.table.Partitions()) {
		if node := p.table.PartitionNode(part); p.table.TopicsBelow(node) > 1 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// encode encodes the plans with more than one store, in the order of the partitions' nodes. If they
// do not all fit into an entry, the partitions with the fewest bytes stay unsplit.
func (p *planner) encode(plans []*plan.Plan, volumes []uint64) (out []fsm.PartitionPlan) {
	bytes := make([]uint64, p.table.Partitions())
	for id, n := range volumes {
		if n > 0 {
			bytes[p.table.Partition(topic.ID(id))] += n
		}
	}
	for _, pl := range plans {
		if id, ok := p.table.Lookup(pl.Partition()); ok && pl.Len() > 1 {
			out = append(out, fsm.PartitionPlan{Partition: id, Plan: pl.Append(nil)})
		}
	}
	slices.SortStableFunc(out, func(a, b fsm.PartitionPlan) int {
		return cmp.Compare(bytes[p.table.Partition(b.Partition)],
			bytes[p.table.Partition(a.Partition)])
	})
	const headers = 64 // bytes of the body's header, and more than the header of one plan
	room := fsm.MaxPlanBody - headers
	for i := range out {
		if room -= len(out[i].Plan) + headers; room < 0 {
			out = out[:i]
			break
		}
	}
	slices.SortFunc(out, func(a, b fsm.PartitionPlan) int {
		return cmp.Compare(a.Partition, b.Partition)
	})
	return out
}
