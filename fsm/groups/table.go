// Package groups is the part of the state machine that holds groups of workers: their unfinished
// jobs, leases and dead letters. It is pure, like package fsm, which gives it the commands of the
// log. It never reads messages: package cluster/dispatch tells it about them. docs/groups.md
// explains the design.
package groups

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/group"
)

// MaxGroups is the largest number of groups. Outcomes depend on it, so it must never change.
const MaxGroups = 4096

// Verdict says what a command did.
type Verdict uint8

const (
	Done Verdict = iota // Detail is the number of jobs that Redrive added or Rewind dropped
	// Late means that some leases were over. Detail has a bit for each of these items. The others
	// were done, unless the batch has records.
	Late
	Unknown     // there is no such group
	Mismatch    // the command does not fit the group
	Full        // there is no room for another group
	NotRetained // Detail is the oldest seq retained
	NoOutputs   // Stream.Prepare has returned false
)

// Stream is what commands need to know of the stream and of their batch.
type Stream struct {
	First, Last uint64 // the oldest seq retained, and the newest seq
	Now         int64
	// Records are the sizes of the batch's records. They get the seqs after Last, if the verdict is
	// Done.
	Records []int
	// Prepare is called before a command with records changes anything. It reports whether they can
	// be published.
	Prepare func() bool
}

// Table holds all groups. The zero value is empty. Only one goroutine may use it, except for the
// methods that are documented as safe for concurrent use.
type Table struct {
	byName sync.Map // *Group
	count  int
	// counter is the last version or token. So they never repeat, even if a group is removed.
	counter uint64

	changed []string // names, since the last Publish
	watcher atomic.Pointer[func(name string)]
}

func (t *Table) next() uint64 {
	t.counter++
	return t.counter
}

// Get returns the group with a name, or nil. After a rewind it returns another Group, and the old
// one no longer changes. Get is safe for concurrent use.
func (t *Table) Get(name string) *Group {
	if g, ok := t.byName.Load(name); ok {
		return g.(*Group)
	}
	return nil
}

// All returns all groups, sorted by name. It is safe for concurrent use.
func (t *Table) All() (list []*Group) {
	for _, g := range t.byName.Range {
		list = append(list, g.(*Group))
	}
	slices.SortFunc(list, func(a, b *Group) int { return strings.Compare(a.name, b.name) })
	return list
}

// Watch sets the function that is told about each group that an entry has changed, created or
// removed. It must not block. Watch is safe for concurrent use.
func (t *Table) Watch(changed func(name string)) { t.watcher.Store(&changed) }

// Publish tells the watcher about the changes since its last call.
func (t *Table) Publish() {
	if len(t.changed) == 0 {
		return
	}
	if watcher := t.watcher.Load(); watcher != nil {
		for _, name := range slices.Compact(t.changed) {
			(*watcher)(name)
		}
	}
	t.changed = t.changed[:0]
}

// Needs reports whether a group needs the message with a seq, or an older one.
func (t *Table) Needs(seq uint64) bool {
	return slices.ContainsFunc(t.All(), func(g *Group) bool { return g.Needs() < seq })
}

// Apply carries out a valid command. Only Settle and Bury may have records.
func (t *Table) Apply(c *group.Command, s *Stream) (v Verdict, detail uint64) {
	t.changed = append(t.changed, c.Name)
	g := t.Get(c.Name)
	switch {
	case g == nil && c.Op == group.Configure:
		return t.create(c, s)
	case g == nil:
		return Unknown, 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(s.Now)
	g.forgetLetters(s.First)
	switch c.Op {
	case group.Configure:
		if !slices.Equal(c.Config.Filters, g.config.Filters) ||
			c.Config.OrderBy != g.config.OrderBy {
			return Mismatch, 0
		}
		g.config = c.Config
	case group.Settle:
		return g.settle(c.Items, s)
	case group.Leave:
		g.leave(c.Member, s.Now)
	case group.Redrive:
		return Done, g.redrive(c.Seqs, s.Now)
	case group.Remove:
		t.byName.Delete(c.Name)
		t.count--
	case group.Feed:
		return g.feed(c, s, t.next), 0
	case group.Bury:
		return g.bury(c, s), 0
	case group.Rewind:
		return t.rewind(g, c.To, s)
	}
	return Done, 0
}

func (t *Table) create(c *group.Command, s *Stream) (Verdict, uint64) {
	first := c.First
	switch {
	case t.count >= MaxGroups:
		return Full, 0
	case first == 0:
		first = s.First
	case first < s.First:
		return NotRetained, s.First
	case first-1 > s.Last:
		return Mismatch, 0
	}
	g := newGroup(c.Name)
	g.config, g.cursor, g.version = c.Config, first-1, t.next()
	t.byName.Store(c.Name, g)
	t.count++
	return Done, 0
}
