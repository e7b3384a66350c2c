package tipstore

import (
	"errors"
	"fmt"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// Check walks all data structures and returns the first inconsistency. It takes time proportional
// to the ring and is for tests and the build tag invariants. Only the writer may call it.
func (s *Store) Check() error {
	records, err := s.checkRing()
	if err != nil || !s.indexed {
		return err
	}
	c := indexCheck{x: &s.index, records: records}
	if err := c.group(&s.index.root, false); err != nil {
		return err
	}
	if len(records) > 0 || c.groups != len(s.index.groups) {
		return fmt.Errorf("%d records are in no list; the tree has %d of %d groups", len(records),
			c.groups, len(s.index.groups))
	}
	return s.index.pool.check(c.used)
}

func (s *Store) mustCheck() {
	if err := s.Check(); err != nil {
		panic(err)
	}
}

// checkRing walks the records and returns the topic at each unit.
func (s *Store) checkRing() (map[uint64]topic.ID, error) {
	units := make(map[uint64]topic.ID, s.ring.records())
	seq, _ := s.ring.tail.load()
	for number := s.ring.first; s.ring.live > 0 && number <= s.ring.last; number++ {
		c := s.ring.find(number)
		if got := c.state.Load() >> pinBits; got != number {
			return nil, fmt.Errorf("chunk %d of the stream says it is %d", number, got)
		}
		if c.firstSeq.Load() != seq {
			return nil, fmt.Errorf("chunk %d begins with seq %d, want %d", number,
				c.firstSeq.Load(), seq)
		}
		for off := 0; off < int(c.end.Load()); seq++ {
			rec := record.Record(c.mem[off:])
			if rec.Seq() != seq {
				return nil, fmt.Errorf("chunk %d, offset %d: seq %d, want %d", number, off,
					rec.Seq(), seq)
			}
			units[unitOf(number<<s.ring.shift+uint64(off))] = topic.ID(rec.Topic())
			off += record.Scan(rec)
		}
	}
	if s.ring.live > 0 && seq != s.ring.nextSeq {
		return nil, fmt.Errorf("the ring ends with seq %d, want %d", seq-1, s.ring.nextSeq-1)
	}
	return units, nil
}

// indexCheck compares the index with the ring.
type indexCheck struct {
	x       *index
	records map[uint64]topic.ID // those that were not found in a list yet
	way     []*group            // from below the root to the current group
	groups  int
	used    [classes]int // blocks
}

// group checks a group and all below it. ended says that it is part of an ended division.
func (c *indexCheck) group(g *group, ended bool) error {
	c.groups++
	if divided := g.open() != nil; g.shut != (ended || divided) || ended && divided {
		return fmt.Errorf("group of node %d: shut %v, ended %v, divided %v", g.node, g.shut, ended,
			divided)
	}
	if err := errors.Join(c.blocks(&g.list), c.entries(g)); err != nil {
		return fmt.Errorf("group of node %d: %w", g.node, err)
	}
	for d := g.parts.Load(); d != nil; d = d.older.Load() {
		for part := range d.all() {
			c.way = append(c.way, part)
			if err := c.group(part, d.ended); err != nil {
				return err
			}
			c.way = c.way[:len(c.way)-1]
		}
	}
	return nil
}

// blocks checks the links and counts of a list.
func (c *indexCheck) blocks(l *list) error {
	p, before, entries := &c.x.pool, ref(0), 0
	for r := ref(l.head); r != 0; before, r = r, p.ptr(r).loadNext() {
		if prev := ref(*p.ptr(r).prev()); prev != before {
			return fmt.Errorf("block %d follows block %d, but names %d", r, before, prev)
		}
		c.used[p.cells[cellOf(r)].class]++
		entries += int(l.entriesIn(p, r))
	}
	if before != ref(l.tail) || entries != l.entries() {
		return fmt.Errorf("%d entries up to block %d, the list says %d up to %d", entries, before,
			l.entries(), l.tail)
	}
	return nil
}

// entries checks that the records in the list belong there. It may have more below the tail.
func (c *indexCheck) entries(g *group) error {
	_, tail := c.x.ring.tail.load()
	var buf pathBuffer
	before := g.first.Load()
	for unit := range g.units(&c.x.pool) {
		if unit <= before || unit > g.last {
			return fmt.Errorf("unit %d follows %d in a list up to %d", unit, before, g.last)
		}
		if before = unit; unit < unitOf(tail) {
			continue
		}
		id, ok := c.records[unit]
		delete(c.records, unit)
		p := buf.pathTo(c.x.table, id)
		ok = ok && p.has(c.x.table, topic.ID(g.top.Load()))
		for _, step := range c.way {
			ok = ok && step.in.slotOf(c.x.table, p) == step.slot
		}
		if !ok {
			return fmt.Errorf("unit %d (topic %d) does not belong in the list", unit, id)
		}
	}
	return nil
}

// check compares the pool's data with the number of blocks that the posting lists use.
func (p *pool) check(used [classes]int) error {
	free := make([]bool, len(p.cells))
	for _, n := range p.freeCells {
		if free[n] {
			return fmt.Errorf("pool: cell %d is free twice", n)
		}
		free[n] = true
	}
	var got [classes]int
	for n := range p.cells {
		if !free[n] {
			got[p.cells[n].class] += int(p.cells[n].used)
		}
	}
	if got != used {
		return fmt.Errorf("pool: blocks in use by class %v, lists have %v", got, used)
	}
	if int(p.spare.Load()) != len(p.freeCells) || int(p.total.Load()) != len(p.cells) {
		return fmt.Errorf("pool: the counters say %d of %d cells are free, the lists %d of %d",
			p.spare.Load(), p.total.Load(), len(p.freeCells), len(p.cells))
	}
	return nil
}
