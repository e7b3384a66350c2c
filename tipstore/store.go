package tipstore

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Store is the tip: the ring, the index, the fence and the watches.
//
// One goroutine, the writer, calls Append and Publish. All other methods are safe for concurrent
// use between Open and Close, unless they say otherwise. They never wait for the writer and never
// make it wait, except that Append may wait for SetFloor.
type Store struct {
	table   *topic.Table
	ring    ring
	index   index
	indexed bool

	// alwaysMerge makes cursors merge without comparing costs, for benchmarks and tests. It must
	// not change while a cursor reads.
	alwaysMerge bool

	// fence holds the last visible seq and the position after it. Invariant: all records below the
	// position, and their postings, were written before the fence was stored.
	fence pair

	watches watches

	indexReads, linearReads, filtered, gone, copied atomic.Uint64
}

// Open returns an empty tip for the topics of t. It takes memory as the stream grows.
func Open(o Options, t *topic.Table) (*Store, error) {
	chunks, err := o.normalize()
	if err != nil {
		return nil, err
	}
	s := &Store{table: t, indexed: !o.IndexOff}
	s.ring.open(chunks, o)
	s.index.open(t, &s.ring, cmp.Or(o.lists, defaultListSizes))
	s.watches.open(t)
	return s, nil
}

// Close frees all memory. No Cursor, View or Watch of the store may be used after it.
func (s *Store) Close() error {
	return errors.Join(s.ring.mem.release(), s.index.pool.mem.release())
}

// Append copies a validated run of count records into the ring, in one piece. It stamps each record
// with its topic id, its seq (firstSeq, firstSeq+1, ...) and time, which is in unix nanoseconds and
// must not decrease. A record whose topic number has record.NewTopic set names an element of
// newTopics by its index. Append returns the records as they are in the ring, valid until the next
// call. Readers see them after Publish.
//
// If firstSeq is greater than the next seq, the stream has a gap, and everything before the gap
// leaves the ring. Append waits only as described at SetFloor.
func (s *Store) Append(run []byte, count int, newTopics []topic.ID, firstSeq uint64,
	time int64) []byte {
	if count == 0 {
		return nil
	}
	s.index.sweep(len(run))
	chunk, off := s.ring.reserve(len(run), firstSeq, time)
	stored := chunk.mem[off : int(off)+len(run) : int(off)+len(run)]
	copy(stored, run)
	w := stamper{s: s, chunk: chunk, newTopics: newTopics, time: time}
	w.stamp(stored, off, firstSeq)
	chunk.end.Store(off + uint32(len(run)))
	s.ring.head += uint64(len(run))
	s.ring.nextSeq = firstSeq + uint64(count)
	if invariants {
		s.mustCheck()
	}
	return stored
}

// Publish makes all appended records visible and wakes the watches whose filters match them.
func (s *Store) Publish() {
	if seq, _ := s.fence.load(); s.ring.nextSeq > seq+1 {
		s.moveFence()
	}
}
