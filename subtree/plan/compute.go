package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// DefaultBudget is the number of stores that each partition adds to the budget.
	DefaultBudget = 16
	// DefaultMaxStores is the greatest number of stores of one partition. A read of a subtree may
	// have to merge that many.
	DefaultMaxStores = 256

	// MaxReads is the greatest result of Options.Reads that counts.
	MaxReads = 1 << 16

	// A previous plan is kept while it costs at most 1/keepSlack more than a new one.
	keepSlack = 4
	// Its stores must also have 1/keepSmall of Options.MinStoreBytes on average.
	keepSmall = 4
	// Before the merge there are piecesPerStore times as many pieces as stores in all partitions
	// together. More pieces bring the merge nearer to the optimum but take more rules. On a
	// recorded stream with Options.Even, a factor of 1, 2 or 4 gives an amplification of 360, 327
	// or 326, and 4 takes 1.5 times as many rules as 2.
	piecesPerStore = 2
	// A partition has at most maxPieces pieces, and at most maxPiecesPerStore for each of its
	// stores. That bounds the time of the merge, and the rules of a partition that has more budget
	// than it can use.
	maxPieces         = 1024
	maxPiecesPerStore = 64
)

// Options limits the number of stores, and says how often topics are read.
type Options struct {
	// Budget is the number of stores that each partition adds to the budget. A partition with fewer
	// topics adds one for each topic. 0 means DefaultBudget.
	Budget int
	// Even limits each partition to the stores that it adds to the budget. Otherwise all partitions
	// share the budget, and stores go where they save most.
	Even bool
	// MaxStores limits the stores that one partition may get of a shared budget. It is at most the
	// constant MaxStores. 0 means DefaultMaxStores.
	MaxStores int
	// MinStoreBytes is the volume up to which topics are not split further.
	MinStoreBytes uint64
	// Reads returns how often a topic is read, relative to the others. It is called once for each
	// topic. Results count as at least 1 and at most MaxReads. nil means that all are read equally
	// often.
	Reads func(topic.ID) uint32
}

// Result is the result of Compute.
type Result struct {
	// Plans are the plans of all partitions that have more than one store or had a plan before, in
	// the order of partitions in the table. All other partitions have the Default plan.
	Plans []*Plan
	// Kept is the number of previous plans in Plans that did not change.
	Kept int
	// Stores is the number of stores of all partitions, including those with the Default plan.
	Stores int
	// Budget is the number of stores that were available.
	Budget int
}

// Compute plans all partitions of a table. previous are the current plans, at most one for each
// partition. Plans of partitions that the table does not know are dropped. The table may change
// while Compute runs; it sees the volume of each topic at some moment. It takes well under a second
// for a million topics and about 60 bytes for each node.
func Compute(t *topic.Table, previous []*Plan, o Options) (*Result, error) {
	return compute(newForest(t, o.Reads), previous, o)
}

// ComputeFor is Compute for other volumes than those of the table: bytes has them by topic id. It
// leaves out the topics without bytes, and the partitions that have no others.
func ComputeFor(t *topic.Table, bytes []uint64, previous []*Plan, o Options) (*Result, error) {
	return compute(forestOf(t, len(bytes), o.Reads, func(id topic.ID) (uint64, bool) {
		return bytes[id], bytes[id] > 0
	}), previous, o)
}

func compute(f *forest, previous []*Plan, o Options) (*Result, error) {
	o.Budget = cmp.Or(o.Budget, DefaultBudget)
	o.MaxStores = cmp.Or(o.MaxStores, DefaultMaxStores)
	if o.Budget < 1 || o.Budget > MaxStores || o.MaxStores < 1 || o.MaxStores > MaxStores {
		return nil, fmt.Errorf("plan: budget %d or store limit %d is not between 1 and %d",
			o.Budget, o.MaxStores, MaxStores)
	}
	old, err := f.previous(previous)
	if err != nil {
		return nil, err
	}
	c := &computation{f: f, o: o, old: old, greedy: greedy{f: f}}
	c.setLimits()
	for p := range f.roots {
		c.draftPlan(p)
	}
	c.fitBudget()
	return c.result()
}

// previous returns the previous plans by index in roots.
func (f *forest) previous(plans []*Plan) (map[int]*Plan, error) {
	old := make(map[int]*Plan, len(plans))
	for _, p := range plans {
		node, ok := f.names.Lookup(p.partition)
		if !ok {
			continue
		}
		part, ok := slices.BinarySearchFunc(f.roots, node, func(root uint32, id topic.ID) int {
			return cmp.Compare(f.names.Partition(topic.ID(root)), f.names.Partition(id))
		})
		if !ok || f.name(f.roots[part]) != p.partition {
			continue
		}
		if old[part] != nil {
			return nil, fmt.Errorf("plan: there are two previous plans for partition %s",
				p.partition)
		}
		old[part] = p
	}
	return old, nil
}

// computation is the state of one call of Compute.
type computation struct {
	f      *forest
	o      Options
	old    map[int]*Plan // previous plans by index in forest.roots
	greedy greedy

	budgets    []int  // most stores of each partition
	total      int    // most stores of all partitions together
	pieceLimit uint64 // greatest cost of a piece before the merge
	// storePrice is what a store must save to be worth having. It is the cost limit that all
	// partitions share, or 0 with Options.Even.
	storePrice uint64

	drafts []draft // of partitions that may have more than one store or had a plan
	stores int     // number of stores of all partitions, according to the drafts
}

// draft is the decision about one partition: new stores or the old plan.
type draft struct {
	part   int
	stores [][]piece
	old    *Plan // nil if there is none
	keep   bool  // keep the old plan
}

func (d *draft) size() int {
	if d.keep {
		return d.old.Len()
	}
	return len(d.stores)
}

// setLimits finds how many stores each partition may have, and the cost limit of the pieces from
// which the stores are merged.
func (c *computation) setLimits() {
	c.budgets = make([]int, len(c.f.roots))
	highest := uint64(0)
	for p, root := range c.f.roots {
		c.budgets[p] = min(c.o.Budget, c.f.topicsOf(root))
		c.total += c.budgets[p]
		highest = max(highest, cost(c.f.reads[root], c.f.weight[root]))
	}
	c.pieceLimit = search(gridStep(highest), c.total*piecesPerStore, func(l uint64) int {
		return c.countAll(l, maxPieces, nil)
	})
	if !c.o.Even {
		c.storePrice = search(gridStep(highest), c.total, func(l uint64) int {
			return c.countAll(l, c.o.MaxStores, nil)
		})
		c.countAll(c.storePrice, c.o.MaxStores, c.budgets)
		// If large partitions take most of the pieces, pieceLimit may exceed storePrice. Then small
		// partitions would have fewer pieces than stores.
		c.pieceLimit = min(c.pieceLimit, c.storePrice)
	}
}

// countAll returns the number of pieces of all partitions under a cost limit. It counts no more
// than maxCount for each partition. It stores the numbers in counts unless counts is nil.
func (c *computation) countAll(l uint64, maxCount int, counts []int) (total int) {
	for p, root := range c.f.roots {
		n := 1
		if !c.limit(l).fits(c.f.reads[root], c.f.weight[root]) {
			n = min(c.greedy.run(root, c.limit(l), false), maxCount)
		}
		if counts != nil {
			counts[p] = n
		}
		total += n
	}
	return total
}

func (c *computation) limit(l uint64) limit {
	return limit{cost: l, weight: c.o.MinStoreBytes >> c.f.shift}
}

// draftPlan makes the draft of partition p.
func (c *computation) draftPlan(p int) {
	old := c.old[p]
	if old == nil && c.budgets[p] == 1 {
		c.stores++
		return
	}
	d := draft{part: p, stores: c.newStores(p), old: old}
	d.keep = old != nil && c.worthKeeping(&d)
	c.stores += d.size()
	c.drafts = append(c.drafts, d)
}

// newStores clusters partition p without regard to its old plan: greedily into pieces, and then the
// pieces into stores.
func (c *computation) newStores(p int) [][]piece {
	root, l := c.f.roots[p], c.pieceLimit
	maxCount := min(maxPieces, maxPiecesPerStore*c.budgets[p])
	if c.greedy.run(root, c.limit(l), true) > maxCount {
		highest := gridStep(cost(c.f.reads[root], c.f.weight[root]))
		l = search(highest, maxCount, func(l uint64) int {
			return c.greedy.run(root, c.limit(l), false)
		})
		c.greedy.run(root, c.limit(l), true)
	}
	return mergePieces(c.greedy.pieces, c.budgets[p])
}

// worthKeeping reports whether the old plan is allowed and costs little more than the new stores.
func (c *computation) worthKeeping(d *draft) bool {
	maxStores := c.o.MaxStores
	if c.o.Even {
		maxStores = c.budgets[d.part]
	}
	if d.old.Len() > maxStores {
		return false
	}
	// A plan for a much larger volume may cost less, but its stores are now too small.
	if n := d.old.Len(); n > len(d.stores) &&
		c.f.weight[c.f.roots[d.part]]/uint64(n) < c.limit(0).weight/keepSmall {
		return false
	}
	newCost := c.storePrice * uint64(len(d.stores))
	for _, pieces := range d.stores {
		newCost += cost(sum(pieces))
	}
	oldCost := c.storePrice * uint64(d.old.Len())
	for _, s := range c.f.volumes(c.f.roots[d.part], d.old) {
		oldCost += cost(s.reads, s.weight)
	}
	return oldCost <= newCost+newCost/keepSlack
}

// fitBudget gives up kept plans until all partitions together are within the budget. It begins with
// the plans that free most stores. With new plans only, the budget always suffices.
func (c *computation) fitBudget() {
	var kept []*draft
	for i := range c.drafts {
		if d := &c.drafts[i]; d.keep && d.old.Len() > len(d.stores) {
			kept = append(kept, d)
		}
	}
	slices.SortStableFunc(kept, func(a, b *draft) int {
		return cmp.Compare(b.old.Len()-len(b.stores), a.old.Len()-len(a.stores))
	})
	for _, d := range kept {
		if c.stores <= c.total {
			return
		}
		c.stores -= d.old.Len() - len(d.stores)
		d.keep = false
	}
}

func (c *computation) result() (*Result, error) {
	r := &Result{Stores: c.stores, Budget: c.total}
	for i := range c.drafts {
		d := &c.drafts[i]
		if d.keep {
			r.Kept++
			r.Plans = append(r.Plans, d.old)
			continue
		}
		if d.old == nil && len(d.stores) == 1 {
			continue
		}
		p, err := c.finish(d)
		if err != nil {
			return nil, fmt.Errorf("plan: internal error: %w", err)
		}
		r.Plans = append(r.Plans, p)
	}
	return r, nil
}

// finish makes a plan from the new stores of a draft. Stores that continue stores of the old plan
// get their ids.
func (c *computation) finish(d *draft) (*Plan, error) {
	root := c.f.roots[d.part]
	s := newRuleset(c.f, root, d.stores)
	ids := make([]uint32, len(d.stores))
	for i := range ids {
		ids[i] = uint32(i)
	}
	p, err := s.plan(ids)
	if err != nil || d.old == nil {
		return p, err
	}
	return s.plan(c.f.inheritIDs(root, d.old, p))
}
