package topic

import "fmt"

// Intern returns the id of a topic, and creates the topic and the nodes above it if they are
// missing. created reports whether the name was not a topic before. Intern does not keep name. It
// returns an *Error for an invalid name, and an error that wraps ErrTooMany if the table is at a
// limit; both leave the table unchanged. Only the writer may call it.
func (t *Table) Intern(name []byte) (id ID, created bool, err error) {
	id, found := t.LookupBytes(name)
	if found && t.IsTopic(id) {
		return id, false, nil
	}
	if err := ValidateBytes(name); err != nil {
		return Root, false, err
	}
	if t.Topics() >= t.MaxTopics() {
		return Root, false, t.tooMany(name, "topics", t.MaxTopics())
	}
	if found {
		t.promote(id)
		return id, true, nil
	}
	id, err = t.create(name)
	return id, err == nil, err
}

func (t *Table) tooMany(name []byte, what string, limit int) error {
	return fmt.Errorf("intern topic %s: %w: the table has reached its limit of %d %s; use existing topics or raise the limit",
		quote(string(name)), ErrTooMany, limit, what)
}

// Add adds messages and bytes (payload and headers) to the counts of a topic and sets its last seq.
// Only the writer may call it.
func (t *Table) Add(id ID, messages, bytes, lastSeq uint64) {
	r := t.row(id)
	storeCount(&r.messages, r.messages.Load()+messages)
	storeCount(&r.bytes, r.bytes.Load()+bytes)
	storeCount(&r.lastSeq, lastSeq)
}

// Count holds the arguments of one Add.
type Count struct {
	ID             ID
	Messages       uint32
	Bytes, LastSeq uint64
}

// AddAll calls Add for each of the counts, in order. It loads all their rows first, so that the
// cache misses overlap.
func (t *Table) AddAll(counts []Count) {
	for i := range counts {
		t.row(counts[i].ID).messages.Load()
	}
	for _, c := range counts {
		t.Add(c.ID, uint64(c.Messages), c.Bytes, c.LastSeq)
	}
}

// setTopic marks a node as a topic.
func (t *Table) setTopic(id ID) {
	t.row(id).topic.Store(1)
	t.topicBits.at(uint32(id / 64)).Or(1 << (id % 64))
}

// promote turns a node that was only a prefix into a topic.
func (t *Table) promote(id ID) {
	r := t.row(id)
	parts := t.partCount.Load()
	if r.depth == 1 {
		parts = t.addPartition(parts, id)
		r.partition.Store(parts - 1)
	}
	t.setTopic(id)
	t.countTopic(id)
	t.partCount.Store(parts)
	t.topicCount.Add(1)
}

// addPartition sets node as the node of partition number parts. It returns the new number of
// partitions, which the caller must publish.
func (t *Table) addPartition(parts uint32, node ID) uint32 {
	t.memory.Add(t.partitions.reserve(int(parts) + 1))
	*t.partitions.at(parts) = node
	return parts + 1
}

// countTopic adds one topic to every node from id up to the root.
func (t *Table) countTopic(id ID) {
	for {
		r := t.row(id)
		r.topics.Add(1)
		if id == Root {
			return
		}
		id = r.parent
	}
}

// chain describes the nodes that a new topic needs. Their ids are consecutive, and each node is the
// parent of the next. Nodes of depth [depth, count] are new.
type chain struct {
	parent ID                  // existing node above the first new node
	first  uint32              // id of the first new node
	depth  int                 // number of segments of the first new node
	ends   [MaxSegments]uint16 // ends[i] is the length of the prefix of i+1 segments
	hashes [MaxSegments]uint64 // hashes[i] is the hash of that prefix; set only for new nodes
	count  int                 // number of segments of the topic
}

// create adds the nodes of a valid name that is not in the table. Its steps are in the order in
// which concurrent readers may see them: first rows, then the links to them (index, sibling list),
// then the counts.
func (t *Table) create(name []byte) (ID, error) {
	var c chain
	t.plan(&c, name)
	return t.grow(&c, name)
}

// grow adds the nodes of a planned chain and returns the last one.
func (t *Table) grow(c *chain, name []byte) (ID, error) {
	nodes := c.count - c.depth + 1
	if most := maxNodes(t.MaxTopics()); int(c.first)+nodes > most {
		return Root, t.tooMany(name, "tree nodes", most)
	}
	off, ok := t.names.place(len(name))
	if !ok {
		return Root, t.tooMany(name, "bytes of names", len(t.names.dir)<<arenaChunkBits)
	}
	t.memory.Add(t.names.put(off, name) + t.reserve(int(c.first)+nodes))
	parts := t.fill(c, uint32(off))
	t.link(c)
	leaf := ID(int(c.first) + nodes - 1)
	t.countTopic(leaf)
	t.nodeCount.Store(uint32(leaf) + 1)
	t.partCount.Store(parts)
	t.topicCount.Add(1)
	return leaf, nil
}

// plan finds the deepest existing node of name and fills in c for the missing ones.
func (t *Table) plan(c *chain, name []byte) {
	path := view(name)
	for end := -1; end < len(path); c.count++ {
		end = nextEnd(path, end+1)
		c.ends[c.count] = uint16(end)
	}
	c.first = t.nodeCount.Load()
	for c.depth = c.count; ; c.depth-- {
		c.hashes[c.depth-1] = t.index.hash(path[:c.ends[c.depth-1]])
		if c.depth == 1 {
			return
		}
		above := path[:c.ends[c.depth-2]]
		if id, ok := t.Lookup(above); ok {
			c.parent = id
			return
		}
	}
}

// fill writes the rows of a chain whose name is stored at off. It returns the new number of
// partitions.
func (t *Table) fill(c *chain, off uint32) (parts uint32) {
	parts = t.partCount.Load()
	parent := c.parent
	for depth := c.depth; depth <= c.count; depth++ {
		id := ID(int(c.first) + depth - c.depth)
		r := t.row(id)
		r.name, r.nameLen, r.depth = off, c.ends[depth-1], uint8(depth)
		r.parent = parent
		// A one-segment node that is only a prefix inherits NoPartition from the root.
		partition := t.row(parent).partition.Load()
		if depth == 2 || depth == 1 && c.count == 1 {
			partition = parts
			parts = t.addPartition(parts, id)
		}
		r.partition.Store(partition)
		if depth == c.count {
			t.setTopic(id)
		} else {
			r.first.Store(uint32(id) + 1)
			r.children.Store(1)
		}
		parent = id
	}
	return parts
}

// link adds the rows of a chain to the index and to the list of their siblings.
func (t *Table) link(c *chain) {
	p := t.row(c.parent)
	t.row(ID(c.first)).next = ID(p.first.Load())
	t.row(ID(c.first)).rank = p.children.Load()
	for depth := c.depth; depth <= c.count; depth++ {
		t.memory.Add(t.index.put(c.hashes[depth-1], ID(int(c.first)+depth-c.depth)))
	}
	p.first.Store(c.first)
	p.children.Add(1)
}
