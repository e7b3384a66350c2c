package tipstore

import (
	"math"
	"sync/atomic"
	"time"
)

// NoFloor is the floor of a tip that holds nothing back: every chunk may be reused.
const NoFloor = uint64(math.MaxUint64)

// floor tells how far the stream is archived. Chunks with messages above the floor are not reused.
// Instead the ring takes a bounded number of chunks beyond its size, and then the writer waits for
// the floor to rise.
//
//	oldest                                             newest
//	  | archived | sealed, not archived yet |   open    |
//	         floor                       sealed
//
// The writer never waits for open messages: they cannot be archived before more messages are
// appended.
type floor struct {
	archived atomic.Uint64 // last archived seq; later messages are held. NoFloor: none are held
	sealed   uint64        // last seq that can be archived now; only for the writer
	raised   chan struct{} // has capacity 1; signals that archived has changed

	waiting       atomic.Bool  // the writer waits now
	waits, waited atomic.Int64 // how often the writer waited, and for how many nanoseconds in all
}

func (f *floor) open() {
	f.archived.Store(NoFloor)
	f.raised = make(chan struct{}, 1)
}

// await waits until the messages up to seq are archived. It returns false at once if seq is not
// sealed, because then the wait could never end.
func (f *floor) await(seq uint64) bool {
	if f.archived.Load() >= seq {
		return true
	}
	if seq > f.sealed {
		return false
	}
	start := time.Now()
	f.waits.Add(1)
	f.waiting.Store(true)
	defer f.waiting.Store(false)
	for f.archived.Load() < seq {
		<-f.raised
	}
	f.waited.Add(int64(time.Since(start)))
	return true
}

// SetFloor says that the messages up to seq are archived. Later messages stay in the ring even if
// it grows beyond its size, and Append waits for a higher floor when Options.OverflowChunks are
// used up. Before the first call, and with NoFloor, nothing is held back.
func (s *Store) SetFloor(seq uint64) {
	f := &s.ring.floor
	f.archived.Store(seq)
	select {
	case f.raised <- struct{}{}:
	default:
	}
}

// Blocked reports whether Append waits for a higher floor.
func (s *Store) Blocked() bool { return s.ring.floor.waiting.Load() }

// SetSealed says that the messages up to seq, which must be published, can be archived. Append
// waits only for these. Only the writer may call SetSealed.
func (s *Store) SetSealed(seq uint64) { s.ring.floor.sealed = seq }

// makeRoom retires chunks until there is room for another one. Where the floor holds messages, it
// lets the ring grow beyond its size.
func (r *ring) makeRoom() {
	for r.live >= r.size {
		last := r.lastOfOldest()
		if r.floor.archived.Load() < last && r.live < r.size+r.overflow {
			break
		}
		if !r.floor.await(last) {
			break
		}
		r.moveTail()
		r.retireOldest()
	}
	if slots := *r.slots.Load(); r.live+1 >= len(slots) {
		r.growSlots(slots)
	}
}

// lastOfOldest returns the last seq of the oldest chunk. There must be at least two live chunks.
func (r *ring) lastOfOldest() uint64 { return r.find(r.first+1).firstSeq.Load() - 1 }

// growSlots doubles the number of slots. Readers that still use the old slots find old chunks there
// and notice it by their numbers.
func (r *ring) growSlots(old []atomic.Pointer[chunk]) {
	grown := make([]atomic.Pointer[chunk], 2*len(old))
	for number, n := r.first, r.live; n > 0; number, n = number+1, n-1 {
		grown[number%uint64(len(grown))].Store(r.find(number))
	}
	r.slots.Store(&grown)
}
