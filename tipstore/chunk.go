package tipstore

import (
	"sort"
	"sync/atomic"
)

const (
	pinBits   = 24
	pinMask   = 1<<pinBits - 1
	noChunk   = 1<<(64-pinBits) - 1 // number of a chunk that is not part of the stream
	markEvery = 16 << 10            // least number of bytes between two marks
)

// chunk is a piece of the ring's memory. Its state tells which part of the stream it holds now.
//
//	state:  bits 24-63  number of the chunk in the stream (position >> shift), or noChunk
//	        bits  0-23  pins
//
// Invariant: only the writer changes the number. It changes it from noChunk to a number only if
// there are no pins, and from a number to noChunk whatever the pins. So a reader that adds a pin
// and reads the expected number in the same atomic operation may use mem until it unpins; see
// DESIGN.md.
type chunk struct {
	state atomic.Uint64
	kept  atomic.Int32  // pins for Limit.Archiving, which state does not count
	end   atomic.Uint32 // bytes in use; changes only while this is the newest chunk
	mem   []byte

	firstSeq  atomic.Uint64 // seq and time of the first record; valid as long as the number
	firstTime atomic.Int64

	// marks[:marked] are the places of some records in ascending order, at least markEvery bytes
	// apart. They do not change while the number is valid.
	marks  []mark
	marked atomic.Uint32

	beforeRenumber func() // tests set it; called just before the number changes
}

// mark is a place at which the search for a seq or a time can start.
type mark struct {
	off  uint32
	seq  uint64
	time int64
}

func newChunk(mem []byte) *chunk {
	c := &chunk{mem: mem, marks: make([]mark, len(mem)/markEvery+2)}
	c.state.Store(noChunk << pinBits)
	return c
}

// pin adds a pin. first reports whether there was none before; ok reports whether the chunk has the
// given number. If not, the caller must unpin at once.
func (c *chunk) pin(number uint64) (first, ok bool) {
	state := c.state.Add(1)
	return state&pinMask == 1, state>>pinBits == number
}

// unpin removes a pin and reports whether it was the last one.
func (c *chunk) unpin() (last bool) {
	return c.state.Add(^uint64(0))&pinMask == 0
}

// renumber changes the number and leaves the pins as they are. Only the writer calls it.
func (c *chunk) renumber(from, to uint64) {
	if c.beforeRenumber != nil {
		c.beforeRenumber()
	}
	c.state.Add((to - from) << pinBits)
}

// pinned loads state first, because a pin is added to kept before it leaves state.
func (c *chunk) pinned() bool { return c.state.Load()&pinMask != 0 || c.kept.Load() != 0 }

// begin makes the chunk part number of the stream. The chunk must have neither a number nor pins.
// Only the writer calls it.
func (c *chunk) begin(number, seq uint64, time int64) {
	c.end.Store(0)
	c.marked.Store(0)
	c.firstSeq.Store(seq)
	c.firstTime.Store(time)
	c.renumber(noChunk, number)
}

// addMark marks a record if the last mark is far enough behind. Only the writer calls it.
func (c *chunk) addMark(off uint32, seq uint64, time int64) {
	n := c.marked.Load()
	if n > 0 && off-c.marks[n-1].off < markEvery {
		return
	}
	c.marks[n] = mark{off, seq, time}
	c.marked.Store(n + 1)
}

// markBefore returns the last mark for which before returns true, or else the first mark. The chunk
// must be pinned and hold a record.
func (c *chunk) markBefore(before func(mark) bool) mark {
	marks := c.marks[:c.marked.Load()]
	i := sort.Search(len(marks), func(i int) bool { return !before(marks[i]) })
	return marks[max(i-1, 0)]
}
