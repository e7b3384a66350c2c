package tipstore

import (
	"sync/atomic"
	"unsafe"
)

// A block holds the positions of some records of a posting list:
//
//	 0 u64 base   bits 0-61: unit of the first record, minus 1; bits 62-63: class
//	 8 u32 next   reference to the list's next block, or 0
//	12 u32 prev   reference to the block before it, or 0
//	16 u32 entry  for each record; 0 means not written yet. Bits 5-31: delta, which is its unit
//	              minus base, and ascends; bits 0-4: tag of its topic
//	   ...
//
// A block of the largest class takes a whole cell of the pool. Smaller blocks share a cell, so that
// a list with one message costs 48 bytes and not 4 KiB. A reference counts units of 16 bytes:
// its upper 16 bits are the slab, its lower 16 bits the place in the slab.
//
//	slab:  64 units of generations (a u32 for each cell), then cells of 257 units
//
// The generation of a cell counts how often a block in it was freed. It is stored apart from the
// blocks, so that nothing else is ever written there, however the cell is split later.
const (
	unitBytes   = 16
	slabUnits   = 1 << 16
	slabBytes   = slabUnits * unitBytes // 1 MiB
	genUnits    = 64
	headerUnits = 1
	cellUnits   = headerUnits + BlockEntries*4/unitBytes
	slabCells   = (slabUnits - genUnits) / cellUnits

	// BlockEntries is the number of positions in a full block of the largest class.
	BlockEntries = 1024

	classShift = 62
	baseMask   = 1<<classShift - 1
)

// classEntries are the sizes of blocks in entries, ascending. They are chosen so that 85, 15, 4 or
// 1 blocks fill a cell.
var classEntries = [...]uint32{8, 64, 252, BlockEntries}

const (
	classes  = 4
	topClass = classes - 1
)

func classUnits(class int) uint32 { return headerUnits + classEntries[class]*4/unitBytes }

// ref is a reference to a block; 0 means none.
type ref uint32

// blockPtr points at the header of a block. Loading through it is safe at any time until Close,
// because slabs are not unmapped before. The generation tells whether the loaded values are valid:
// nothing may be used as a reference or an index before the generation was found unchanged after
// the load.
type blockPtr struct{ p unsafe.Pointer }

func (b blockPtr) base() *uint64 { return (*uint64)(b.p) }
func (b blockPtr) next() *uint32 { return (*uint32)(unsafe.Add(b.p, 8)) }
func (b blockPtr) prev() *uint32 { return (*uint32)(unsafe.Add(b.p, 12)) }

func (b blockPtr) entry(i uint32) *uint32 {
	return (*uint32)(unsafe.Add(b.p, unitBytes+uintptr(i)*4))
}

func (b blockPtr) loadNext() ref             { return ref(atomic.LoadUint32(b.next())) }
func (b blockPtr) loadEntry(i uint32) uint32 { return atomic.LoadUint32(b.entry(i)) }
func (b blockPtr) loadDelta(i uint32) uint32 { return b.loadEntry(i) >> tagBits }

// loadBase returns the base and the number of entries that fit into the block.
func (b blockPtr) loadBase() (base uint64, room uint32) {
	v := atomic.LoadUint64(b.base())
	return v & baseMask, classEntries[v>>classShift]
}

// pool owns all blocks. Only the writer allocates and frees; readers only turn references into
// pointers.
//
// Invariant: a cell is free (in freeCells), or one block of the top class, or split into pieces for
// blocks of one smaller class. A split cell with a free piece is in the partial list of its class.
// A split cell without used pieces goes back to freeCells.
type pool struct {
	mem       memory
	slabs     atomic.Pointer[[]unsafe.Pointer]
	freeCells []uint32       // cell numbers
	cells     []cell         // by cell number, which is slab*slabCells + place in the slab
	partial   [classes]int32 // first cell of each class with a free piece; -1 if there is none

	total atomic.Int64 // number of cells
	spare atomic.Int64 // number of cells in freeCells
}

// cell is what the writer knows about a cell.
type cell struct {
	freePiece  uint32 // reference of the first freed piece, linked by the pieces' next; 0: none
	used       uint16 // number of pieces in use
	carved     uint16 // number of pieces that have been used since the split; the rest is untouched
	class      int8
	prev, next int32 // neighbors in the partial list; -1: none
}

func (p *pool) open(heap bool) {
	p.mem.heap = heap
	p.slabs.Store(new([]unsafe.Pointer))
	for i := range p.partial {
		p.partial[i] = -1
	}
}

func (p *pool) ptr(r ref) blockPtr {
	slab := (*p.slabs.Load())[r/slabUnits]
	return blockPtr{unsafe.Add(slab, uintptr(r%slabUnits)*unitBytes)}
}

// gen returns the generation of the cell that holds a block.
func (p *pool) gen(r ref) *uint32 {
	slab := (*p.slabs.Load())[r/slabUnits]
	return (*uint32)(unsafe.Add(slab, uintptr((r%slabUnits-genUnits)/cellUnits)*4))
}

func cellOf(r ref) uint32 {
	return uint32(r)/slabUnits*slabCells + (uint32(r)%slabUnits-genUnits)/cellUnits
}

func cellRef(n uint32) ref {
	return ref(n/slabCells*slabUnits + genUnits + n%slabCells*cellUnits)
}

// grow adds a slab of free cells.
func (p *pool) grow() {
	mem, err := p.mem.take(slabBytes)
	if err != nil {
		panic(err)
	}
	old := *p.slabs.Load()
	slabs := append(old[:len(old):len(old)], unsafe.Pointer(&mem[0]))
	p.slabs.Store(&slabs)
	first := uint32(len(old) * slabCells)
	for i := slabCells; i > 0; i-- {
		p.freeCells = append(p.freeCells, first+uint32(i-1))
	}
	p.cells = append(p.cells, make([]cell, slabCells)...)
	p.total.Add(slabCells)
	p.spare.Add(slabCells)
}

func (p *pool) takeCell() uint32 {
	if len(p.freeCells) == 0 {
		p.grow()
	}
	n := p.freeCells[len(p.freeCells)-1]
	p.freeCells = p.freeCells[:len(p.freeCells)-1]
	p.spare.Add(-1)
	return n
}

func (p *pool) putCell(n uint32) {
	p.freeCells = append(p.freeCells, n)
	p.spare.Add(1)
}

// alloc returns an empty block that is not linked yet.
func (p *pool) alloc(class int, base uint64, prev ref) (ref, blockPtr) {
	r := p.allocRef(class)
	b := p.ptr(r)
	atomic.StoreUint64(b.base(), base|uint64(class)<<classShift)
	atomic.StoreUint32(b.next(), 0)
	atomic.StoreUint32(b.prev(), uint32(prev))
	clearEntries(b, classEntries[class])
	return r, b
}

func (p *pool) allocRef(class int) ref {
	if class == topClass {
		n := p.takeCell()
		p.cells[n] = cell{class: topClass, used: 1, carved: 1}
		return cellRef(n)
	}
	n := p.partial[class]
	if n < 0 {
		n = int32(p.takeCell())
		p.cells[n] = cell{class: int8(class)}
		p.link(class, n)
	}
	c := &p.cells[n]
	var r ref
	if c.freePiece != 0 {
		r = ref(c.freePiece)
		c.freePiece = atomic.LoadUint32(p.ptr(r).next())
	} else {
		r = cellRef(uint32(n)) + ref(uint32(c.carved)*classUnits(class))
		c.carved++
	}
	c.used++
	if c.full() {
		p.unlink(class, n)
	}
	return r
}

// full reports whether no piece is free.
func (c *cell) full() bool {
	return c.freePiece == 0 && (uint32(c.carved)+1)*classUnits(int(c.class)) > cellUnits
}

// free takes a block back. It changes the generation before anything else in the block. So if a
// reader finds the generation unchanged after loading, it has read the block as it was.
func (p *pool) free(r ref) {
	b := p.ptr(r)
	atomic.AddUint32(p.gen(r), 1)
	n := cellOf(r)
	c := &p.cells[n]
	class := int(c.class)
	if class == topClass {
		p.putCell(n)
		return
	}
	if c.full() {
		p.link(class, int32(n))
	}
	atomic.StoreUint32(b.next(), c.freePiece)
	c.freePiece = uint32(r)
	c.used--
	if c.used == 0 {
		p.unlink(class, int32(n))
		p.putCell(n)
	}
}

// link adds a cell to the partial list of its class.
func (p *pool) link(class int, n int32) {
	head := p.partial[class]
	p.cells[n].prev, p.cells[n].next = -1, head
	if head >= 0 {
		p.cells[head].prev = n
	}
	p.partial[class] = n
}

// unlink removes a cell from the partial list of its class.
func (p *pool) unlink(class int, n int32) {
	c := &p.cells[n]
	if c.prev >= 0 {
		p.cells[c.prev].next = c.next
	} else {
		p.partial[class] = c.next
	}
	if c.next >= 0 {
		p.cells[c.next].prev = c.prev
	}
}

// bytes returns the memory of all blocks, including free ones.
func (p *pool) bytes() int64 { return int64(len(*p.slabs.Load())) * slabBytes }
