package topic

import (
	"hash"
	"hash/maphash"
	"iter"
	"sync"
	"sync/atomic"
	"unsafe"
)

// ID is the number of a node of the topic tree. Nodes are numbered in order of creation, so a
// parent's id is less than its children's, and ids are the same on every replica. Every prefix of a
// topic is a node. A node is a topic if messages were published to it.
type ID uint32

// Root is the node of the empty path. It is never a topic.
const Root ID = 0

// PartitionID is the number of a partition. Partitions are numbered from 0 in order of creation,
// without gaps.
type PartitionID uint32

// NoPartition is the partition of the root, and of a one-segment node that is not a topic.
const NoPartition = ^PartitionID(0)

const (
	// DefaultMaxTopics is the topic limit if NewTable is given none.
	DefaultMaxTopics = 4_000_000
	// LimitMaxTopics is the highest topic limit.
	LimitMaxTopics = 16_000_000
	// A table with a limit of n topics holds at most n*nodesPerTopic+spareNodes nodes. Otherwise
	// deep topics that share no prefixes could use MaxSegments times the expected memory.
	nodesPerTopic = 8
	spareNodes    = 1024
)

// row is one node. It is 64 bytes, so counting a message and finding its partition touch one cache
// line. Fields that are not atomic are written before the node can be found, and never change.
type row struct {
	messages atomic.Uint64
	bytes    atomic.Uint64
	lastSeq  atomic.Uint64

	// name is an offset in the arena. A node that was created as a prefix points at the name of its
	// first descendant.
	name    uint32
	nameLen uint16
	depth   uint8

	parent ID
	next   ID            // next older sibling; Root if there is none
	first  atomic.Uint32 // newest child; Root if there is none

	children atomic.Uint32
	topics   atomic.Uint32 // topics at or below this node
	// partition changes at most once: from NoPartition to a number, when a one-segment node becomes
	// a topic.
	partition atomic.Uint32
	topic     atomic.Uint32 // 1 if the node is a topic; never goes back to 0
	rank      uint32        // number of older siblings
}

// Compile-time check: a row is exactly one cache line. Chunks of rows begin on a page.
var _ [64]byte = [unsafe.Sizeof(row{})]byte{}

// Table is the topic table and tree. One goroutine writes (Intern, Add); any number of goroutines
// read without locks. DESIGN.md describes the layout and the order in which a new topic becomes
// visible.
type Table struct {
	maxTopics atomic.Int64 // Invariant: at most LimitMaxTopics, for which all directories have room

	rows       chunked[row]
	partitions chunked[ID] // node of each partition, written before partCount covers it
	// topicBits repeats row.topic with one bit for each node. The topic of every message is
	// checked, and the bits fit into the processor's cache when the rows do not.
	topicBits chunked[atomic.Uint64]
	names     arena
	index     index

	// The counts are advanced last: every method can find whatever they cover.
	nodeCount  atomic.Uint32
	partCount  atomic.Uint32
	topicCount atomic.Uint32
	memory     atomic.Int64 // bytes of all chunks, shards and directories

	matches MatchCache

	digest struct {
		mu    sync.Mutex
		names hash.Hash // covers the names of nodes [1, upTo)
		upTo  uint32
	}
}

// NewTable returns an empty table that holds at most maxTopics topics (see SetMaxTopics). If
// maxTopics is 0 or less, the limit is DefaultMaxTopics.
func NewTable(maxTopics int) *Table {
	if maxTopics <= 0 {
		maxTopics = DefaultMaxTopics
	}
	most := maxNodes(LimitMaxTopics)
	t := &Table{
		rows:       newChunked[row](most),
		partitions: newChunked[ID](most),
		topicBits:  newChunked[atomic.Uint64](most/64 + 1),
		names:      newArena(LimitMaxTopics),
		index:      index{seed: maphash.MakeSeed()},
	}
	t.SetMaxTopics(maxTopics)
	t.matches.open()
	t.memory.Add(int64(unsafe.Sizeof(*t)) + t.rows.dirBytes() + t.partitions.dirBytes() +
		t.topicBits.dirBytes() + t.names.dirBytes())
	t.memory.Add(t.reserve(1))
	t.rows.at(0).partition.Store(uint32(NoPartition))
	t.nodeCount.Store(1)
	return t
}

// reserve makes nodes [0, n) addressable and returns the number of bytes allocated.
func (t *Table) reserve(n int) int64 { return t.rows.reserve(n) + t.topicBits.reserve(n/64+1) }

// maxNodes returns the largest number of nodes of a table with the given topic limit.
func maxNodes(topics int) int { return topics*nodesPerTopic + spareNodes }

// SetMaxTopics changes the topic limit to n, but at most to LimitMaxTopics. n must be at least 1.
// If the table already holds more topics, it keeps them and refuses new ones. The limit decides
// whether Intern fails, so every replica must change it at the same log position. Only the writer
// may call SetMaxTopics.
func (t *Table) SetMaxTopics(n int) { t.maxTopics.Store(int64(min(n, LimitMaxTopics))) }

// MaxTopics returns the topic limit.
func (t *Table) MaxTopics() int { return int(t.maxTopics.Load()) }

// Nodes returns the number of nodes, root included. All ids below it are complete and can be looked
// up.
func (t *Table) Nodes() int { return int(t.nodeCount.Load()) }

// Topics returns the number of nodes that are topics.
func (t *Table) Topics() int { return int(t.topicCount.Load()) }

// Partitions returns the number of partitions. All partitions below it are complete, and their
// nodes can be looked up.
func (t *Table) Partitions() int { return int(t.partCount.Load()) }

// MemoryBytes returns the memory that the table uses for rows, names, index and directories.
func (t *Table) MemoryBytes() int64 { return t.memory.Load() }

// Lookup returns the node with the given path, whether it is a topic or not. The empty path is the
// root.
func (t *Table) Lookup(path string) (ID, bool) {
	if path == "" {
		return Root, true
	}
	return t.find(path, t.index.hash(path))
}

// find looks up a non-empty path by its hash.
func (t *Table) find(path string, hash uint64) (ID, bool) {
	s := t.index.shards[hash>>(64-shardBits)].Load()
	if s == nil {
		return Root, false
	}
	tag := uint32(hash)
	for i, mask := int(tag>>s.shift), len(s.slots)-1; ; i = (i + 1) & mask {
		entry := s.slots[i].Load()
		if entry == 0 {
			return Root, false
		}
		if id := ID(entry); uint32(entry>>32) == tag && t.Name(id) == path {
			return id, true
		}
	}
}

// LookupBytes is like Lookup. It does not keep path.
func (t *Table) LookupBytes(path []byte) (ID, bool) { return t.Lookup(view(path)) }

// FindTopic returns the id of a topic. Unlike Lookup, it does not find a topic that is still being
// created, so Nodes covers every id that it returns.
func (t *Table) FindTopic(path string) (ID, bool) {
	id, ok := t.Lookup(path)
	return id, ok && int(id) < t.Nodes() && t.IsTopic(id)
}

// The methods below take an id that a method of this table has returned, or any id below Nodes().
// They panic for other ids.

func (t *Table) row(id ID) *row { return t.rows.at(uint32(id)) }

// Name returns the path of a node, "" for the root. It does not allocate: the string points into
// the table and keeps it alive.
func (t *Table) Name(id ID) string {
	r := t.row(id)
	return t.names.str(r.name, r.nameLen)
}

// IsTopic reports whether the node itself is a topic, and not only a prefix of topics.
func (t *Table) IsTopic(id ID) bool { return t.topicBits.at(uint32(id/64)).Load()>>(id%64)&1 != 0 }

// Parent returns the node one segment up. The root is its own parent.
func (t *Table) Parent(id ID) ID { return t.row(id).parent }

// Depth returns the number of segments of the node's path.
func (t *Table) Depth(id ID) int { return int(t.row(id).depth) }

// Rank returns the number of the node's older siblings.
func (t *Table) Rank(id ID) uint32 { return t.row(id).rank }

// Partition returns the partition of a node. It is named by the first two segments of the node's
// path. A one-segment node has its own partition once it is a topic, and NoPartition before.
func (t *Table) Partition(id ID) PartitionID { return PartitionID(t.row(id).partition.Load()) }

// PartitionNode returns the node whose path is the name of the partition.
func (t *Table) PartitionNode(p PartitionID) ID { return *t.partitions.at(uint32(p)) }

// Children returns the nodes one segment below, newest first.
func (t *Table) Children(id ID) iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for c := ID(t.row(id).first.Load()); c != Root; c = t.row(c).next {
			if !yield(c) {
				return
			}
		}
	}
}

// Stats returns the counts of the topic itself, without its subtree. While the writer is active,
// the three values may come from different Add calls.
func (t *Table) Stats(id ID) (messages, bytes, lastSeq uint64) {
	r := t.row(id)
	return r.messages.Load(), r.bytes.Load(), r.lastSeq.Load()
}

// TopicsBelow returns the number of topics at or below a node.
func (t *Table) TopicsBelow(id ID) int { return int(t.row(id).topics.Load()) }
