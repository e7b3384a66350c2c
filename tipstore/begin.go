package tipstore

import "fmt"

// Begin makes the tip continue at seq next: the next message must have that seq or, after a gap, a
// greater one. Earlier messages count as published but are not in the tip. Begin panics if a
// message with seq next or later was appended before. Only the writer may call it.
func (s *Store) Begin(next uint64) {
	next = max(next, 1)
	if next < s.ring.nextSeq {
		panic(fmt.Sprintf("tipstore: begin: seq %d is not above the last seq, %d", next,
			s.ring.nextSeq-1))
	}
	if s.ring.live > 0 {
		s.ring.skip(next)
	}
	s.ring.nextSeq = next
	s.ring.tail.store(next, s.ring.head)
	s.moveFence()
}

// ChunkBytes returns the size of a chunk, which is also the largest run that Append takes.
func (s *Store) ChunkBytes() int { return s.ring.chunkBytes() }
