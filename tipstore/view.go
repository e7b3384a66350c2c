package tipstore

// View is the result of one read: pieces of the ring in stream order. Each piece consists of whole
// padded records, and matches that are adjacent in the ring form one piece. The bytes must not be
// changed and are valid until Release. A View can be reused for further reads.
type View struct {
	Parts       [][]byte
	Count       int    // records in Parts
	Bytes       int    // sum of the lengths of Parts
	First, Last uint64 // seqs of the first and last record; 0 if there is none
	Scanned     uint64 // all matches up to this seq have been returned, by this read or earlier

	ring   *ring
	pins   []pinned
	kept   []*chunk // pins for Limit.Archiving
	buf    []byte   // holds the records if they were copied
	last   part     // the last element of Parts, which may still grow
	holder Holder   // keeps borrowed bytes valid
}

// Holder keeps bytes valid until Release.
type Holder interface{ Release() }

// Records holds records that were not read from the ring, for View.Borrow. The fields have the same
// meaning as those of View.
type Records struct {
	Parts       [][]byte
	Count       int
	Bytes       int
	First, Last uint64
	Scanned     uint64
	Held        Holder // released with the view; nil if the bytes need no release
}

// Borrow makes the view hold the records of r, as if a read of the ring had returned them.
func (v *View) Borrow(r Records) {
	v.Release()
	v.Parts = append(v.Parts, r.Parts...)
	v.Count, v.Bytes, v.First, v.Last, v.Scanned = r.Count, r.Bytes, r.First, r.Last, r.Scanned
	v.holder = r.Held
}

// pinned is a chunk that the view has pinned, and its number. Invariant: the numbers in View.pins
// ascend.
type pinned struct {
	number uint64
	chunk  *chunk
}

// part is the range of a chunk that an element of Parts covers.
type part struct {
	chunk    *chunk
	off, end int
}

// Release gives the bytes back to the ring, or to the Holder they were borrowed from. It may be
// called again, or on a View that was never filled.
func (v *View) Release() {
	for _, p := range v.pins {
		v.ring.unpin(p.chunk)
	}
	for _, c := range v.kept {
		c.kept.Add(-1)
	}
	v.kept = nil
	clear(v.pins)
	v.pins = v.pins[:0]
	clear(v.Parts)
	v.Parts = v.Parts[:0]
	v.last = part{}
	if v.holder != nil {
		v.holder.Release()
		v.holder = nil
	}
}

// reset prepares the view for a read.
func (v *View) reset(r *ring) {
	v.Release()
	v.ring = r
	v.Count, v.Bytes, v.First, v.Last = 0, 0, 0, 0
}

// pin pins chunk number of the stream until Release. It returns nil if the chunk has left the ring.
func (v *View) pin(number uint64) *chunk {
	for i := len(v.pins) - 1; i >= 0; i-- {
		if v.pins[i].number == number {
			return v.pins[i].chunk
		}
	}
	c := v.ring.pin(number)
	if c != nil {
		v.pins = append(v.pins, pinned{number, c})
	}
	return c
}

// add appends the count records with seqs first to last, which are at [off, end) of a pinned chunk.
func (v *View) add(c *chunk, off, end, count int, first, last uint64) {
	if v.Count == 0 {
		v.First = first
	}
	v.Last = last
	v.Count += count
	v.Bytes += end - off
	if v.last.chunk == c && v.last.end == off {
		v.last.end = end
		v.Parts[len(v.Parts)-1] = c.mem[v.last.off:end:end]
		return
	}
	v.last = part{c, off, end}
	v.Parts = append(v.Parts, c.mem[off:end:end])
}

// hasRoom reports whether a record at off of a chunk can be added without exceeding MaxParts.
func (v *View) hasRoom(c *chunk, off int) bool {
	return len(v.Parts) < MaxParts || v.last.chunk == c && v.last.end == off
}

// finish ends a read. It keeps the pins if the view has records and the ring can spare the chunks.
// Otherwise it copies the records and unpins. It reports whether it copied any.
func (v *View) finish(archiving bool) (copied bool) {
	for n := len(v.pins); n > 0 && v.pins[n-1].chunk != v.last.chunk; n-- {
		v.ring.unpin(v.pins[n-1].chunk) // the view has no record of this chunk
		v.pins = v.pins[:n-1]
	}
	if archiving {
		for _, p := range v.pins {
			p.chunk.kept.Add(1)
			v.kept = append(v.kept, p.chunk)
			v.ring.unpin(p.chunk)
		}
		v.pins = v.pins[:0]
		return false
	}
	if v.Count > 0 && v.ring.pinnedCount.Load() <= v.ring.maxPinned {
		return false
	}
	copied = v.Count > 0
	v.buf = v.buf[:0]
	for _, p := range v.Parts {
		v.buf = append(v.buf, p...)
	}
	bytes := len(v.buf)
	v.Release()
	if copied {
		v.Parts = append(v.Parts, v.buf[:bytes:bytes])
	}
	return copied
}
