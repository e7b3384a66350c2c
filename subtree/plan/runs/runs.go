// Package runs cuts a sequence of items into runs at the least total cost. A run with n topics of
// total weight w costs n*w: that is what reading each of its topics once takes if they share a
// store.
//
// The package finds the best cut for any number of runs, with integers only. It does not sort: the
// caller chooses the order of the items, and weight per topic is a good one. For single topics in
// that order, the best runs are the best of all groupings: if two groups overlap in that order,
// exchanging topics between them makes one cheaper.
package runs

import (
	"math"
	"slices"
)

// Item is one or more topics that stay together.
type Item struct {
	Topics uint64 // a topic that is read several times counts that often
	Weight uint64 // of all topics; total weight times total topics of all items must fit in 64 bits
}

// Solver finds the best cut into at most k runs, for k from 1 up to a number that Grow increases.
// It is not safe for concurrent use.
//
// The cost of a run satisfies the quadrangle inequality. So if items are added at the end, the last
// run of the best cut never starts earlier. Therefore divide and conquer solves each round in
// O(n log n) (Yao, "Efficient dynamic programming using quadrangle inequalities", 1980). For the
// same reason no run saves more than the run added before it.
type Solver struct {
	items   int
	topics  []uint64 // prefix sums
	weights []uint64
	best    []uint64  // best[j] is the least cost of the first j items in at most Len runs
	costs   []uint64  // costs[k] is the least cost of all items in at most k+1 runs
	next    []uint64  // the new best while Grow runs
	from    [][]int32 // from[k][j] is the start of the last of k+1 runs over the first j items
}

// New returns a solver that has all items in one run. There must be fewer than 1<<31 items. The
// solver takes 4 bytes of memory for each item and run.
func New(items []Item) *Solver {
	n := len(items)
	s := &Solver{
		items:   n,
		topics:  make([]uint64, n+1),
		weights: make([]uint64, n+1),
		best:    make([]uint64, n+1),
		next:    make([]uint64, n+1),
	}
	for i, it := range items {
		s.topics[i+1] = s.topics[i] + it.Topics
		s.weights[i+1] = s.weights[i] + it.Weight
	}
	for j := range s.best {
		s.best[j] = s.run(0, j)
	}
	s.from = [][]int32{make([]int32, n+1)}
	s.costs = []uint64{s.best[n]}
	return s
}

// run returns the cost of items [i, j) in one run.
func (s *Solver) run(i, j int) uint64 {
	return (s.topics[j] - s.topics[i]) * (s.weights[j] - s.weights[i])
}

// Len returns the greatest number of runs solved so far.
func (s *Solver) Len() int { return len(s.from) }

// Cost returns the least cost of a cut into at most k runs, 1 <= k <= Len.
func (s *Solver) Cost(k int) uint64 { return s.costs[k-1] }

// Grow solves the problem for one more run.
func (s *Solver) Grow() {
	s.from = append(s.from, make([]int32, s.items+1))
	s.solve(1, s.items, 0, s.items-1)
	s.best, s.next = s.next, s.best
	s.costs = append(s.costs, s.best[s.items])
}

// solve computes next[j] for j in [low, high]. The last runs of these cuts start in [left, right].
func (s *Solver) solve(low, high, left, right int) {
	if low > high {
		return
	}
	j := low + (high-low)/2
	best, from := uint64(math.MaxUint64), left
	for i := left; i <= min(right, j-1); i++ {
		if c := s.best[i] + s.run(i, j); c < best {
			best, from = c, i
		}
	}
	s.next[j], s.from[len(s.from)-1][j] = best, int32(from)
	s.solve(low, j-1, left, from)
	s.solve(j+1, high, from, right)
}

// Cut returns the best cut into at most k runs, 1 <= k <= Len: the index at which each run starts,
// beginning with 0, and then the number of items. No run is empty.
func (s *Solver) Cut(k int) []int {
	cut := []int{s.items}
	for j := s.items; j > 0; k-- {
		j = int(s.from[k-1][j])
		cut = append(cut, j)
	}
	slices.Reverse(cut)
	return cut
}
