package demand

import (
	"math"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// All counted reads together weigh at most trust times as much as one read of every topic. So a
	// plan still cares for the topics that nobody has read yet.
	trust = 4
	// One counted read weighs at most maxWeight, so that a few reads do not change a plan.
	maxWeight = 64
)

// Weights returns plan.Options.Reads for the sum of the counts of some nodes, or nil if nothing was
// read. Each topic weighs 1, and more for the filters that match it. The topics of a subtree share
// its reads, because a reader reads a store only once for all of them. Weights ignores filters that
// t does not know.
func Weights(t *topic.Table, counts ...Counts) func(topic.ID) uint32 {
	reads, total := sum(t, counts)
	if total == 0 {
		return nil
	}
	unit := min(maxWeight, trust*float64(t.Topics())/total)
	return func(id topic.ID) uint32 {
		n := reads[keyOf(id, false)]
		for ; t.Depth(id) > 2; id = t.Parent(id) {
			n += reads[keyOf(id, true)] / float64(max(1, t.TopicsBelow(id)))
		}
		return uint32(min(1+unit*n, math.MaxUint32))
	}
}

// sum returns the reads of each filter that t knows, and of all of them.
func sum(t *topic.Table, counts []Counts) (reads map[Key]float64, total float64) {
	reads = map[Key]float64{}
	for _, c := range counts {
		for k, n := range c {
			if int(k.node()) < t.Nodes() {
				reads[k] += float64(n)
				total += float64(n)
			}
		}
	}
	return reads, total
}
