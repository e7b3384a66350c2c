package tipstore

import (
	"math"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// moveFence makes all appended records visible, and then wakes the watches that match them. So if a
// reader armed its watch and then read without seeing the new fence, the watch is still armed here.
// Only the writer calls moveFence.
func (s *Store) moveFence() {
	x, last := &s.watches, s.ring.nextSeq-1
	before, start := s.fence.load()
	s.fence.store(last, s.ring.head)
	switch first, tail := s.ring.tail.load(); {
	case x.count.Load() == 0:
	case first > before+1: // some messages are not in the ring, and any of them may match
		slots := *x.slots.Load()
		for i := range slots {
			x.wakeChain(&slots[i], before+1)
		}
	default:
		x.wakeFrom(&s.ring, max(start, tail))
	}
	x.notified.Store(last)
}

// wakeFrom wakes the watches that match the records from a position up to the head.
func (x *watches) wakeFrom(r *ring, pos uint64) {
	x.visits.begin(x.table.Nodes())
	for pos < r.head {
		number := pos >> r.shift
		chunk := r.find(number)
		run := chunk.mem[pos-number<<r.shift : chunk.end.Load()]
		for ; len(run) > 0; run = run[record.Scan(run):] {
			x.wakeTopic(topic.ID(record.Record(run).Topic()), record.Record(run).Seq())
		}
		pos = (number + 1) << r.shift
	}
}

// wakeTopic wakes the watches of a topic with a new record: those of the topic itself and those of
// the subtrees that contain it. It visits each node only once per publish.
func (x *watches) wakeTopic(id topic.ID, seq uint64) {
	for exact, subtree := x.visits.visitTopic(id); exact || subtree; {
		if depth := x.table.Depth(id); x.atDepth[depth].Load() > 0 {
			node := &x.visits.nodes[id]
			if node.hash == 0 {
				node.hash = x.hash(x.table.Name(id))
			}
			key := keyOf(node.hash, depth)
			if exact {
				x.wakeKey(key, seq)
			}
			if subtree {
				x.wakeKey(key|keySubtree, seq)
			}
		}
		id = x.table.Parent(id) // the root is its own parent, and has been visited then
		exact, subtree = false, x.visits.visitParent(id)
	}
}

func (x *watches) wakeKey(key watchKey, seq uint64) {
	if slot, ok := x.slots.Load().find(key); ok {
		x.wakeChain(slot, seq)
	}
}

// wakeChain wakes the armed watches of a slot for the record with seq.
func (x *watches) wakeChain(slot *watchSlot, seq uint64) {
	for e := slot.first.Load(); e != nil; e = e.next.Load() {
		if w := e.watch; w.state.Load() == armed && w.state.CompareAndSwap(armed, seq) {
			w.wake()
			x.wakes.Add(1)
		}
	}
}

// visits remembers which nodes the current publish has visited, so that the watches of a node are
// walked only once, however many records are below it. The stamp of a node is 2*epoch if the
// publish visited it as an inner node, and 2*epoch+1 if it visited it as a topic.
//
// Invariant: no stamp is above 2*epoch+1. If a node has a stamp of the current epoch, so have all
// nodes above it.
type visits struct {
	epoch uint32
	nodes []visit
}

type visit struct {
	stamp uint32
	hash  uint32 // of the node's path, which would be another cache miss; 0 until it is needed
}

// begin starts a publish in a tree with the given number of nodes.
func (v *visits) begin(nodes int) {
	if n := nodes - len(v.nodes); n > 0 {
		v.nodes = append(v.nodes, make([]visit, n)...)
	}
	if v.epoch == math.MaxUint32/2 {
		clear(v.nodes)
		v.epoch = 0
	}
	v.epoch++
}

// visitTopic stamps the topic of a record. It reports whether the watches of the topic itself, and
// whether those of the subtrees that contain it, have yet to be walked.
func (v *visits) visitTopic(id topic.ID) (exact, subtree bool) {
	old := v.nodes[id].stamp
	v.nodes[id].stamp = 2*v.epoch + 1
	return old != 2*v.epoch+1, old < 2*v.epoch
}

// visitParent stamps a node above a topic and reports whether this is its first visit.
func (v *visits) visitParent(id topic.ID) bool {
	if v.nodes[id].stamp >= 2*v.epoch {
		return false
	}
	v.nodes[id].stamp = 2 * v.epoch
	return true
}
