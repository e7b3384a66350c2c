package tipstore

import (
	"iter"
	"sort"
	"sync/atomic"
)

// list is a posting list: a chain of blocks with the positions of records, from the oldest one in
// the ring to the newest. Only the writer changes it.
//
// Invariant: positions ascend along the list. head and tail are either both 0 or both name blocks
// of the list. Every block holds an entry before it is linked.
type list struct {
	last       uint64 // unit of the newest entry; see storeUnit
	beforeLast uint64 // unit of the entry before it; stored first
	head, tail uint32 // oldest and newest block; loaded and stored atomically

	// Only the writer uses these three.
	base  uint64 // base of the newest block
	count uint16 // entries in the newest block
	room  uint16 // entries that fit into the newest block; 0 if there is no block

	// Readers estimate costs with these two.
	closed atomic.Uint32 // entries in all blocks but the newest
	first  atomic.Uint64 // base of the oldest block
}

// entries returns the length of the list. Only the writer calls it.
func (l *list) entries() int { return int(l.closed.Load()) + int(l.count) }

// add appends the unit of a record. It reports whether that began a block.
func (l *list) add(p *pool, unit uint64, tag uint32) (extended bool) {
	storeUnit(&l.beforeLast, l.last)
	storeUnit(&l.last, unit)
	delta := unit - l.base
	if l.count == l.room || delta > maxDelta {
		l.extend(p, unit, tag)
		return true
	}
	storeEntry(p.ptr(ref(l.tail)).entry(uint32(l.count)), uint32(delta)<<tagBits|tag)
	l.count++
	return false
}

// extend starts a new block with the unit of a record.
func (l *list) extend(p *pool, unit uint64, tag uint32) {
	// At the pace of the last block, so many entries come until a delta overflows.
	reach := uint64(l.count) * maxDelta / (unit - l.base)
	class := classFor(uint32(min(uint64(l.closed.Add(uint32(l.count))), 2*reach)))
	r, b := p.alloc(class, unit-1, ref(l.tail))
	storeEntry(b.entry(0), 1<<tagBits|tag)
	if l.tail != 0 {
		atomic.StoreUint32(p.ptr(ref(l.tail)).next(), uint32(r))
	} else {
		l.first.Store(unit - 1)
		atomic.StoreUint32(&l.head, uint32(r))
	}
	atomic.StoreUint32(&l.tail, uint32(r))
	l.count, l.room, l.base = 1, uint16(classEntries[class]), unit-1
}

// classFor returns the class of the next block for a list with the given number of entries. The
// oldest and the newest block are half empty on average, so they must be small compared to the
// list.
func classFor(entries uint32) int {
	class := topClass
	for class > 0 && 2*classEntries[class] > entries {
		class--
	}
	return class
}

// drop frees the blocks in which all entries are below unit. The tail must have passed them.
func (l *list) drop(p *pool, unit uint64) {
	for l.head != 0 && l.first.Load() < unit {
		r := ref(l.head)
		b := p.ptr(r)
		entries := l.entriesIn(p, r)
		if l.first.Load()+uint64(b.loadDelta(entries-1)) >= unit {
			return
		}
		next := b.loadNext()
		atomic.StoreUint32(&l.head, uint32(next))
		if next == 0 {
			atomic.StoreUint32(&l.tail, 0)
			l.count, l.room, l.base = 0, 0, 0
		} else {
			atomic.StoreUint32(p.ptr(next).prev(), 0)
			base, _ := p.ptr(next).loadBase()
			l.first.Store(base)
			l.closed.Add(-entries)
		}
		p.free(r)
	}
}

// entriesIn returns the number of entries in a block. All but the newest are full, unless a delta
// would have overflowed. Only the writer calls it.
func (l *list) entriesIn(p *pool, r ref) uint32 {
	if r == ref(l.tail) {
		return uint32(l.count)
	}
	b := p.ptr(r)
	_, n := b.loadBase()
	if b.loadDelta(n-1) != 0 {
		return n
	}
	return uint32(sort.Search(int(n), func(i int) bool { return b.loadDelta(uint32(i)) == 0 }))
}

// units returns all entries. Only the writer calls it.
func (l *list) units(p *pool) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for r := ref(l.head); r != 0; r = p.ptr(r).loadNext() {
			b := p.ptr(r)
			base, _ := b.loadBase()
			for i := range l.entriesIn(p, r) {
				if !yield(base + uint64(b.loadDelta(i))) {
					return
				}
			}
		}
	}
}

// newest returns the newest entry, and whether all others are below unit. That is the usual case
// for a reader at the fence, who then need not look into the blocks.
func (l *list) newest(unit uint64) (last uint64, only bool) {
	last = atomic.LoadUint64(&l.last)
	return last, atomic.LoadUint64(&l.beforeLast) < unit
}

// guessedEntries is the number of entries up to which a guess is good enough for estimate.
const guessedEntries = 64

// estimate returns about how many entries are at or above unit. It returns 0 only if there is none
// below the fence that the caller has loaded.
func (l *list) estimate(p *pool, unit uint64) uint64 {
	last := atomic.LoadUint64(&l.last)
	if last < unit {
		return 0
	}
	closed, first := l.closed.Load(), l.first.Load()
	all := uint64(closed + classEntries[classFor(closed)]/2)
	if first >= unit {
		return all
	}
	guess := 1 + uint64(float64(all)*float64(last-unit)/float64(last-first))
	if guess <= guessedEntries || guess > all-all/8 {
		return guess
	}
	// The guess assumes an even pace, but the list may have had its burst before unit.
	s := source{list: l}
	if _, ok := s.seek(p, unit); !ok {
		return 1
	}
	from := s.next
	s.skipInBlock(last + 1)
	return 1 + uint64(s.later+s.next-from)
}
