package rank

import (
	"math/bits"
	"sort"
)

const (
	leafSize = 1024
	nobody   = ^uint32(0) // the player in a hole
)

// leaf has entries in rank order, with holes between them. Removing an entry leaves a hole, because
// closing it would read and write most of the leaf, which is seldom in the processor's cache.
type leaf struct {
	used    [leafSize / 64]uint64 // a bit for each slot that is no hole
	players [leafSize]uint32
	scores  [leafSize]uint32 // Invariant: descending, even in holes
}

// fill replaces the entries, and tells placed their slots. It puts the holes where new entries will
// come: behind each score above floor, in proportion to the players who have it.
func (l *leaf) fill(entries []Entry, floor uint32, placed func(player uint32, slot int)) {
	*l = leaf{}
	holes, above, slot := leafSize-len(entries), firstAtMost(entries, floor), 0
	for i, e := range entries {
		if i == 0 || e.Score != entries[i-1].Score {
			for end := i + holes*(i+1)/(above+1); slot < end; slot++ {
				l.players[slot], l.scores[slot] = nobody, e.Score
			}
		}
		l.set(slot, e)
		placed(e.Player, slot)
		slot++
	}
}

func (l *leaf) set(slot int, e Entry) {
	l.used[slot/64] |= 1 << (slot % 64)
	l.players[slot], l.scores[slot] = e.Player, e.Score
}

func (l *leaf) remove(slot int) {
	l.used[slot/64] &^= 1 << (slot % 64)
	l.players[slot] = nobody
}

// insert puts an entry behind all with the same or a higher score. The entries from there to the
// next hole move one slot on. ok is false if there is no such hole.
func (l *leaf) insert(e Entry) (slot int, ok bool) {
	slot = firstBelow(l.scores[:], e.Score)
	hole := l.nextHole(slot)
	if hole == leafSize {
		return 0, false
	}
	copy(l.players[slot+1:], l.players[slot:hole])
	copy(l.scores[slot+1:], l.scores[slot:hole])
	l.used[hole/64] |= 1 << (hole % 64)
	l.set(slot, e)
	return slot, true
}

// nextHole returns the first hole from a slot on, or leafSize if there is none.
func (l *leaf) nextHole(slot int) int {
	for ; slot < leafSize; slot += 64 - slot%64 {
		if word := ^l.used[slot/64] >> (slot % 64); word != 0 {
			return slot + bits.TrailingZeros64(word)
		}
	}
	return leafSize
}

// before returns the number of entries before a slot.
func (l *leaf) before(slot int) int {
	n := bits.OnesCount64(l.used[slot/64] & (1<<(slot%64) - 1))
	for _, word := range l.used[:slot/64] {
		n += bits.OnesCount64(word)
	}
	return n
}

// each calls yield for the entries, except for the first few. It returns false if yield does.
func (l *leaf) each(skip int, yield func(Entry) bool) bool {
	for i, word := range l.used {
		if n := bits.OnesCount64(word); skip >= n {
			skip -= n
			continue
		}
		for ; word != 0; word, skip = word&(word-1), skip-1 {
			slot := 64*i + bits.TrailingZeros64(word)
			if skip <= 0 && !yield(Entry{l.players[slot], l.scores[slot]}) {
				return false
			}
		}
	}
	return true
}

// firstBelow returns the index of the first of the descending scores that is below score.
func firstBelow(scores []uint32, score uint32) int {
	return sort.Search(len(scores), func(i int) bool { return scores[i] < score })
}

// firstAtMost returns the index of the first entry that has at most a score.
func firstAtMost(entries []Entry, score uint32) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].Score <= score })
}
