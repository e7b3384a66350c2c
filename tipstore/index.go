package tipstore

import (
	"iter"
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/cantus-bus/cantus/internal/topic"
)

// group is some topics that share a posting list: those below some children of one node. At first
// all topics are in one group. When its list gets long, the group is divided, and later records go
// to the smaller groups of the division. The records that are in a list stay there.
type group struct {
	// shut means that new records must not go to the list: the group is divided, or part of a
	// division that has ended, or removed. Only the writer uses it.
	shut bool
	// single means that the group holds only the topic of node. It is never divided.
	single bool
	// shift is the number of low bits in which the ranks of the group's children are equal.
	shift uint8
	node  topic.ID

	list

	// top is the lowest node that has all topics of the list at or below it, or noTop. It only
	// moves up, and does so before the fence passes the record that moved it.
	top atomic.Uint32

	slot  uint32                   // the group is in.slots[slot]
	in    *division                // nil for the root
	parts atomic.Pointer[division] // the newest division of this group; nil if there is none
}

const noTop = ^uint32(0)

// division assigns the topics of a group to smaller groups. The assignment never changes.
//
// Invariant: of the divisions of a group, only the newest can be open. All divisions below an ended
// one have ended.
type division struct {
	depth int      // of the group's node
	shift uint8    // of the group
	heavy topic.ID // child that had most of the records; Root if there was none

	// slots are the groups, created when their first record comes. After ownSlot and heavySlot
	// comes a power of two of slots that the other children share.
	slots []atomic.Pointer[group]
	used  atomic.Uint32            // slots from here on are nil
	older atomic.Pointer[division] // an ended division whose records are still in the ring

	// Only the writer uses these three.
	began  uint64 // unit of the last record before the division
	groups int    // slots that are not nil
	ended  bool   // it gets no more records
}

const (
	ownSlot    = iota // the topic of the node itself
	heavySlot         // the heavy child and everything below it
	sharedSlot        // the first slot of the other children
)

// path holds the nodes from the root down to some node. The index of a node is its depth.
type path []topic.ID

type pathBuffer [topic.MaxSegments + 1]topic.ID

func (b *pathBuffer) pathTo(t *topic.Table, id topic.ID) path {
	p := b[:t.Depth(id)+1]
	for i := len(p) - 1; i > 0; i-- {
		p[i], id = id, t.Parent(id)
	}
	return p
}

// has reports whether a node is on the path.
func (p path) has(t *topic.Table, id topic.ID) bool {
	depth := t.Depth(id)
	return depth < len(p) && p[depth] == id
}

// slotOf returns the slot for the last node of p, which must be at or below the group's node.
// Siblings have consecutive ranks, so they share no slot if there are enough.
func (d *division) slotOf(t *topic.Table, p path) uint32 {
	if len(p) == d.depth+1 {
		return ownSlot
	}
	child := p[d.depth+1]
	if child == d.heavy {
		return heavySlot
	}
	return sharedSlot + t.Rank(child)>>d.shift&uint32(len(d.slots)-sharedSlot-1)
}

// all returns the groups of the division.
func (d *division) all() iter.Seq[*group] {
	return func(yield func(*group) bool) {
		for i := range d.slots[:d.used.Load()] {
			if g := d.slots[i].Load(); g != nil && !yield(g) {
				return
			}
		}
	}
}

// open returns the division that gets the group's records, or nil. Only the writer calls it.
func (g *group) open() *division {
	if d := g.parts.Load(); d != nil && !d.ended {
		return d
	}
	return nil
}

const routesPerPage = 1024

// index is the tree of groups. Readers walk it from the root without locks.
//
// Invariant: each record in the ring is in exactly one list. Its group is reached from the root by
// slotOf of the record's topic, through open or ended divisions.
type index struct {
	table *topic.Table
	ring  *ring
	pool  pool
	root  group
	sizes listSizes

	lists  atomic.Int64 // len(groups)
	memory atomic.Int64 // bytes of groups, divisions and routes

	// Only the writer uses the fields below.

	// routes has the group that the last record of each topic went to.
	routes []*[routesPerPage]*group
	groups []*group // all that are in the tree
	sweeper

	batch  [addBatch]posting // stamped records that are in no list yet
	queued int               // used part of batch. Invariant: 0 between appends
}

// addBatch is how many records are added together, so that their cache misses overlap.
const addBatch = 128

// posting is a record on its way into a list.
type posting struct {
	id   topic.ID
	unit uint64
}

const (
	pointerBytes = int64(unsafe.Sizeof(uintptr(0)))
	groupBytes   = int64(unsafe.Sizeof(group{})) + pointerBytes
)

func (d *division) bytes() int64 {
	return int64(unsafe.Sizeof(*d)) + pointerBytes*int64(len(d.slots))
}

func (x *index) open(t *topic.Table, r *ring, sizes listSizes) {
	x.table, x.ring, x.sizes = t, r, sizes
	x.pool.open(r.mem.heap)
	x.register(&x.root)
}

func (x *index) register(g *group) {
	g.top.Store(noTop)
	x.groups = append(x.groups, g)
	x.lists.Add(1)
	x.memory.Add(groupBytes)
}

// queue adds a record that is stamped in the ring, at the latest with the next flush.
func (x *index) queue(id topic.ID, unit uint64) {
	x.batch[x.queued] = posting{id, unit}
	if x.queued++; x.queued == addBatch {
		x.flush()
	}
}

// flush adds the queued records to their lists. A record needs its route, its group and the end of
// its list, and each may be a cache miss. So these are loaded in short loops first.
func (x *index) flush() {
	batch := x.batch[:x.queued]
	x.queued = 0
	var groups [addBatch]*group
	for i, p := range batch {
		groups[i] = *x.routeOf(p.id)
	}
	for _, g := range groups[:len(batch)] {
		if g != nil && g.count < g.room {
			x.pool.ptr(ref(g.tail)).loadEntry(uint32(g.count))
		}
	}
	for _, p := range batch {
		route := x.routeOf(p.id)
		if *route == nil || (*route).shut {
			*route = x.route(p.id)
		}
		if g := *route; g.add(&x.pool, p.unit, tagOf(p.id)) && !g.single {
			x.divideIfLong(g)
		}
	}
}

// routeOf returns the place of a topic in routes.
func (x *index) routeOf(id topic.ID) **group {
	for int(id/routesPerPage) >= len(x.routes) {
		x.routes = append(x.routes, new([routesPerPage]*group))
		x.memory.Add(routesPerPage * pointerBytes)
	}
	return &x.routes[id/routesPerPage][id%routesPerPage]
}

// route returns the group for the next record of a topic.
func (x *index) route(id topic.ID) *group {
	var buf pathBuffer
	p := buf.pathTo(x.table, id)
	g := &x.root
	for d := g.open(); d != nil; d = g.open() {
		g = x.part(g, d, d.slotOf(x.table, p))
	}
	old, top := g.top.Load(), id
	if old != noTop {
		for top = topic.ID(old); !p.has(x.table, top); {
			top = x.table.Parent(top)
		}
	}
	if uint32(top) != old {
		g.top.Store(uint32(top))
	}
	return g
}

// part returns the group in a slot of d, a division of whole. It creates the group if necessary.
func (x *index) part(whole *group, d *division, slot uint32) *group {
	g := d.slots[slot].Load()
	if g != nil {
		return g
	}
	g = &group{node: whole.node, in: d, slot: slot}
	switch slot {
	case ownSlot:
		g.single = true
	case heavySlot:
		g.node = d.heavy
	default:
		g.shift = d.shift + uint8(bits.TrailingZeros(uint(len(d.slots)-sharedSlot)))
	}
	x.register(g)
	d.groups++
	d.slots[slot].Store(g)
	d.used.Store(max(d.used.Load(), slot+1))
	return g
}
