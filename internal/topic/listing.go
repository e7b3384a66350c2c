package topic

import (
	"encoding/binary"
	"math"
	"strings"
)

// listing is the state of one call of List.
type listing struct {
	table    *Table
	base     ID     // node of the filter's path
	nodes    uint32 // ids in [base, nodes) are considered
	sort     string
	weight   func(ID) float64 // nil means that sort decides
	prefix   int              // number of leading bytes that all names share
	level    int              // depth of the rows; 0 lists the topics themselves
	contains string
	skip     func(ID) bool
	groups   []group
	total    int
	selected selector
}

// group is one row of a listing with a level: a node and the sums of its subtree.
type group struct {
	id              ID
	messages, bytes uint64
	lastSeq         uint64
}

// A mark says where a node is: outside the filter, or inside it but above the level. Any other
// value is firstGroup plus the index of the node's group.
type mark = uint32

const (
	outside mark = iota
	inside
	firstGroup
)

func newListing(t *Table, base ID, nodes uint32, o ListOptions) *listing {
	l := &listing{table: t, base: base, nodes: nodes, sort: o.Sort, weight: o.Weight,
		prefix: len(t.Name(base)), contains: o.Contains, skip: o.Skip}
	var names *Table
	switch {
	case o.Weight != nil:
		l.sort = ""
	case o.Sort == SortBytes, o.Sort == SortMessages, o.Sort == SortRecent:
	default:
		l.sort, names = SortName, t
	}
	l.selected = newSelector(names, o.Limit)
	return l
}

// passShare decides how a subtree is read. If its topics are fewer than 1/passShare of the rows
// from base on, it is walked node by node, with a cache miss or two for each. Otherwise one pass
// over these rows is cheaper.
const passShare = 16

func (l *listing) walk() {
	span := int(l.nodes) - int(l.base)
	switch below := l.table.TopicsBelow(l.base); {
	case l.base == Root && l.level == 0:
		for id := ID(1); id < ID(l.nodes); id++ {
			l.visit(id, inside)
		}
	case below < span/passShare:
		l.descend()
	default:
		l.pass(span)
	}
}

// pass visits all rows from base on in order. Parents come before their children, so the mark of a
// parent is always known.
func (l *listing) pass(span int) {
	marks := make([]mark, span)
	marks[0] = l.visit(l.base, inside)
	for i := 1; i < span; i++ {
		id := l.base + ID(i)
		parent := l.table.row(id).parent
		if parent < l.base {
			continue
		}
		if m := marks[parent-l.base]; m != outside {
			marks[i] = l.visit(id, m)
		}
	}
}

// descend visits the subtree of base by following the lists of children.
func (l *listing) descend() {
	type step struct {
		id   ID
		mark mark // of the parent
	}
	stack := []step{{l.base, inside}}
	for len(stack) > 0 {
		top := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		m := l.visit(top.id, top.mark)
		for c := range l.table.Children(top.id) {
			if uint32(c) < l.nodes {
				stack = append(stack, step{c, m})
			}
		}
	}
}

// visit adds a node to the listing. It takes the mark of the node's parent and returns the node's
// own mark.
func (l *listing) visit(id ID, parent mark) mark {
	r := l.table.row(id)
	if l.level == 0 {
		if r.topic.Load() != 0 {
			l.add(id, 0, group{id, r.messages.Load(), r.bytes.Load(), r.lastSeq.Load()})
		}
		return inside
	}
	if int(r.depth) == l.level {
		parent = firstGroup + mark(len(l.groups))
		l.groups = append(l.groups, group{id: id})
	}
	if parent >= firstGroup {
		g := &l.groups[parent-firstGroup]
		g.messages += r.messages.Load()
		g.bytes += r.bytes.Load()
		g.lastSeq = max(g.lastSeq, r.lastSeq.Load())
	}
	return parent
}

func (l *listing) addGroups() {
	for i, g := range l.groups {
		l.add(g.id, uint32(i), g)
	}
}

func (l *listing) add(id ID, at uint32, g group) {
	if l.contains != "" && !strings.Contains(l.table.Name(id), l.contains) {
		return
	}
	if l.total++; l.skip != nil && l.skip(id) {
		return
	}
	it := item{id: id, group: at}
	if l.weight != nil {
		// The bits of non-negative floats compare like the numbers themselves.
		it.key = ^math.Float64bits(l.weight(id))
		l.selected.add(it)
		return
	}
	switch l.sort {
	case SortBytes:
		it.key = ^g.bytes
	case SortMessages:
		it.key = ^g.messages
	case SortRecent:
		it.key = ^g.lastSeq
	default:
		it.key = nameKey(l.table.Name(id)[l.prefix:])
	}
	l.selected.add(it)
}

// nameKey returns the first 8 bytes of a name as a number. These numbers sort like the names,
// because names have no zero bytes.
func nameKey(name string) uint64 {
	var b [8]byte
	copy(b[:], name)
	return binary.BigEndian.Uint64(b[:])
}

// page returns the rows of the selected items.
func (l *listing) page() []Volume {
	items := l.selected.finish()
	page := make([]Volume, len(items))
	for i, it := range items {
		page[i] = l.volume(it)
	}
	return page
}

func (l *listing) volume(it item) Volume {
	r := l.table.row(it.id)
	v := Volume{
		ID:       it.id,
		Topic:    l.table.Name(it.id),
		IsTopic:  r.topic.Load() != 0,
		Children: int(r.children.Load()),
		Topics:   int(r.topics.Load()),
	}
	if l.level > 0 {
		g := l.groups[it.group]
		v.Messages, v.Bytes, v.LastSeq = g.messages, g.bytes, g.lastSeq
		return v
	}
	v.Messages, v.Bytes, v.LastSeq = l.table.Stats(it.id)
	// Show the value that the page was sorted by, even if the writer has changed it since.
	switch l.sort {
	case SortBytes:
		v.Bytes = ^it.key
	case SortMessages:
		v.Messages = ^it.key
	case SortRecent:
		v.LastSeq = ^it.key
	}
	return v
}
