package plan

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
)

// forest is a copy of the volumes in a topic table, in a form that is fast to walk. It has one tree
// for each partition, without the nodes above it. Nodes have the ids of the table.
type forest struct {
	names *topic.Table
	// weight and reads are the sums of all topics at or below each node, but never across the
	// border of a partition. The weight is in bytes, shifted right by shift and rounded up.
	// Invariant: each topic has at least one read, so a node without reads has no topics.
	// Invariant: reads*weight of any set of nodes in one partition is below 1<<costBits.
	weight []uint64
	reads  []uint32
	shift  uint

	weighed bool // a topic has more than one read

	// Invariant: the children of node v are childNodes[first[v]:first[v+1]]. They are sorted by
	// compareDensity if sorted[v], and by id otherwise.
	first      []uint32
	childNodes []child
	sorted     []bool

	roots []uint32 // of the partitions that have topics, in order of their numbers

	// hashes holds hashSegment of each node's last segment, or 0 if it was not needed yet. Names
	// are scattered in memory, so each is read only once.
	hashes []uint64
}

// child is a child node with its sums. Siblings are adjacent in memory, so that a pass over many of
// them reads memory in order.
type child struct {
	weight uint64
	reads  uint32
	node   uint32
}

const (
	costBits = 52
	readBits = 31 // of the reads of all topics together, before they are rounded up
)

// newForest copies the table in four passes over its nodes. If the table changes at the same time,
// each topic is copied as it is at some moment.
func newForest(t *topic.Table, readsOf readsFunc) *forest {
	return forestOf(t, t.Nodes(), readsOf, func(id topic.ID) (uint64, bool) {
		_, bytes, _ := t.Stats(id)
		return bytes, t.IsTopic(id)
	})
}

// bytesFunc returns the bytes of a node's own topic, and whether it has one.
type bytesFunc func(topic.ID) (bytes uint64, ok bool)

// readsFunc is Options.Reads.
type readsFunc func(topic.ID) uint32

// forestOf returns the forest of the first nodes of a table.
func forestOf(t *topic.Table, nodes int, readsOf readsFunc, bytesOf bytesFunc) *forest {
	f := &forest{
		names:  t,
		weight: make([]uint64, nodes),
		reads:  make([]uint32, nodes),
		first:  make([]uint32, nodes+1),
		sorted: make([]bool, nodes),
	}
	parents := f.load(bytesOf)
	if readsOf != nil {
		f.loadReads(readsOf)
	}
	f.scale()
	f.sum(parents)
	f.link(parents)
	for p := range topic.PartitionID(t.Partitions()) {
		if node := t.PartitionNode(p); int(node) < nodes && f.reads[node] > 0 {
			f.roots = append(f.roots, uint32(node))
		}
	}
	return f
}

// load reads the volume of each topic. It returns the parent of each node, or 0 for the root of a
// partition and the nodes above it.
func (f *forest) load(bytesOf bytesFunc) (parents []uint32) {
	parents = make([]uint32, len(f.weight))
	for id := range parents {
		node := topic.ID(id)
		if bytes, ok := bytesOf(node); ok {
			f.weight[id], f.reads[id] = bytes, 1
		}
		if f.names.Depth(node) > 2 {
			parents[id] = uint32(f.names.Parent(node))
		}
	}
	return parents
}

// topicsOf returns the number of topics in the partition of a root.
func (f *forest) topicsOf(root uint32) int {
	if !f.weighed {
		return int(f.reads[root])
	}
	n := 0
	f.eachTopic(root, func(uint32, uint64) { n++ })
	return n
}

// loadReads asks for the reads of each topic, and divides them until their sum is in range.
func (f *forest) loadReads(readsOf readsFunc) {
	var total uint64
	for id, n := range f.reads {
		if n > 0 {
			f.reads[id] = min(max(readsOf(topic.ID(id)), 1), MaxReads)
			f.weighed = f.weighed || f.reads[id] > 1
			total += uint64(f.reads[id])
		}
	}
	shift := uint(max(0, bits.Len64(total)-readBits))
	for id, n := range f.reads {
		f.reads[id] = uint32(shiftUp(uint64(n), shift))
	}
}

// shiftUp shifts x right and rounds up.
func shiftUp(x uint64, shift uint) uint64 { return x>>shift + min(1, x&(1<<shift-1)) }

// scale finds the least shift that keeps all products in range, and applies it. All partitions have
// the same shift, so their costs can be compared.
func (f *forest) scale() {
	var total uint64
	var reads uint64
	for id, w := range f.weight {
		sum, carry := bits.Add64(total, w, 0)
		total = sum | -carry // saturates
		reads += uint64(f.reads[id])
	}
	f.shift = uint(max(0, bits.Len64(total)+bits.Len64(reads)+1-costBits))
	for id, w := range f.weight {
		f.weight[id] = shiftUp(w, f.shift)
	}
}

// sum adds the volumes of children to those of their parents. A child always has a greater id than
// its parent. Nodes without topics lose their parent.
func (f *forest) sum(parents []uint32) {
	for id := len(parents) - 1; id > 0; id-- {
		if up := parents[id]; f.reads[id] == 0 {
			parents[id] = 0
		} else if up != 0 {
			f.weight[up] += f.weight[id]
			f.reads[up] += f.reads[id]
		}
	}
}

// link sorts the nodes by parent with a counting sort.
func (f *forest) link(parents []uint32) {
	for _, up := range parents {
		if up != 0 {
			f.first[up]++
		}
	}
	at := uint32(0)
	for v := range f.first {
		at += f.first[v]
		f.first[v] = at
	}
	f.childNodes = make([]child, at)
	for id := len(parents) - 1; id > 0; id-- {
		if up := parents[id]; up != 0 {
			f.first[up]--
			f.childNodes[f.first[up]] = child{f.weight[id], f.reads[id], uint32(id)}
		}
	}
}

// children returns the children of v, with the greatest weight per read first.
func (f *forest) children(v uint32) []child {
	list := f.childNodes[f.first[v]:f.first[v+1]]
	if !f.sorted[v] {
		slices.SortFunc(list, func(a, b child) int {
			return cmp.Or(compareDensity(a.weight, a.reads, b.weight, b.reads),
				cmp.Compare(a.node, b.node))
		})
		f.sorted[v] = true
	}
	return list
}

// compareDensity orders by weight per read, the greatest first.
func compareDensity(aw uint64, an uint32, bw uint64, bn uint32) int {
	return cmp.Compare(bw*uint64(an), aw*uint64(bn))
}

// cost returns what n reads of one store cost: n times its weight.
func cost(n uint32, weight uint64) uint64 { return uint64(n) * weight }

// name returns the path of a node.
func (f *forest) name(v uint32) string { return f.names.Name(topic.ID(v)) }

// hash returns hashSegment of the last segment of v. above is the length of its parent's path.
func (f *forest) hash(v uint32, above int) uint64 {
	if f.hashes == nil {
		f.hashes = make([]uint64, len(f.reads))
	}
	if f.hashes[v] == 0 {
		f.hashes[v] = hashSegment(f.name(v)[above:])
	}
	return f.hashes[v]
}

// below returns the part of v's path after the path of its ancestor: "/segment...".
func (f *forest) below(ancestor, v uint32) string { return f.name(v)[len(f.name(ancestor)):] }
