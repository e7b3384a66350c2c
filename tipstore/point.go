package tipstore

import "github.com/cantus-bus/cantus/internal/record"

// At appends to dst the padded record with the given seq, which must not be above the last visible
// one. It returns a *GoneError if the record has left the ring. It searches the chunks and their
// marks, then walks from the mark before the record.
func (s *Store) At(dst []byte, seq uint64) ([]byte, error) {
	err := s.Visit(seq, func(rec []byte) uint64 {
		dst = append(dst, rec...)
		return 0
	})
	return dst, err
}

// maxVisitWalk is the distance in seqs up to which walking to a record is cheaper than a search.
const maxVisitWalk = 64

// Visit is At for many records. It calls visit with the padded record of seq, which is valid during
// the call. visit must not block. It returns the next seq, a higher one that is visible, or 0 to
// end.
func (s *Store) Visit(seq uint64, visit func(rec []byte) (next uint64)) error {
	for {
		_, fencePos := s.fence.load()
		if first, _ := s.ring.tail.load(); seq < first {
			return &GoneError{Wanted: seq, Oldest: first}
		}
		pos, ok := s.locate(seq, fencePos)
		if !ok {
			continue // the ring moved on in the meantime
		}
		number := pos >> s.ring.shift
		c := s.ring.pin(number)
		if c == nil {
			continue
		}
		run := c.mem[pos-number<<s.ring.shift : c.end.Load()]
		for at := seq; len(run) > 0 && seq != 0 && seq-at <= maxVisitWalk; at++ {
			size := record.Scan(run)
			if at == seq {
				seq = visit(run[:size])
			}
			run = run[size:]
		}
		s.ring.unpin(c)
		if seq == 0 {
			return nil
		}
	}
}
