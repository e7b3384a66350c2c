package rank

import "slices"

// roomy is the most entries that a leaf gets when two are merged.
const roomy = leafSize * 3 / 4

// split makes room for a score. It cuts the leaf where the score belongs, and not in the middle:
// many players reach the same score, and the next ones can then be appended.
func (t *Tree) split(place int, score uint32) {
	entries := t.gather(place, 1)
	if len(entries) <= roomy {
		t.fill(place, entries) // the holes were in the wrong places
		return
	}
	t.addLeaf(place+1, t.floors[place])
	cut := firstAtMost(entries, score-1)
	if t.floors[place] = score; cut < len(entries) {
		t.floors[place] = entries[cut].Score
	}
	t.fill(place, entries[:cut])
	t.fill(place+1, entries[cut:])
	t.mergeIfSmall(place + 1)
	t.mergeIfSmall(place - 1)
}

// mergeIfSmall merges a leaf with the next one, if both exist and have few entries.
func (t *Tree) mergeIfSmall(place int) {
	if place >= 0 && place+1 < len(t.ids) && t.counts[place]+t.counts[place+1] <= roomy {
		t.fill(place+1, t.gather(place, 2))
		t.fill(place, nil)
		t.removeLeaf(place)
	}
}

// gather returns the entries of n leaves. They are valid until the next call.
func (t *Tree) gather(place, n int) []Entry {
	t.moving = t.moving[:0]
	for i := range n {
		t.leaf(place+i).each(0, func(e Entry) bool {
			t.moving = append(t.moving, e)
			return true
		})
	}
	return t.moving
}

// fill replaces the entries of a leaf.
func (t *Tree) fill(place int, entries []Entry) {
	t.leaf(place).fill(entries, t.floors[place], func(player uint32, slot int) {
		t.setHome(player, place, slot)
	})
	t.resize(place, len(entries)-int(t.counts[place]))
}

// resize changes the count of a leaf.
func (t *Tree) resize(place, by int) {
	t.counts[place] += uint32(by)
	t.sums[place/groupSize] += uint32(by)
	t.length += by
}

// addLeaf puts an empty leaf into the root.
func (t *Tree) addLeaf(place int, floor uint32) {
	if len(t.free) == 0 {
		t.free = append(t.free, uint32(len(t.places)))
		t.places = append(t.places, 0)
	}
	last := len(t.free) - 1
	t.ids, t.free = slices.Insert(t.ids, place, t.free[last]), t.free[:last]
	t.counts = slices.Insert(t.counts, place, 0)
	t.floors = slices.Insert(t.floors, place, floor)
	t.renumber(place)
}

// removeLeaf takes an empty leaf out of the root. It is not the last one.
func (t *Tree) removeLeaf(place int) {
	t.free = append(t.free, t.ids[place])
	t.ids = slices.Delete(t.ids, place, place+1)
	t.counts = slices.Delete(t.counts, place, place+1)
	t.floors = slices.Delete(t.floors, place, place+1)
	t.renumber(place)
}

// renumber updates places and sums after the leaves from a place on have shifted. This is the price
// of having only two levels. It is paid once in a few hundred changes.
func (t *Tree) renumber(place int) {
	places := t.places
	for i, id := range t.ids[place:] {
		places[id] = uint32(place + i)
	}
	t.sums = t.sums[:place/groupSize]
	for counts := range slices.Chunk(t.counts[len(t.sums)*groupSize:], groupSize) {
		t.sums = append(t.sums, sum(counts))
	}
}
