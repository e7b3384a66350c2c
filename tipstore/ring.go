package tipstore

import (
	"fmt"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/record"
)

// Positions count bytes of the stream as it is laid out in chunks. The index counts units of
// record.Align bytes, starting at 1, so that 0 can mean "none".
func unitOf(pos uint64) uint64      { return pos/record.Align + 1 }
func positionOf(unit uint64) uint64 { return (unit - 1) * record.Align }

// ring is the memory of the stream. Only the writer calls the methods here, except find, pin and
// unpin, which readers use.
//
//	position 0        1<<shift                                              head
//	         | retired |oldest| ...  live chunks, at most size of them ... |newest|
//	                   tail       (more only while the floor holds them)
//
// Invariant: the numbers of live chunks are consecutive, and there are fewer live chunks than
// slots. Chunk number n is in slots[n % len(slots)]. Records do not cross chunks, so the last bytes
// of a chunk may stay unused.
type ring struct {
	mem   memory
	shift uint
	size  int // most live chunks, unless the floor holds some
	floor floor

	// overflow is how many chunks beyond size the floor may hold before the writer waits. Only
	// messages that cannot be archived yet take more.
	overflow int
	// slots is replaced by a longer slice when it is too short. The length of a slice never
	// changes.
	slots atomic.Pointer[[]atomic.Pointer[chunk]]

	newest  *chunk // where the writer appends; nil before the first record
	first   uint64 // number of the oldest live chunk; the live chunks are first..last
	last    uint64
	live    int
	head    uint64 // position of the next record
	nextSeq uint64 // seq of the next record; 0 before the first
	free    []*chunk
	parked  []*chunk // retired while pinned; reused once unpinned

	tail pair // seq and position of the oldest record in the ring

	mapped      atomic.Int64 // all chunks, including spare ones
	pinnedCount atomic.Int64 // distinct chunks that are pinned now
	maxPinned   int64        // Options.SpareChunks
}

func (r *ring) open(chunks int, o Options) {
	r.mem.heap = o.heap || heapByDefault
	r.size = chunks
	r.maxPinned = int64(o.SpareChunks)
	for r.shift = 0; 1<<r.shift < o.ChunkBytes; r.shift++ {
	}
	r.floor.open()
	r.overflow = o.OverflowChunks
	count := 1
	for count < chunks+2 {
		count *= 2
	}
	slots := make([]atomic.Pointer[chunk], count)
	r.slots.Store(&slots)
	r.tail.store(1, 0)
}

func (r *ring) chunkBytes() int { return 1 << r.shift }

// find returns the chunk in the slot for number, or nil. The chunk may hold another part of the
// stream by now; only pin can tell.
func (r *ring) find(number uint64) *chunk {
	slots := *r.slots.Load()
	return slots[number%uint64(len(slots))].Load()
}

// pin keeps chunk number of the stream in memory until unpin. It returns nil if the chunk has left
// the ring or does not exist yet.
func (r *ring) pin(number uint64) *chunk {
	c := r.find(number)
	if c == nil {
		return nil
	}
	first, ok := c.pin(number)
	if first {
		r.pinnedCount.Add(1)
	}
	if !ok {
		r.unpin(c)
		return nil
	}
	return c
}

func (r *ring) unpin(c *chunk) {
	if c.unpin() {
		r.pinnedCount.Add(-1)
	}
}

// reserve makes room for n bytes in one chunk and returns the chunk and the offset in it. If the
// ring is full, it retires the oldest chunk.
func (r *ring) reserve(n int, seq uint64, time int64) (*chunk, uint32) {
	if n > r.chunkBytes() {
		panic(fmt.Sprintf("tipstore: append: a run of %d bytes does not fit into a chunk of %d; raise tip.chunk",
			n, r.chunkBytes()))
	}
	if r.nextSeq != 0 && seq != r.nextSeq {
		r.skip(seq)
	}
	if r.newest != nil {
		if end := r.newest.end.Load(); int(end)+n <= r.chunkBytes() {
			return r.newest, end
		}
	}
	r.advance(seq, time)
	return r.newest, 0
}

// skip drops all records because the stream continues at a later seq. No reader may cross the gap
// without noticing it.
func (r *ring) skip(seq uint64) {
	if seq < r.nextSeq {
		panic(fmt.Sprintf("tipstore: append: seq %d is not above the last seq, %d", seq,
			r.nextSeq-1))
	}
	r.head = (r.last + 1) << r.shift
	r.tail.store(seq, r.head)
	for r.live > 0 {
		r.retireOldest()
	}
	r.newest = nil
}

// advance starts the next chunk.
func (r *ring) advance(seq uint64, time int64) {
	number := uint64(0)
	if r.mapped.Load() > 0 {
		number = r.last + 1
	}
	r.makeRoom()
	c := r.takeChunk()
	if r.live == 0 {
		r.first = number
		r.tail.store(seq, number<<r.shift)
	}
	c.begin(number, seq, time)
	slots := *r.slots.Load()
	slots[number%uint64(len(slots))].Store(c)
	r.newest, r.last, r.head = c, number, number<<r.shift
	r.live++
}

// moveTail moves the tail past the oldest chunk. It must run before retireOldest: if a reader finds
// the tail at or below its position after a read, what it read was still valid.
func (r *ring) moveTail() {
	next := r.find(r.first + 1)
	r.tail.store(next.firstSeq.Load(), (r.first+1)<<r.shift)
}

// retireOldest takes the oldest chunk out of the stream. The tail must have passed it.
func (r *ring) retireOldest() {
	c := r.find(r.first)
	c.renumber(r.first, noChunk)
	r.first++
	r.live--
	if c.pinned() {
		r.parked = append(r.parked, c)
		return
	}
	r.free = append(r.free, c)
}

// takeChunk returns a chunk without number and pins: a free one, a parked one that is no longer
// pinned, or new memory. If the system has no memory left, it retires the oldest chunks, waiting
// until they are archived.
func (r *ring) takeChunk() *chunk {
	r.unpark()
	for len(r.free) == 0 {
		mem, err := r.mem.take(r.chunkBytes())
		if err == nil {
			r.mapped.Add(1)
			return newChunk(mem)
		}
		if r.live < 2 || !r.floor.await(r.lastOfOldest()) {
			panic(err)
		}
		r.moveTail()
		r.retireOldest()
	}
	c := r.free[len(r.free)-1]
	r.free = r.free[:len(r.free)-1]
	return c
}

// unpark frees the parked chunks that are no longer pinned.
func (r *ring) unpark() {
	kept := r.parked[:0]
	for _, c := range r.parked {
		if c.pinned() {
			kept = append(kept, c)
		} else {
			r.free = append(r.free, c)
		}
	}
	clear(r.parked[len(kept):])
	r.parked = kept
}
