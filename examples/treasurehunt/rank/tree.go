// Package rank keeps the exact rank of millions of players. A higher score ranks first. Among equal
// scores, the player who reached it first does.
//
// The order is a counted B-tree of two levels. Its nodes refer to each other by number, so the
// garbage collector has nothing to follow.
//
//	root     counts  | 3          | 2          | 2          |    add up to a rank
//	         floors  | 70         | 12         | 0          |    lead to the leaf for a score
//	         ids     | 2          | 0          | 1          |
//	leaves           | 90 70 _ 70 | 55 _ 40 _  | 12 5 _ _   |    scores and holes
//
// The tree stores no seqs. Changes come in the order of the stream, so a player who reaches a score
// always goes behind all who have it.
package rank

import (
	"iter"
	"math"
	"runtime"
	"slices"
)

// groupSize is the number of leaves whose counts have a common sum.
const groupSize = 128

// Entry is a player with a score.
type Entry struct{ Player, Score uint32 }

// Tree ranks players, which are numbered from 0 without large gaps. The zero value is empty. Add
// must not be called at the same time as another method.
type Tree struct {
	// The root has an element for each leaf, in rank order. An index into it is called a place.
	ids    []uint32
	counts []uint32
	floors []uint32 // Invariant: no score in the leaf is lower, none after it higher; the last is 0
	sums   []uint32 // Invariant: sums[g] is the sum of the counts with place/groupSize == g

	leaves Paged[leaf] // by id
	places []uint32    // by id. Invariant: places[ids[p]] == p
	free   []uint32    // ids that are not in the root

	// homes has (id+1)*leafSize + slot for each player, or 0 without a score. Invariant: the player
	// is in this leaf, at this slot or a later one.
	homes  Paged[uint32]
	length int
	moving []Entry // buffer of split and merge
}

// Len returns the number of players with a score.
func (t *Tree) Len() int { return t.length }

// Add adds points to a player's score, which stops at the highest uint32.
func (t *Tree) Add(player, points uint32) {
	var old uint32
	l, place, slot := t.find(player)
	if l != nil {
		old = l.scores[slot]
	}
	score := old + min(points, math.MaxUint32-old)
	if score == old {
		return
	}
	if l != nil {
		l.remove(slot)
		t.resize(place, -1)
		t.mergeIfSmall(place)
		t.mergeIfSmall(place - 1)
	}
	t.insert(Entry{player, score})
}

// Preload brings into the processor's cache what Add and Rank will read first for up to a few
// thousand players. It changes nothing. Here the cache misses overlap, so they take less time.
func (t *Tree) Preload(players []uint32) {
	var sum uint32
	for _, player := range players {
		sum += t.home(player)
	}
	for _, player := range players {
		if home := t.home(player); home != 0 {
			l, slot := t.leaves.At(home/leafSize-1), home%leafSize
			sum += l.players[slot] + l.scores[slot] + uint32(l.used[slot/64])
		}
	}
	runtime.KeepAlive(sum)
}

// Rank returns the rank of a player, from 1. It returns 0 if the player has no score.
func (t *Tree) Rank(player uint32) int {
	l, place, slot := t.find(player)
	if l == nil {
		return 0
	}
	group := place / groupSize
	return int(sum(t.sums[:group])+sum(t.counts[group*groupSize:place])) + l.before(slot) + 1
}

// From returns the players in order, beginning with a rank of at least 1.
func (t *Tree) From(rank int) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		if rank > t.length {
			return
		}
		group, skip := locate(t.sums, rank-1)
		place, skip := locate(t.counts[group*groupSize:], skip)
		for place += group * groupSize; place < len(t.ids) && t.leaf(place).each(skip, yield); {
			place, skip = place+1, 0
		}
	}
}

func (t *Tree) leaf(place int) *leaf { return t.leaves.At(t.ids[place]) }

// find returns the leaf of a player, or nil.
func (t *Tree) find(player uint32) (l *leaf, place, slot int) {
	home := t.home(player)
	if home == 0 {
		return nil, 0, 0
	}
	id, slot := home/leafSize-1, int(home%leafSize)
	l = t.leaves.At(id)
	return l, int(t.places[id]), slot + slices.Index(l.players[slot:], player)
}

func (t *Tree) home(player uint32) uint32 {
	if player >= t.homes.Len() {
		return 0
	}
	return *t.homes.At(player)
}

func (t *Tree) setHome(player uint32, place, slot int) {
	*t.homes.At(player) = (t.ids[place]+1)*leafSize + uint32(slot)
}

// insert puts an entry behind all with the same or a higher score.
func (t *Tree) insert(e Entry) {
	if len(t.ids) == 0 {
		t.addLeaf(0, 0)
	}
	for {
		place := firstBelow(t.floors, e.Score)
		if slot, ok := t.leaf(place).insert(e); ok {
			t.setHome(e.Player, place, slot)
			t.resize(place, +1)
			return
		}
		t.split(place, e.Score)
	}
}

func sum(counts []uint32) (total uint32) {
	for _, n := range counts {
		total += n
	}
	return total
}

// locate returns which of the counts includes the item with an index, and its index in there.
func locate(counts []uint32, index int) (which, rest int) {
	for ; index >= int(counts[which]); which++ {
		index -= int(counts[which])
	}
	return which, index
}
