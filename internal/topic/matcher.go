package topic

import (
	"cmp"
	"slices"
	"sort"
)

// Anchor is a filter whose path is a node of the table.
type Anchor struct {
	Node    ID
	Subtree bool
}

// Matcher evaluates filters for the node ids of a table, which may grow at the same time. It takes
// about 100 bytes, and 8 for each filter. A matcher that is asked a lot remembers its results in
// the table's MatchCache. A Matcher must not be used by two goroutines at once.
type Matcher struct {
	table   *Table
	filters Filters
	all     bool // filters is "**"
	direct  bool // filters are a few single topics: comparing ids is faster than the cache

	// Invariant: anchors are the filters whose nodes are below known, in the order of the nodes.
	// None has more than deepest segments.
	deepest uint8
	known   ID
	anchors []Anchor

	memo   *memo // never nil
	misses int   // results that memo had no place for
}

// NewMatcher returns a matcher for fs, which must not change afterwards.
func NewMatcher(t *Table, fs Filters) *Matcher {
	return &Matcher{
		table:   t,
		filters: fs,
		all:     fs.Everything(),
		direct:  len(fs) <= linearFilters && !slices.ContainsFunc(fs, Filter.Subtree),
		memo:    noMemo,
	}
}

// Filters returns the filters that the matcher evaluates.
func (m *Matcher) Filters() Filters { return m.filters }

// Everything reports whether every topic matches ("**").
func (m *Matcher) Everything() bool { return m.all }

// Anchors returns the filters whose paths exist now. Only these have matched a message so far. The
// slice is valid until the next call of a method.
func (m *Matcher) Anchors() []Anchor {
	from, to, had := m.known, ID(m.table.Nodes()), len(m.anchors)
	m.known = to
	switch {
	case had == len(m.filters):
	case int(to-from) < len(m.filters):
		for id := from; id < to; id++ {
			if i, ok := m.filters.find(m.table.Name(id)); ok {
				m.addAnchor(id, m.filters[i])
			}
		}
	default:
		for _, f := range m.filters {
			if id, ok := m.table.Lookup(f.path); ok && from <= id && id < to {
				m.addAnchor(id, f)
			}
		}
		slices.SortFunc(m.anchors[had:], func(a, b Anchor) int {
			return cmp.Compare(a.Node, b.Node)
		})
	}
	return m.anchors
}

func (m *Matcher) addAnchor(id ID, f Filter) {
	m.anchors = append(m.anchors, Anchor{id, f.subtree})
	m.deepest = max(m.deepest, m.table.row(id).depth)
}

// NoneAfter reports whether the table proves that none of the messages that it counts is a match
// after seq. It knows the last seq of a topic, but not that of a subtree.
func (m *Matcher) NoneAfter(seq uint64) bool {
	for _, a := range m.Anchors() {
		if r := m.table.row(a.Node); r.lastSeq.Load() > seq || a.Subtree && r.children.Load() > 0 {
			return false
		}
	}
	return true
}

// Match reports whether the path of a node matches.
func (m *Matcher) Match(id ID) bool {
	v := m.memo.verdicts.Load().get(id)
	if v == unknown {
		return m.all || m.miss(id)
	}
	return v != noMatch
}

// miss is Match for a node without a cached result.
func (m *Matcher) miss(id ID) bool {
	if id >= m.known {
		if m.Anchors(); id >= m.known { // the node is being created
			return m.filters.Match(m.table.Name(id))
		}
	}
	if m.direct || len(m.anchors) == 0 {
		return slices.Contains(m.anchors, Anchor{Node: id})
	}
	cached := m.memo.verdicts.Load()
	if !cached.hasPlace(id) {
		m.askCache()
	}
	return m.decide(id, cached) != noMatch
}

// askCache counts a result that cannot be remembered, and asks the cache for room whenever their
// number has doubled.
func (m *Matcher) askCache() {
	if m.misses++; m.misses < minMisses || m.misses&(m.misses-1) != 0 {
		return
	}
	if found := m.table.matches.memoOf(m.filters, int(m.known), m.misses); found != nil {
		m.memo, m.misses = found, 0
	}
}

// decide computes the verdict of a node below known from that of its parent. It reads no names.
func (m *Matcher) decide(id ID, cached *verdicts) verdict {
	v := noMatch
	if id >= m.anchors[0].Node { // otherwise the nodes above it are no anchors either
		r := m.table.row(id)
		above := cached.get(r.parent)
		if above == unknown {
			above = m.decide(r.parent, cached)
		}
		if above == subtreeMatch {
			v = subtreeMatch
		} else if r.depth <= m.deepest {
			v = m.anchorAt(id)
		}
	}
	cached.set(id, v)
	return v
}

// anchorAt returns the verdict of a node that is not below a subtree filter.
func (m *Matcher) anchorAt(id ID) verdict {
	i := sort.Search(len(m.anchors), func(i int) bool { return m.anchors[i].Node >= id })
	switch {
	case i == len(m.anchors) || m.anchors[i].Node != id:
		return noMatch
	case m.anchors[i].Subtree:
		return subtreeMatch
	}
	return topicMatch
}

// Covers reports whether every topic of a partition matches, future topics included.
func (m *Matcher) Covers(p PartitionID) bool {
	if m.all {
		return true
	}
	node := m.table.PartitionNode(p)
	path := m.table.Name(node)
	if at, ok := m.filters.find(path); ok {
		// The partition of a one-segment topic holds only that topic.
		return m.filters[at].subtree || m.table.Depth(node) == 1
	}
	return m.filters.coveredAbove(path)
}
