package subtree

import (
	"container/list"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// chunkBytes is the size of a chunk, unless one record is larger.
	chunkBytes = DefaultReadBytes
	// chunkOverhead is the memory that a chunk needs besides its records, in bytes.
	chunkOverhead = 200
)

// groups lets cursors with the same filters read a file together when they are near each other. One
// of them merges the next chunk of records, the others wait for it and use it, too. A cursor that
// is alone in a file with its filters reads alone and keeps nothing for others.
//
// Chunks that some cursors of the group have not read yet are kept, up to a number of
// bytes for all groups; the least recently used are evicted. A cursor that has fallen
// behind them merges for itself again.
type groups struct {
	limit int64

	mu struct {
		sync.Mutex
		bytes int64
		all   map[groupKey]*group // those with cursors, in files that were not removed
		order list.List           // of *chunk: most recently used first
	}
}

type groupKey struct {
	f       *file
	filters string
}

// group is the cursors with the same filters in one file. Everything except shared is guarded by
// groups.mu.
type group struct {
	groupKey
	shared  atomic.Bool // there was a second cursor; it stays true
	cursors int
	chunks  []*chunk // ordered by after
	// pending holds, by after, the chunks that a cursor is merging now. The channel is closed when
	// the chunk is there or has failed.
	pending map[uint64]chan struct{}
	// merges holds merges that no cursor is using. Each stands where its last chunk ended. There is
	// at most one for each cursor, the most recently used at the end.
	merges []*merge
}

// chunk holds the group's matches above after, up to through. Only seen and element change.
type chunk struct {
	group          *group
	after, through uint64
	records        []byte
	count          int
	last           uint64 // seq of the last record; 0: there is none

	seen    int           // cursors that have read all of it; guarded by groups.mu
	element *list.Element // in groups.mu.order; nil: not kept; guarded by groups.mu
}

// chunkPos is a cursor's position in a chunk.
type chunkPos struct {
	chunk *chunk
	off   int // bytes read
	count int // records read
}

func newGroups(limit int64) *groups {
	x := &groups{limit: limit}
	x.mu.all = make(map[groupKey]*group)
	return x
}

// join adds a cursor to the group for its filters in a file.
func (x *groups) join(f *file, m *topic.Matcher) *group {
	key := groupKey{f, m.Filters().Key()}
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.mu.all[key]
	if g == nil {
		g = &group{groupKey: key, pending: make(map[uint64]chan struct{})}
		x.mu.all[key] = g
	}
	g.cursors++
	if g.cursors > 1 {
		g.shared.Store(true)
	}
	return g
}

// leave removes a cursor from its group. The last one ends the group.
func (x *groups) leave(g *group) {
	x.mu.Lock()
	defer x.mu.Unlock()
	g.cursors--
	if g.cursors == 0 {
		x.endLocked(g)
	}
	g.trimMerges()
}

// drop ends the groups of a file that was removed. Cursors that are still in them notice later.
func (x *groups) drop(f *file) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for key, g := range x.mu.all {
		if key.f == f {
			x.endLocked(g)
		}
	}
}

// endLocked frees what a group keeps. The caller must hold mu.
func (x *groups) endLocked(g *group) {
	if x.mu.all[g.groupKey] == g {
		delete(x.mu.all, g.groupKey)
	}
	for len(g.chunks) > 0 {
		x.removeLocked(g.chunks[len(g.chunks)-1])
	}
	g.merges = nil
}

// trimMerges keeps as many merges as there are cursors.
func (g *group) trimMerges() {
	g.merges = slices.Delete(g.merges, 0, max(0, len(g.merges)-g.cursors))
}

// find returns the chunk that has the matches right after a seq. If there is none but
// another cursor is merging it, find returns a channel to wait for before the next
// call. Otherwise it returns neither: the caller must merge the chunk, with m if that
// is not nil, and then call finish.
func (x *groups) find(g *group, after uint64) (c *chunk, wait chan struct{}, m *merge) {
	x.mu.Lock()
	defer x.mu.Unlock()
	i := sort.Search(len(g.chunks), func(i int) bool { return g.chunks[i].after > after })
	if i > 0 && g.chunks[i-1].through > after {
		c = g.chunks[i-1]
		x.mu.order.MoveToFront(c.element)
		return c, nil, nil
	}
	if wait = g.pending[after]; wait != nil {
		return nil, wait, nil
	}
	g.pending[after] = make(chan struct{})
	if i := slices.IndexFunc(g.merges, func(m *merge) bool { return m.scanned == after }); i >= 0 {
		m = g.merges[i]
		g.merges = slices.Delete(g.merges, i, i+1)
	}
	return nil, nil, m
}

// finish ends the merging of the chunk after a seq and wakes those that wait for it. It keeps c
// and m, unless they are nil.
func (x *groups) finish(g *group, after uint64, c *chunk, m *merge) {
	x.mu.Lock()
	defer x.mu.Unlock()
	close(g.pending[after])
	delete(g.pending, after)
	if x.mu.all[g.groupKey] != g {
		return
	}
	if m != nil {
		g.merges = append(g.merges, m)
		g.trimMerges()
	}
	if c == nil {
		return
	}
	i := g.index(after)
	if i < len(g.chunks) && g.chunks[i].after == after {
		x.removeLocked(g.chunks[i])
	}
	g.chunks = slices.Insert(g.chunks, i, c)
	c.element = x.mu.order.PushFront(c)
	x.mu.bytes += c.size()
	for x.mu.bytes > x.limit {
		x.removeLocked(x.mu.order.Back().Value.(*chunk))
	}
}

// index returns the index of the first chunk that begins at after or later.
func (g *group) index(after uint64) int {
	return sort.Search(len(g.chunks), func(i int) bool { return g.chunks[i].after >= after })
}

// passed notes that a cursor has read all of a chunk. The chunk is removed when all cursors have.
func (x *groups) passed(c *chunk) {
	x.mu.Lock()
	defer x.mu.Unlock()
	c.seen++
	if c.seen >= c.group.cursors && c.element != nil {
		x.removeLocked(c)
	}
}

// removeLocked removes a chunk. The caller must hold mu.
func (x *groups) removeLocked(c *chunk) {
	i := c.group.index(c.after)
	c.group.chunks = slices.Delete(c.group.chunks, i, i+1)
	x.mu.order.Remove(c.element)
	c.element = nil
	x.mu.bytes -= c.size()
}

// size returns what a chunk counts for the limit.
func (c *chunk) size() int64 { return int64(len(c.records)) + chunkOverhead }
