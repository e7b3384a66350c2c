package tipstore

import (
	"math"
	"math/bits"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Estimated costs in nanoseconds. Only their ratios matter. "cantus bench tip" shows how good the
// choices are.
const (
	costRecord  = 9  // linear: go to the next record and ask the matcher
	costKiB     = 40 // linear: load a KiB of the ring
	costPiece   = 10 // linear: start a new piece of the view after records that do not match
	costFilter  = 60 // merge: follow the path of a filter down the index
	costGroup   = 5  // merge: see whether a list has new postings
	costSource  = 50 // merge: find the first of them
	costTag     = 2  // merge: pass a posting by its tag
	costPosting = 30 // merge: find, load and deliver a record
	costLevel   = 3  // merge: one level of the queue, per record

	// denseShare says when a scan goes on without a new choice: if 1 in so many records matched.
	denseShare = 3
)

// MergeAlways makes cursors merge posting lists without comparing costs, or lets them choose again.
// It is for benchmarks. It must not be called while a cursor reads.
func (s *Store) MergeAlways(on bool) { s.alwaysMerge = on }

// choice finds the lists that hold the matches of a round. It gives up as soon as merging them
// would cost more than a linear scan: its methods return false then.
//
// The fence was loaded before, so all records below it are in groups that the choice finds. If the
// writer removes one of these groups meanwhile, the tail has passed its records.
type choice struct {
	table *topic.Table
	pool  *pool
	merge *merge
	from  uint64 // unit of the cursor

	linear   uint64 // cost of the scan
	spent    uint64 // cost of the merge, without its postings
	postings uint64

	several bool         // there is more than one filter, so a list may be found twice
	filter  topic.Anchor // the current one
}

// chooseLists makes the lists with the cursor's next matches the sources of m. It returns false if
// a linear scan is cheaper.
func (r *read) chooseLists(m *merge) bool {
	c := r.c
	anchors := c.m.Anchors()
	ch := choice{
		table:   c.s.table,
		pool:    &c.s.index.pool,
		merge:   m,
		from:    unitOf(c.pos),
		linear:  costRecord*(r.fenceSeq-c.posSeq+1) + (r.fencePos-c.pos)*costKiB/1024,
		spent:   costFilter * uint64(len(anchors)),
		several: len(anchors) > 1,
	}
	if c.s.alwaysMerge {
		ch.linear = math.MaxUint64
	}
	var buf pathBuffer
	for _, a := range anchors {
		ch.filter = a
		if !ch.cheaper() || !ch.follow(&c.s.index.root, buf.pathTo(ch.table, a.Node)) {
			return false
		}
	}
	return true
}

// cheaper reports whether the merge costs less than the scan so far.
func (c *choice) cheaper() bool {
	levels := uint64(bits.Len(uint(len(c.merge.sources) + len(c.merge.singles))))
	return c.spent+c.postings*(costPosting+costLevel*levels-costPiece) < c.linear
}

// follow takes the lists of g, and of the groups below it, that the filter with path p needs.
func (c *choice) follow(g *group, p path) bool {
	if postings := g.estimate(c.pool, c.from); postings > 0 {
		if some, all := c.covers(g, p); some && !c.take(g, postings, all) {
			return false
		}
	}
	for d := g.parts.Load(); d != nil; d = d.older.Load() {
		slot := d.slotOf(c.table, p)
		if slot == ownSlot && c.filter.Subtree {
			return c.takeBelow(g)
		}
		if part := d.slots[slot].Load(); part != nil && !c.follow(part, p) {
			return false
		}
	}
	return true
}

// covers reports whether the filter with path p may match some records of a list that is not empty,
// and whether it matches all.
func (c *choice) covers(g *group, p path) (some, all bool) {
	top, node := topic.ID(g.top.Load()), c.filter.Node
	if !c.filter.Subtree {
		return p.has(c.table, top), g.single || top == node && c.table.TopicsBelow(node) == 1
	}
	for c.table.Depth(top) >= len(p) {
		top = c.table.Parent(top)
	}
	return p.has(c.table, top), top == node
}

// takeBelow takes the lists of all groups below g. The path of no other filter leads to them.
func (c *choice) takeBelow(g *group) bool {
	for d := g.parts.Load(); d != nil; d = d.older.Load() {
		if c.spent += costGroup * uint64(d.used.Load()); !c.cheaper() {
			return false
		}
		for part := range d.all() {
			switch unit, only := part.newest(c.from); {
			case unit < c.from:
			case only:
				c.merge.singles = append(c.merge.singles, unit)
				c.postings++
			case !c.take(part, part.estimate(c.pool, c.from), true):
				return false
			}
			if part.parts.Load() != nil && !c.takeBelow(part) {
				return false
			}
		}
	}
	return c.cheaper()
}

// take makes a list a source, unless it is one already. all says that all its records match.
func (c *choice) take(g *group, postings uint64, all bool) bool {
	m, tags := c.merge, allTags
	// Even a list that matched one filter completely can be found again, if its top has moved.
	i, ok := m.taken[g]
	if !ok {
		if i = len(m.sources); c.several {
			m.taken[g] = i
		}
		m.sources = append(m.sources, source{list: &g.list, ignored: allTags, partial: !all})
		c.spent += costSource + costTag*postings
	}
	if !all {
		tags = tagsOf(c.table, c.filter)
	}
	src := &m.sources[i]
	c.postings += postings * uint64(bits.OnesCount32(uint32(src.ignored&tags))) / tagCount
	src.ignored &^= tags
	return c.cheaper()
}
