package compare

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"math/bits"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan/runs"
)

// ErrTooLarge means that the search for an optimum needs more than Options.OptimumBytes.
var ErrTooLarge = errors.New("the search for the optimum needs too much memory")

// optimum finds the least read cost of any plan. A plan may name single topics, so any grouping of
// a partition's topics is a plan. The best grouping is the best cut of the topics, sorted by
// volume, into runs, which runs.Solver finds. It does not consider the topic tree.
//
// With a shared budget, each store goes to the partition that saves most by it. That is optimal
// too, because the savings of a partition never grow.
type optimum struct {
	budget     int  // stores that each partition adds to the budget
	maxStores  int  // most stores of one partition
	shared     bool // the budget is shared by all partitions
	maxBytes   int  // of all solvers; 0 means no limit
	usedBytes  int
	partitions []*partition
	previous   *grouping // the next grouping keeps the names of its stores
}

// partition is a partition and the number of its stores.
type partition struct {
	topics []topic.ID // sorted by volume, the largest first
	solver *runs.Solver
	stores int // Invariant: 1 <= stores <= solver.Len()
}

// solve solves a partition for up to n stores.
func (o *optimum) solve(ctx context.Context, p *partition, n int) error {
	const cellBytes = 4 // see runs.New
	if missing := n - p.solver.Len(); missing > 0 {
		o.usedBytes += missing * len(p.topics) * cellBytes
	}
	if o.maxBytes > 0 && o.usedBytes > o.maxBytes {
		return ErrTooLarge
	}
	for p.solver.Len() < n && ctx.Err() == nil {
		p.solver.Grow()
	}
	return ctx.Err()
}

func (o *optimum) plan(ctx context.Context, t *topic.Table) error {
	o.load(t)
	if o.shared {
		return o.share(ctx)
	}
	for _, p := range o.partitions {
		p.stores = max(1, min(o.budget, len(p.topics)))
		if err := o.solve(ctx, p, p.stores); err != nil {
			return err
		}
	}
	return nil
}

func (o *optimum) group(t *topic.Table) *grouping {
	store := make([]uint64, t.Nodes())
	n := uint64(0)
	for _, p := range o.partitions {
		cut := p.solver.Cut(p.stores)
		for i, start := range cut[:len(cut)-1] {
			for _, id := range p.topics[start:cut[i+1]] {
				store[id] = n
			}
			n++
		}
	}
	g := newGrouping(t, func(id topic.ID) uint64 { return store[id] })
	if o.previous != nil {
		g.keepNames(t, o.previous)
	}
	o.previous = g
	return g
}

// load sorts the topics of each partition and gives it one store.
func (o *optimum) load(t *topic.Table) {
	partitions := make([]*partition, t.Partitions())
	for i := range partitions {
		partitions[i] = &partition{}
	}
	bytes, total := make([]uint64, t.Nodes()), uint64(0)
	for i := range bytes {
		if id := topic.ID(i); t.IsTopic(id) {
			p := partitions[t.Partition(id)]
			p.topics = append(p.topics, id)
			_, bytes[i], _ = t.Stats(id)
			total += bytes[i]
		}
	}
	shift := max(0, bits.Len64(total)+bits.Len(uint(t.Topics()))-64) // so that costs fit
	for _, p := range partitions {
		slices.SortFunc(p.topics, func(a, b topic.ID) int {
			return cmp.Or(cmp.Compare(bytes[b], bytes[a]), cmp.Compare(a, b))
		})
		items := make([]runs.Item, len(p.topics))
		for i, id := range p.topics {
			items[i] = runs.Item{Topics: 1, Weight: bytes[id] >> shift}
		}
		p.solver, p.stores = runs.New(items), 1
	}
	o.partitions, o.usedBytes = partitions, 0
}

// share distributes the budget over the partitions.
func (o *optimum) share(ctx context.Context) error {
	left, queue := 0, &bySaving{}
	for _, p := range o.partitions {
		left += min(o.budget, len(p.topics)) - 1
		if err := o.offer(ctx, queue, p); err != nil {
			return err
		}
	}
	for ; left > 0 && queue.Len() > 0; left-- {
		p := heap.Pop(queue).(candidate).partition
		p.stores++
		if err := o.offer(ctx, queue, p); err != nil {
			return err
		}
	}
	return nil
}

// offer adds a partition to the queue if it may have another store and would save something by it.
func (o *optimum) offer(ctx context.Context, queue *bySaving, p *partition) error {
	if p.stores >= min(o.maxStores, len(p.topics)) {
		return nil
	}
	if err := o.solve(ctx, p, p.stores+1); err != nil {
		return err
	}
	if saving := p.solver.Cost(p.stores) - p.solver.Cost(p.stores+1); saving > 0 {
		heap.Push(queue, candidate{p, saving})
	}
	return nil
}

// candidate is a partition with what it would save by another store.
type candidate struct {
	partition *partition
	saving    uint64
}

// bySaving is a heap with the greatest saving first. If savings are equal, the partition with the
// lower first topic comes first.
type bySaving []candidate

func (q bySaving) Len() int { return len(q) }
func (q bySaving) Less(i, j int) bool {
	if q[i].saving != q[j].saving {
		return q[i].saving > q[j].saving
	}
	return q[i].partition.topics[0] < q[j].partition.topics[0]
}
func (q bySaving) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *bySaving) Push(x any)   { *q = append(*q, x.(candidate)) }
func (q *bySaving) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
