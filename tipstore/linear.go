package tipstore

import (
	"math"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// linear scans the ring from the cursor's position to the fence or a limit.
func (r *read) linear() {
	c := r.c
	c.s.linearReads.Add(1)
	shift, from, count := c.s.ring.shift, c.posSeq, r.v.Count
	for c.pos < r.fencePos && !r.full && r.scan > 0 {
		number := c.pos >> shift
		chunk := r.v.pin(number)
		if chunk == nil {
			return
		}
		off, end := int(c.pos-number<<shift), r.visible(chunk, number)
		if off >= end {
			c.pos = (number + 1) << shift
			continue
		}
		if c.m.Everything() {
			end = r.scanAll(chunk, off, end)
		} else {
			end = r.scanMatching(chunk, off, end)
		}
		r.scan -= end - off
		c.pos += uint64(end - off)
		c.scanned = max(c.scanned, c.posSeq-1)
	}
	if n := c.posSeq - from; n >= nearRecords && uint64(r.v.Count-count)*denseShare >= n {
		c.scanTo = max(c.scanTo, c.scanned+1)
	}
}

// scanMatching adds the matching records in [off, end) of a pinned chunk to the view. It returns
// the offset at which it stopped.
func (r *read) scanMatching(chunk *chunk, off, end int) int {
	m, mem, seq := r.c.m, chunk.mem, r.c.posSeq
	last := min(r.fenceSeq, r.l.UpTo)
	stop := min(end, off+r.scan)
	bytes, count := r.l.Bytes-r.v.Bytes, r.l.Count-r.v.Count
	if r.v.Count == 0 {
		bytes = math.MaxInt // the first record always fits
	}
	start, first := -1, seq // offset and seq at which the current run of matches starts
	for off < stop && seq <= last {
		rec := mem[off:end]
		size := record.Scan(rec)
		if m.Match(topic.ID(record.Record(rec).Topic())) {
			if size > bytes || count <= 0 || start < 0 && !r.v.hasRoom(chunk, off) {
				r.full = true
				break
			}
			if start < 0 {
				start, first = off, seq
			}
			if bytes == math.MaxInt {
				bytes = r.l.Bytes
			}
			bytes -= size
			count--
		} else if start >= 0 {
			r.v.add(chunk, start, off, int(seq-first), first, seq-1)
			start = -1
		}
		off += size
		seq++
	}
	if start >= 0 {
		r.v.add(chunk, start, off, int(seq-first), first, seq-1)
	}
	r.full = r.full || seq > last
	r.c.posSeq = seq
	return off
}

// scanAll adds the records in [off, end) of a pinned chunk to the view. It does not look at each
// record: it jumps to the last mark within the limits and walks from there. It returns the offset
// at which it stopped.
func (r *read) scanAll(chunk *chunk, off, end int) int {
	from, last := r.c.posSeq, min(r.fenceSeq, r.l.UpTo)
	if !r.v.hasRoom(chunk, off) {
		r.full = true
		return off
	}
	bytes, count := r.l.Bytes-r.v.Bytes, uint64(r.l.Count-r.v.Count)
	far := uint32(min(end, off+max(bytes, 0)))
	to, seq := off, from
	if m := chunk.markBefore(func(m mark) bool {
		return m.off <= far && m.seq <= last && (m.seq <= from || m.seq-from <= count)
	}); m.seq > from {
		to, seq = int(m.off), m.seq
	}
	for to < end && seq <= last {
		next := to + record.Scan(chunk.mem[to:end])
		if fits := next-off <= bytes && seq-from < count; !fits && (r.v.Count > 0 || seq > from) {
			r.full = true
			break
		}
		to, seq = next, seq+1
	}
	if seq > from {
		r.v.add(chunk, off, to, int(seq-from), from, seq-1)
	}
	r.full = r.full || seq > last
	r.c.posSeq = seq
	return to
}
