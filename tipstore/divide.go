package tipstore

import (
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// listSizes says how finely the index divides. Short lists are good for readers of little, who load
// all records of a shared list. Few lists are good for readers of much, and for the writer's cache.
type listSizes struct {
	// A list is long if it has 1/share of the ring's records. It is never long with less than least
	// entries, and always with most.
	share, least, most int
	// A division gets as large a share of slots as its group has of the ring's records, and at
	// least fewestSlots.
	slots, fewestSlots int
}

var defaultListSizes = listSizes{share: 512, least: 128, most: 8192, slots: 2048, fewestSlots: 8}

// samples is how many records of a long list are looked at to find a heavy child.
const samples = 32

// records returns the number of records in the ring, without those that are being appended.
func (r *ring) records() int {
	first, _ := r.tail.load()
	return int(max(r.nextSeq, first) - first)
}

// long returns the number of entries at which a list is divided.
func (x *index) long() int {
	return min(max(x.ring.records()/x.sizes.share, x.sizes.least), x.sizes.most)
}

// divideIfLong divides a group if its list is long. If most of its records are below one child,
// that child is divided at once too, and so on. So a deep tree costs no more steps than a flat one.
func (x *index) divideIfLong(g *group) {
	n := g.entries()
	if n < x.sizes.least || n < x.long() {
		return
	}
	var buf [samples]topic.ID
	sample := x.sample(g, buf[:0])
	slots := max(x.sizes.slots*n/max(x.ring.records(), n), x.sizes.fewestSlots)
	for began := g.last; ; {
		d := &division{depth: x.table.Depth(g.node), shift: g.shift, began: began}
		d.heavy = x.heavyChild(g.node, sample)
		if x.table.IsTopic(g.node) && x.table.TopicsBelow(g.node) == 1 {
			slots = 1 // there are no children so far
		}
		d.slots = make([]atomic.Pointer[group], sharedSlot+1<<bits.Len(uint(slots-1)))
		x.memory.Add(d.bytes())
		d.older.Store(g.parts.Load())
		g.parts.Store(d)
		g.shut = true
		if d.heavy == topic.Root {
			return
		}
		g = x.part(g, d, heavySlot)
	}
}

// sample appends the topics of at most samples records from all over the list.
func (x *index) sample(g *group, dst []topic.ID) []topic.ID {
	_, tail := x.ring.tail.load()
	step, skip := g.entries()/samples|1, 0 // odd, so that two topics that alternate are both seen
	for unit := range g.units(&x.pool) {
		pos := positionOf(unit)
		if skip--; skip > 0 || pos < tail || len(dst) == samples {
			continue
		}
		number := pos >> x.ring.shift
		rec := record.Record(x.ring.find(number).mem[pos-number<<x.ring.shift:])
		dst, skip = append(dst, topic.ID(rec.Topic())), step
	}
	return dst
}

// heavyChild returns the child of node that has more than half of the topics at or below it, or
// Root if there is none.
func (x *index) heavyChild(node topic.ID, topics []topic.ID) topic.ID {
	children := make([]topic.ID, 0, samples)
	for _, id := range topics {
		for id != topic.Root && x.table.Parent(id) != node {
			id = x.table.Parent(id)
		}
		children = append(children, id)
	}
	slices.Sort(children)
	for i, child := range children[len(children)/2:] {
		if child == children[i] {
			return child
		}
	}
	return topic.Root
}
