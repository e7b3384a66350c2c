package tipstore

import "sync/atomic"

// source walks one posting list for one reader, without locks, while the writer changes the list.
// Four rules make that safe:
//
//  1. The writer stores a posting before it stores the fence, and a reader ignores postings at or
//     above the fence that it loaded. So an empty entry means the end of the list, unless the block
//     has a next one. The writer links a next block only when it has finished with this one, so the
//     reader then looks at the entry again.
//  2. Blocks are not unmapped before Close, so a stale reference is safe to load through. The
//     generation of a cell changes before a block in it is reused. If it is the same after the
//     loads, the values were valid. Nothing loaded is used as a reference or an index before that
//     check.
//  3. The tail moves before any block is freed. After each batch of postings, the cursor compares
//     its position with the tail once. If the tail has not passed it, no posting that matters was
//     freed, so the batch is right and complete. Otherwise the batch is dropped. A list that the
//     cursor has read to its end may lose its block at any time, so the generation is checked
//     whenever the cursor returns to it.
//  4. Blocks are freed in list order. If a block is still valid after the reader has loaded the
//     next block's generation, the next one was valid too.
//
// Invariant: all entries of the list before the current place (block, next) are ignored, or below
// every unit sought so far. As long as gen has the value seen, the block still belongs to this
// list.
type source struct {
	block   blockPtr // nil pointer if the source has no place yet
	gen     *uint32  // generation of the block's cell
	seen    uint32   // its value when the source entered the block
	next    uint32   // index of the current entry
	room    uint32   // number of entries that fit into the block
	base    uint64
	list    *list
	later   uint32 // room of the blocks that start has walked back over
	ignored tagSet // entries with these tags are passed as if they were not there
	partial bool   // the list may hold records that do not match
}

// valid reports whether the block was not freed since the source entered it.
func (s *source) valid() bool { return atomic.LoadUint32(s.gen) == s.seen }

// enter moves the source to the start of block r. The caller must check afterwards that r belonged
// to the list.
func (s *source) enter(p *pool, r ref) {
	s.block, s.gen, s.next = p.ptr(r), p.gen(r), 0
	s.seen = atomic.LoadUint32(s.gen)
}

// seek moves the source to the first unit at or above want and returns it. ok is false if there is
// none yet.
func (s *source) seek(p *pool, want uint64) (unit uint64, ok bool) {
	for {
		if s.block.p == nil && !s.start(p, want) {
			return 0, false
		}
		unit, ok, valid := s.skip(p, want)
		if valid {
			return unit, ok
		}
		s.block.p = nil
	}
}

// start places the source in the last block that begins below want, or else in the oldest one. It
// walks back from the newest block, so it passes only blocks that are wanted. It returns false if
// the list is empty.
func (s *source) start(p *pool, want uint64) bool {
	end := &s.list.tail
	if s.list.first.Load() >= want-1 {
		end = &s.list.head
	}
	for {
		r := ref(atomic.LoadUint32(end))
		if r == 0 {
			s.block.p = nil
			return false
		}
		if s.enterBy(p, r, end) && s.walkBack(p, want) {
			return true
		}
	}
}

// walkBack moves back to a block that begins below want or is the oldest. It returns false if a
// block was freed in the meantime.
func (s *source) walkBack(p *pool, want uint64) bool {
	for s.base >= want {
		s.later += s.room
		later := *s
		r := ref(atomic.LoadUint32(later.block.prev()))
		if valid := later.valid(); !valid || r == 0 {
			return valid
		}
		if !s.enterBy(p, r, later.block.prev()) || !later.valid() {
			return false
		}
	}
	return true
}

// enterBy enters block r, which was loaded from link: an end of the list, or prev of the next
// block. It returns false if link has changed. The writer changes it before it frees the block.
//
// It loads the base after it has seen the block in link, and before it finds the generation
// unchanged. So the block belonged to the list from the one to the other, even if it had been freed
// and reused before.
func (s *source) enterBy(p *pool, r ref, link *uint32) bool {
	s.enter(p, r)
	if ref(atomic.LoadUint32(link)) != r {
		return false
	}
	s.base, s.room = s.block.loadBase()
	return s.valid()
}

// skip moves forward to the first entry at or above want. valid is false if the block was freed in
// the meantime.
func (s *source) skip(p *pool, want uint64) (unit uint64, ok, valid bool) {
	for {
		unit, ok = s.skipInBlock(want)
		if ok {
			return unit, true, s.valid()
		}
		if moved, valid := s.nextBlock(p); !moved || !valid {
			return 0, false, valid
		}
	}
}

// skipInBlock moves to the first entry of the block at or above want, or to the end of the written
// entries.
func (s *source) skipInBlock(want uint64) (unit uint64, ok bool) {
	lo, hi := s.next, s.room
	if lo < hi {
		// The next entry is usually the one.
		if delta := s.block.loadDelta(lo); delta == 0 || s.base+uint64(delta) >= want {
			return s.peek()
		}
		lo++
	}
	for lo < hi {
		mid := (lo + hi) / 2
		if delta := s.block.loadDelta(mid); delta != 0 && s.base+uint64(delta) < want {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	s.next = lo
	return s.peek()
}

// peek passes ignored entries and returns the current one, if it is written.
func (s *source) peek() (unit uint64, ok bool) {
	for ; s.next < s.room; s.next++ {
		if e := s.block.loadEntry(s.next); e == 0 || s.ignored>>(e%tagCount)&1 == 0 {
			return s.base + uint64(e>>tagBits), e != 0
		}
	}
	return 0, false
}

// nextBlock moves to the next block if there is one and this block is exhausted.
func (s *source) nextBlock(p *pool) (moved, valid bool) {
	next := s.block.loadNext()
	if !s.valid() {
		return false, false
	}
	if next == 0 {
		return false, true
	}
	if _, ok := s.peek(); ok {
		// The writer added entries to this block before it linked the next one.
		return true, true
	}
	gen, seen := s.gen, s.seen
	s.enter(p, next)
	s.base, s.room = s.block.loadBase()
	// Blocks are freed in list order. If this block has not been freed yet, the next one had not
	// been freed either when its generation was loaded.
	return true, atomic.LoadUint32(gen) == seen
}
