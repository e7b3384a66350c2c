package httpapi

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/cantus-bus/cantus/internal/topic"
)

// maxCursorBytes limits the memory of the cursors of a server. The oldest ones are dropped first.
const maxCursorBytes = 32 << 20

// topicPages cuts lists of topics into pages, so that no row repeats or vanishes while the tree
// changes. All methods are safe for concurrent use.
//
// Names never change, so the last name of a page is the cursor of the next. Counts do change, and a
// row may move past any place in the order. So the cursor of a sort by counts stands for the rows
// that were shown, and the next page has the greatest of the others.
type topicPages struct {
	mu struct {
		sync.Mutex
		byCursor map[string]*shownRows
		cursors  []string // the keys of byCursor, oldest first
		bytes    int      // Invariant: the sum of size over byCursor
	}
}

// shownRows are the rows of one page, and of the pages before it. They never change.
type shownRows struct {
	list   string // what all its pages have in common
	ids    []topic.ID
	before string // cursor of this page; "" for the first
}

func (s *shownRows) size() int { return 256 + 4*len(s.ids) + len(s.list) }

// list returns the page after a cursor, the rows of all pages, and the next cursor if there is one.
func (p *topicPages) list(t *topic.Table, o topic.ListOptions,
	after string) (rows []topic.Volume, total int, next string, err error) {
	// The texts of o and after are parts of a request, which they would keep in memory.
	key := fmt.Sprintf("%s %d %v//%s", o.Sort, o.Depth, o.Filter, o.Contains)
	after = strings.Clone(after)
	switch {
	case after == "":
	case o.Sort == topic.SortName:
		o.Skip = func(id topic.ID) bool { return t.Name(id) <= after }
	default:
		if o.Skip, err = p.shown(key, after, t.Nodes()); err != nil {
			return nil, 0, "", err
		}
	}
	o.Limit++ // to see whether there is another page
	if rows, total = t.List(o); len(rows) < o.Limit {
		return rows, total, "", nil
	}
	if rows = rows[:len(rows)-1]; o.Sort == topic.SortName {
		return rows, total, rows[len(rows)-1].Topic, nil
	}
	page := &shownRows{list: key, before: after, ids: make([]topic.ID, len(rows))}
	for i, row := range rows {
		page.ids[i] = row.ID
	}
	return rows, total, p.remember(page), nil
}

// shown returns a function that reports whether a row was on a page before the cursor.
func (p *topicPages) shown(list, cursor string, nodes int) (func(topic.ID) bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bits := make([]uint64, nodes/64+1)
	for cursor != "" {
		page := p.mu.byCursor[cursor]
		if page == nil {
			return nil, problem(http.StatusGone, "cursor_expired",
				"this node has forgotten the earlier pages, or they came from another one: start again without after")
		}
		if page.list != list {
			return nil, badRequest("after is of another list: keep filter, depth, sort and contains")
		}
		for _, id := range page.ids {
			bits[id/64] |= 1 << (id % 64)
		}
		cursor = page.before
	}
	return func(id topic.ID) bool {
		return int(id) < nodes && bits[id/64]&(1<<(id%64)) != 0
	}, nil
}

// remember returns a new cursor for the rows after a page.
func (p *topicPages) remember(page *shownRows) string {
	cursor := rand.Text()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.byCursor == nil {
		p.mu.byCursor = map[string]*shownRows{}
	}
	p.mu.byCursor[cursor], p.mu.cursors = page, append(p.mu.cursors, cursor)
	for p.mu.bytes += page.size(); p.mu.bytes > maxCursorBytes; p.mu.cursors = p.mu.cursors[1:] {
		p.mu.bytes -= p.mu.byCursor[p.mu.cursors[0]].size()
		delete(p.mu.byCursor, p.mu.cursors[0])
	}
	return cursor
}
