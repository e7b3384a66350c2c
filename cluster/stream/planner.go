package stream

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// DefaultMinStoreBytes is the volume below which a store is not split further.
const DefaultMinStoreBytes = 256 << 10

// weighedStoreBytes replaces a greater minimum in plans that are weighed by reads, because a small
// topic that is read often gains only from a small store. It is the size of a block.
const weighedStoreBytes = 32 << 10

// settledShare is the share of their bytes that windows must have in the right stores to stay in
// place.
const settledShare = 0.875

// PlanRequest says what NextPlan may plan.
type PlanRequest struct {
	Split      plan.Options
	MinWindows uint64 // a new generation has at least so many
	UpTo       uint64 // the last window that it may have
	// InPlaceWindows is how many windows may stay in place before they are merged. 0 means that all
	// are rewritten.
	InPlaceWindows uint64
	Rewrite        bool // no new generation is in place
	// OtherReads returns the ReadCounts of the other nodes. It is called only if there is something
	// to plan, and HistoryOptions.WeighReads is set. nil: reads are not weighed.
	OtherReads func() []demand.Counts
}

// NextPlan returns the generation to commit next, or false if there is nothing to plan. The
// generation covers the archived windows that no generation covers yet, if there are enough of
// them; for the first generation, sealed windows count too. Otherwise it merges generations, if
// that is due. It works at a low priority, except during Hurry. The stream must keep history.
func (s *Stream) NextPlan(r PlanRequest) (g fsm.Generation, ok bool, err error) {
	gs, windows, config := s.machine.Generations(), s.machine.Windows(), s.machine.Config()
	_, archived := s.history.store.Windows()
	// While the log is replayed, history may be ahead of it.
	archived = min(archived, LastWindow(s.machine).Number, r.UpTo)
	if len(gs) == 0 && uint64(len(windows)) >= r.MinWindows {
		// Windows are split only once there is a plan, so the first does not wait for the archiver.
		r.MinWindows = 1
	}
	w, ok := unplanned(gs, windows, archived, r.MinWindows)
	mayStay := ok && !r.Rewrite && r.InPlaceWindows > 0 && s.machine.AllowsInPlace()
	if !ok {
		w, ok = mergeable(gs, windows, config, r.InPlaceWindows)
	}
	if !ok {
		return g, false, nil
	}
	p := planner{store: s.history.store, table: s.table, opts: r.Split}
	if s.history.reads != nil && r.OtherReads != nil {
		p.weigh(append(r.OtherReads(), s.ReadCounts())...)
	}
	g = fsm.Generation{Number: s.machine.NextGeneration(), FirstWindow: w.first, LastWindow: w.last,
		Aligned: s.machine.Aligns()}
	compute := func() (err error) {
		if g.Plans, err = p.plan(w, lastBefore(gs, w.last)); err == nil && mayStay {
			g.InPlace, err = p.settled(g, w.bytes(windows), config.WindowBytes)
		}
		return err
	}
	if s.history.hurried.Load() > 0 {
		err = compute()
	} else {
		err = background.Do(compute)
	}
	return g, true, err
}

// ReadCounts returns how often filters were read from this node's history, or nil if that is not
// counted. It is safe for concurrent use.
func (s *Stream) ReadCounts() demand.Counts {
	if s.history == nil {
		return nil
	}
	return s.history.reads.Counts()
}

// lastBefore returns the last generation that does not begin after a window, or nil.
func lastBefore(gs []fsm.Generation, window uint64) (last *fsm.Generation) {
	for i := range gs {
		if gs[i].FirstWindow <= window {
			last = &gs[i]
		}
	}
	return last
}

// windowRange is a range of windows for one generation.
type windowRange struct{ first, last uint64 }

// bytes returns the bytes of records in the range.
func (r windowRange) bytes(windows []fsm.Window) (n uint64) {
	for _, w := range windowsAfter(windows, r.first-1) {
		if w.Number > r.last {
			break
		}
		n += w.Bytes
	}
	return n
}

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

// planner computes plans from the volumes of topics in history.
type planner struct {
	store *subtree.Store
	table *topic.Table
	opts  plan.Options
}

// weigh makes p weigh topics by their reads, if there were any.
func (p *planner) weigh(counts ...demand.Counts) {
	if p.opts.Reads = demand.Weights(p.table, counts...); p.opts.Reads != nil {
		p.opts.MinStoreBytes = min(p.opts.MinStoreBytes, weighedStoreBytes)
	}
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

// settled reports whether the windows of g, which hold so many bytes, can stay as they were sealed.
// Windows that are less than half full cannot: a rewrite costs little and saves many files.
func (p *planner) settled(g fsm.Generation, bytes, fullWindow uint64) (bool, error) {
	if bytes/windowsOf(g) < fullWindow/2 {
		return false, nil
	}
	plans, err := splitters(g.Plans, p.table)
	if err != nil {
		return false, err
	}
	settled, err := p.store.SettledBytes(g.FirstWindow, g.LastWindow, plans)
	return float64(settled) >= settledShare*float64(bytes), err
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
