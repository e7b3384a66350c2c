package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/internal/topic"
)

// tree is the topic tree in the order in which it is drawn: each node, and then its children by
// name. Only leaves are topics: a topic with children gets a first child that stands for itself.
// So every subtree, and every run of siblings, is a range of entries.
type tree struct {
	names   *topic.Table
	entries []entry // the first is the root
	// bytes[i] and topics[i] are the sums of the entries before i.
	bytes  []uint64
	topics []int32
	at     []int32 // the first entry of each node of names
	// rank numbers the topics by their bytes, from 0 for the largest. It is indexed by node.
	rank []int32
}

type entry struct {
	node topic.ID
	end  int32 // the entry after the subtree
}

// span is the entries from lo up to, but not including, hi.
type span struct{ lo, hi int32 }

func newTree(names *topic.Table) *tree {
	n := names.Nodes()
	t := &tree{
		names: names, entries: make([]entry, 0, n), at: make([]int32, n),
		bytes: make([]uint64, 1, n+1), topics: make([]int32, 1, n+1),
	}
	t.add(topic.Root)
	t.rankTopics()
	return t
}

// add appends a node and its subtree.
func (t *tree) add(node topic.ID) {
	children := slices.SortedFunc(t.names.Children(node), func(a, b topic.ID) int {
		return strings.Compare(t.names.Name(a), t.names.Name(b))
	})
	at := int32(len(t.entries))
	t.at[node] = at
	if len(children) > 0 || node == topic.Root {
		t.push(node, 0, 0)
	}
	if t.names.IsTopic(node) {
		_, bytes, _ := t.names.Stats(node)
		t.push(node, bytes, 1)
	}
	for _, child := range children {
		t.add(child)
	}
	t.entries[at].end = int32(len(t.entries))
}

func (t *tree) push(node topic.ID, bytes uint64, topics int32) {
	n := len(t.entries)
	t.entries = append(t.entries, entry{node, int32(n + 1)})
	t.bytes = append(t.bytes, t.bytes[n]+bytes)
	t.topics = append(t.topics, t.topics[n]+topics)
}

func (t *tree) rankTopics() {
	var order []int32
	for i := range int32(len(t.entries)) {
		if t.isTopic(i) {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, t.largestFirst)
	t.rank = make([]int32, len(t.at))
	for rank, i := range order {
		t.rank[t.entries[i].node] = int32(rank)
	}
}

// largestFirst orders entries by the bytes of their subtrees, and equal ones by their place.
func (t *tree) largestFirst(a, b int32) int {
	return cmp.Or(cmp.Compare(t.bytesOf(t.subtree(b)), t.bytesOf(t.subtree(a))), cmp.Compare(a, b))
}

func (t *tree) subtree(i int32) span  { return span{i, t.entries[i].end} }
func (t *tree) bytesOf(s span) uint64 { return t.bytes[s.hi] - t.bytes[s.lo] }
func (t *tree) topicsOf(s span) int   { return int(t.topics[s.hi] - t.topics[s.lo]) }
func (t *tree) isTopic(i int32) bool  { return t.topics[i+1] > t.topics[i] }
func (t *tree) name(i int32) string   { return t.names.Name(t.entries[i].node) }

// filter returns the filter that selects the topics of an entry.
func (t *tree) filter(i int32) string {
	switch {
	case i == 0:
		return "**"
	case t.isTopic(i):
		return t.name(i)
	}
	return t.name(i) + "/**"
}

// find returns the entry with exactly the topics that a filter selects.
func (t *tree) find(filter string) (int32, error) {
	f, err := topic.ParseFilter(filter)
	if err != nil {
		return 0, err
	}
	node, ok := t.names.Lookup(f.Path())
	if !ok || !f.Subtree() && !t.names.IsTopic(node) {
		return 0, fmt.Errorf("%w: no topic matches %q", ErrNotFound, filter)
	}
	i := t.at[node]
	if !f.Subtree() && !t.isTopic(i) {
		i++
	}
	return i, nil
}

// maxMatches is the most that a search returns.
const maxMatches = 20

// Matches is the result of a search.
type Matches struct {
	Matches []Match `json:"matches"` // the largest first
	Total   int     `json:"total"`   // also those that are not listed
}

// Match is a topic or a subtree.
type Match struct {
	Filter string `json:"filter"`
	Bytes  uint64 `json:"bytes"`
	Topics int    `json:"topics"`
}

// search returns the largest topics and subtrees whose name contains a text.
func (t *tree) search(text string) Matches {
	var best []int32
	found := Matches{Matches: []Match{}}
	for i := int32(1); int(i) < len(t.entries); i++ {
		if !strings.Contains(t.name(i), text) {
			continue
		}
		found.Total++
		place, _ := slices.BinarySearchFunc(best, i, t.largestFirst)
		best = slices.Insert(best, place, i)[:min(len(best)+1, maxMatches)]
	}
	for _, i := range best {
		s := t.subtree(i)
		found.Matches = append(found.Matches, Match{t.filter(i), t.bytesOf(s), t.topicsOf(s)})
	}
	return found
}
