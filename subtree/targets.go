package subtree

import (
	"cmp"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// defaultMaxListed bounds the nodes that a cursor lists below its filters. If there are more, it
// reads a whole directory or footer and shows each topic or partition to the matcher.
const defaultMaxListed = 1 << 16

// targets says where the matches of some filters are. The topic table only grows, so it is right
// for all files whose topics are below nodes.
type targets struct {
	nodes int // size of the topic table before the search

	whole []topic.ID // nodes of the partitions that match as a whole, ascending, unless wide
	wide  bool       // these are too many to list

	partial []partialTarget // the partitions that match in part, ascending
	topics  histfile.Sieve  // has the topics that match in these

	room int // how many more nodes may be listed
}

// partialTarget is a partition of which some topics match.
type partialTarget struct {
	node    topic.ID
	ids     []topic.ID // all nodes that match, ascending, unless tooMany
	tooMany bool
}

// findTargets looks up filters in the table. It lists at most maxListed nodes below them.
func findTargets(table *topic.Table, fs topic.Filters, maxListed int) targets {
	t := targets{nodes: table.Nodes(), room: maxListed}
	for _, f := range fs {
		id, ok := table.Lookup(f.Path())
		if !ok {
			continue
		}
		switch depth := table.Depth(id); {
		case depth == 0:
			t.wide = true
		case depth == 1 && f.Subtree():
			t.whole = append(t.whole, id)
			t.wide = t.wide || !t.addChildren(&t.whole, table, id)
		case depth == 1, depth == 2 && f.Subtree():
			t.whole = append(t.whole, id)
		default:
			t.addPartial(table, id, f.Subtree())
		}
	}
	if t.wide {
		t.whole = nil
	}
	slices.Sort(t.whole)
	t.finishPartial()
	return t
}

// addChildren appends the children of a node to a list. It returns false if they are too many.
func (t *targets) addChildren(list *[]topic.ID, table *topic.Table, id topic.ID) bool {
	for child := range table.Children(id) {
		if t.room == 0 {
			return false
		}
		t.room--
		*list = append(*list, child)
	}
	return true
}

// addPartial adds a node within a partition and, if subtree is true, all nodes below it.
func (t *targets) addPartial(table *topic.Table, id topic.ID, subtree bool) {
	node := table.PartitionNode(table.Partition(id))
	at, ok := slices.BinarySearchFunc(t.partial, node,
		func(p partialTarget, node topic.ID) int { return cmp.Compare(p.node, node) })
	if !ok {
		t.partial = slices.Insert(t.partial, at, partialTarget{node: node})
	}
	p := &t.partial[at]
	p.ids = append(p.ids, id)
	if !subtree {
		return
	}
	p.tooMany = p.tooMany || table.TopicsBelow(id) > t.room
	for i := len(p.ids) - 1; i < len(p.ids) && !p.tooMany; i++ {
		p.tooMany = !t.addChildren(&p.ids, table, p.ids[i])
	}
}

// finishPartial sorts the listed topics, and makes the sieve if they are complete.
func (t *targets) finishPartial() {
	n, complete := 0, true
	for _, p := range t.partial {
		slices.Sort(p.ids)
		n, complete = n+len(p.ids), complete && !p.tooMany
	}
	if n == 0 || !complete {
		return
	}
	t.topics = histfile.NewSieve(n)
	for _, p := range t.partial {
		for _, id := range p.ids {
			t.topics.Add(uint64(id))
		}
	}
}
