package tipstore

import (
	"sync"

	"github.com/cantus-bus/cantus/internal/bugs"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/tipstore/losertree"
)

const (
	// mergeBatch is how many positions a merge finds before it loads the first record, so that the
	// cache misses overlap.
	mergeBatch = 256

	// skipCost is how many bytes of the scan limit a record costs that is in the merged lists but
	// does not match.
	skipCost = 64

	// noKey follows the last key of a source in a round. It is above all keys.
	noKey = ^uint64(0)
)

// merge is one round of an n-way merge of posting lists. A round takes the current fence, finds the
// lists with matches below it, and merges them until they are drained, in as many reads as that
// takes. Between rounds a cursor knows nothing about lists, so the index may change as it likes.
//
// Invariant: the queue, ahead and batch[next:n] together lead to all records in the sources' lists
// from the cursor's position to the end of the round.
type merge struct {
	endUnit uint64 // end of the round: the fence as unit, position and last seq
	endPos  uint64
	endSeq  uint64

	sources []source
	singles []uint64       // units of matches that were the only new entries of their lists
	taken   map[*group]int // index in sources, if there are several filters

	// The queue has the next key of each source and single, and ahead has the key after that. So a
	// game of the queue need not wait for a load from a list.
	queue losertree.Tree
	ahead []uint64

	next, n int
	batch   [mergeBatch]uint64 // keys: see key
	sizes   [mergeBatch]uint32 // bytes of the records
}

// key returns the queue's key of a record: its unit and, in the lowest bit, whether the matcher
// must check the record.
func key(unit uint64, partial bool) uint64 {
	if partial {
		return unit<<1 | 1
	}
	return unit << 1
}

// beginMerge starts a round if a merge is cheaper than a linear scan, and reports whether it did.
func (r *read) beginMerge() bool {
	c := r.c
	if !c.s.indexed || c.m.Everything() || c.scanned < c.scanTo && !c.s.alwaysMerge {
		return false
	}
	m := merges.Get().(*merge)
	c.merge = m
	if !r.chooseLists(m) {
		c.endMerge()
		c.scanTo = r.fenceSeq
		return false
	}
	m.next, m.n = 0, 0
	m.endUnit, m.endPos, m.endSeq = unitOf(r.fencePos), r.fencePos, r.fenceSeq
	m.enqueue(&c.s.index.pool, unitOf(c.pos))
	return true
}

// enqueue builds the queue from the first key of each source at or above the unit from, and from
// the singles.
func (m *merge) enqueue(p *pool, from uint64) {
	m.ahead = m.ahead[:0]
	m.queue.Reset(len(m.sources)+len(m.singles), key(from, false), key(m.endUnit, false))
	for i := range m.sources {
		src := &m.sources[i]
		m.ahead = append(m.ahead, noKey)
		if unit, ok := src.seek(p, from); ok && unit < m.endUnit {
			first := key(unit, src.partial)
			m.queue.Add(first, uint32(i))
			m.ahead[i] = m.after(p, src, first)
		}
	}
	m.ahead = append(m.ahead, noKey) // for all singles
	for _, unit := range m.singles {
		if unit < m.endUnit {
			m.queue.Add(key(unit, false), uint32(len(m.sources)))
		}
	}
	m.queue.Build()
}

// merges holds the memory of rounds that have ended.
var merges = sync.Pool{New: func() any { return &merge{taken: map[*group]int{}} }}

// endMerge ends the cursor's round, if it has one.
func (c *Cursor) endMerge() {
	m := c.merge
	if m == nil {
		return
	}
	clear(m.sources)
	clear(m.taken)
	c.merge, m.sources, m.singles = nil, m.sources[:0], m.singles[:0]
	merges.Put(m)
}

// merge continues the round until it is drained or a limit is reached.
func (r *read) merge() {
	c, m := r.c, r.c.merge
	c.s.indexReads.Add(1)
	for !r.full && r.scan > 0 {
		if m.next < m.n {
			if !r.deliver() {
				c.endMerge()
				return
			}
			continue
		}
		drained := m.queue.Empty()
		m.fill(&c.s.index.pool)
		// If the tail is still at or below the cursor, no block with a record above the cursor has
		// been freed yet. So the batch is right, and nothing is missing from it.
		if _, tail := c.s.ring.tail.load(); tail > c.pos || !r.loadSizes() {
			c.endMerge()
			return
		}
		if drained {
			c.pos, c.posSeq = m.endPos, m.endSeq+1
			c.scanned = max(c.scanned, m.endSeq)
			c.endMerge()
			return
		}
	}
}

// fill takes the next batch of keys from the queue. A list that wins three times in a row is likely
// to win again. So fill asks the queue how far that list leads and takes its keys up to there
// without replaying the tournament.
func (m *merge) fill(p *pool) {
	n, last, beforeLast := 0, ^uint32(0), ^uint32(0)
	for n < mergeBatch && !m.queue.Empty() {
		key, i := m.queue.Top()
		m.batch[n], key = key, m.ahead[i]
		n++
		// One comparison for both, because the first of two would often be mispredicted.
		if (i^last)|(i^beforeLast) == 0 && key != noKey || bugs.Merge {
			lead := m.queue.Lead()
			if bugs.Merge {
				lead = noKey
			}
			for ; key < lead && n < mergeBatch; n++ {
				m.batch[n], key = key, m.after(p, &m.sources[i], key)
			}
		}
		beforeLast, last = last, i
		if key == noKey {
			m.queue.Pop()
			continue
		}
		m.queue.Replace(key)
		m.ahead[i] = m.after(p, &m.sources[i], key)
	}
	m.next, m.n = 0, n
}

// after moves a source past key, its current entry, and returns its next key in the round, or
// noKey.
//
// The caller must check afterwards that the tail has not passed key. If it has, the source may
// return any unit. after accepts only ascending ones, because the queue relies on that.
func (m *merge) after(p *pool, s *source, key uint64) uint64 {
	s.next++
	unit, ok := s.peek()
	if !ok {
		unit, ok = s.seek(p, key>>1+1)
	}
	if !ok || unit <= key>>1 || unit >= m.endUnit {
		return noKey
	}
	return unit<<1 | key&1
}

// loadSizes loads the sizes of all records in the batch, one directly after the other, so that the
// cache misses overlap. It returns false if a chunk has left the ring.
func (r *read) loadSizes() bool {
	m, shift := r.c.merge, r.c.s.ring.shift
	var mem []byte
	number := ^uint64(0)
	for i, key := range m.batch[:m.n] {
		pos := positionOf(key >> 1)
		if pos>>shift != number {
			number = pos >> shift
			chunk := r.v.pin(number)
			if chunk == nil {
				return false
			}
			mem = chunk.mem
		}
		m.sizes[i] = uint32(record.Scan(mem[pos-number<<shift:]))
	}
	return true
}

// deliver adds records of the batch to the view until the batch is used up or a limit is reached.
// It returns false if a chunk has left the ring.
func (r *read) deliver() bool {
	c, m, v := r.c, r.c.merge, r.v
	shift, last := c.s.ring.shift, min(r.fenceSeq, r.l.UpTo)
	var chunk *chunk
	number := ^uint64(0)
	for ; m.next < m.n; m.next++ {
		key, size := m.batch[m.next], int(m.sizes[m.next])
		pos := positionOf(key >> 1)
		if pos>>shift != number {
			number = pos >> shift
			if chunk = v.pin(number); chunk == nil {
				return false
			}
		}
		off := int(pos - number<<shift)
		rec := record.Record(chunk.mem[off : off+size])
		seq := rec.Seq()
		if seq > last {
			c.scanned, r.full = last, true
			return true
		}
		if key&1 != 0 && !c.m.Match(topic.ID(rec.Topic())) {
			r.filtered++
			if r.scan -= skipCost; r.scan <= 0 {
				m.next++
				c.moveBehind(pos, size, seq)
				return true
			}
		} else {
			if v.Count > 0 && (v.Bytes+size > r.l.Bytes || v.Count >= r.l.Count) ||
				!v.hasRoom(chunk, off) {
				r.full = true
				return true
			}
			v.add(chunk, off, off+size, 1, seq, seq)
		}
		c.moveBehind(pos, size, seq)
	}
	return true
}

// moveBehind moves the cursor behind a record.
func (c *Cursor) moveBehind(pos uint64, size int, seq uint64) {
	c.pos, c.posSeq, c.scanned = pos+uint64(size), seq+1, max(c.scanned, seq)
}
