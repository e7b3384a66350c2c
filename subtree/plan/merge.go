package plan

import (
	"slices"

	"github.com/cantus-bus/cantus/subtree/plan/runs"
)

// mergePieces merges the pieces of one partition into at most k stores. It sorts them by weight per
// read and cuts them into the best runs. Pieces of several topics cannot be cut, so the result is
// only close to the best of all groupings. mergePieces returns the pieces of each store and
// reorders its argument.
func mergePieces(pieces []piece, k int) [][]piece {
	slices.SortStableFunc(pieces, func(a, b piece) int {
		return compareDensity(a.weight, max(1, a.reads), b.weight, max(1, b.reads))
	})
	if len(pieces) <= k {
		stores := make([][]piece, len(pieces))
		for i := range pieces {
			stores[i] = pieces[i : i+1]
		}
		return stores
	}
	items := make([]runs.Item, len(pieces))
	for i, p := range pieces {
		items[i] = runs.Item{Topics: uint64(p.reads), Weight: p.weight}
	}
	solver := runs.New(items)
	for solver.Len() < k {
		solver.Grow()
	}
	cut := solver.Cut(k)
	stores := make([][]piece, len(cut)-1)
	for i := range stores {
		stores[i] = pieces[cut[i]:cut[i+1]]
	}
	return stores
}

// sum returns the reads and the weight of all pieces.
func sum(pieces []piece) (n uint32, weight uint64) {
	for _, p := range pieces {
		n, weight = n+p.reads, weight+p.weight
	}
	return n, weight
}
