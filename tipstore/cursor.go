package tipstore

import (
	"fmt"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// DefaultReadBytes is the limit of a read if Limit.Bytes is 0.
	DefaultReadBytes = 256 << 10
	// DefaultScanBytes is how much of the ring a read looks at if Limit.Scan is 0.
	DefaultScanBytes = 1 << 20
	// MaxParts is the greatest number of pieces in a View. One vectored write takes as many.
	MaxParts = 1024
)

// GoneError says that a position has left the ring. The records before Oldest must be read
// elsewhere.
type GoneError struct {
	Wanted uint64 // first seq not read yet
	Oldest uint64 // oldest seq in the ring
}

func (e *GoneError) Error() string {
	return fmt.Sprintf("tipstore: read: seq %d has left the tip; its oldest is %d", e.Wanted,
		e.Oldest)
}

// Limit bounds one read. A read returns at least one record if there is a match within Scan,
// whatever its size. It looks at no more than MaxParts pieces and may return less than the limit
// allows.
type Limit struct {
	Bytes int    // most bytes to return; 0 means DefaultReadBytes
	Count int    // most records to return; 0 means no limit
	UpTo  uint64 // last seq to read; 0 means up to the fence

	// Scan is how many bytes of the ring to look at. A read that reaches it returns with Scanned
	// advanced, even if it found no match. 0 means DefaultScanBytes.
	Scan int

	// Archiving says that the records are above the floor, and that the floor stays until the view
	// is released. The ring keeps them anyway, so they are never copied, and take no spare chunks.
	Archiving bool
}

func (l *Limit) normalize() {
	if l.Bytes <= 0 {
		l.Bytes = DefaultReadBytes
	}
	if l.Count <= 0 {
		l.Count = int(^uint(0) >> 1)
	}
	if l.UpTo == 0 {
		l.UpTo = ^uint64(0)
	}
	if l.Scan <= 0 {
		l.Scan = DefaultScanBytes
	}
}

// Cursor reads, in seq order, the records that a matcher accepts. Only one goroutine may use it at
// a time.
//
// Invariant: if placed, pos is the position of the record with seq posSeq, or the position at which
// that record will be. All matches up to scanned have been returned, and scanned+1 >= posSeq.
type Cursor struct {
	s        *Store
	m        *topic.Matcher
	placed   bool
	pos      uint64
	posSeq   uint64
	scanned  uint64
	reported uint64 // Scanned of the last read; at most scanned, which may pass UpTo

	merge  *merge // the current round; nil if there is none
	scanTo uint64 // a linear scan was chosen for the records up to this seq
}

// NewCursor returns a cursor that starts with the first match at or after seq next. The cursor
// takes ownership of the matcher.
func (s *Store) NewCursor(m *topic.Matcher, next uint64) *Cursor {
	next = max(next, 1)
	return &Cursor{s: s, m: m, posSeq: next, scanned: next - 1, reported: next - 1}
}

// Position returns the seq up to which all matches have been returned: Scanned of the last read.
func (c *Cursor) Position() uint64 { return c.reported }

// Close frees the cursor's memory. Its Views stay valid.
func (c *Cursor) Close() { c.endMerge() }

// nearRecords is how many records a cursor passes in the time that it takes to find a seq.
const nearRecords = 64

// Skip moves the cursor forward to seq. The caller must know that there is no match in between.
func (c *Cursor) Skip(seq uint64) {
	if seq > c.scanned {
		c.endMerge()
		c.scanned = seq
		c.placed = c.placed && seq < c.posSeq+nearRecords
	}
	c.reported = max(c.reported, seq)
}

// Read fills v with the next matches. It releases what v held before and reuses its slices.
//
// If Count is 0 and Scanned is at the fence or at UpTo, there are no more matches now. If Count is
// 0 and Scanned is lower, the caller should read on. The error is always a *GoneError, and then
// nothing was read.
func (c *Cursor) Read(v *View, l Limit) error {
	v.reset(&c.s.ring)
	l.normalize()
	r := read{c: c, v: v, l: l, scan: l.Scan}
	r.fenceSeq, r.fencePos = c.s.fence.load()
	err := r.run()
	if r.filtered > 0 {
		c.s.filtered.Add(r.filtered)
	}
	if err != nil {
		v.Release()
		c.s.gone.Add(1)
		return err
	}
	c.reported = max(c.reported, min(c.scanned, l.UpTo))
	v.Scanned = c.reported
	if v.finish(l.Archiving) {
		c.s.copied.Add(1)
	}
	return nil
}

// read is the state of one call of Read.
type read struct {
	c        *Cursor
	v        *View
	l        Limit
	scan     int // bytes of the ring that may still be looked at
	fenceSeq uint64
	fencePos uint64
	filtered uint64 // records of merged lists that did not match
	full     bool   // a limit is reached
}

func (r *read) run() error {
	tailSeq, _ := r.c.s.ring.tail.load()
	if err := r.c.checkGone(tailSeq); err != nil {
		return err
	}
	for !r.full && r.scan > 0 && r.c.scanned < min(r.fenceSeq, r.l.UpTo) {
		// If the last turn found that a chunk had left the ring, place tells whether the cursor's
		// position has left it too.
		if err := r.c.place(r.fencePos); err != nil {
			if r.v.Count > 0 {
				return nil // the next read returns the error
			}
			return err
		}
		if r.c.merge != nil || r.beginMerge() {
			r.merge()
		} else {
			r.linear()
		}
	}
	return nil
}

// checkGone returns a *GoneError if records after Position have left the ring, which begins with
// tailSeq.
func (c *Cursor) checkGone(tailSeq uint64) error {
	if c.reported+1 < tailSeq {
		return &GoneError{Wanted: c.reported + 1, Oldest: tailSeq}
	}
	return nil
}

// place makes sure that pos is at or above the tail. It returns a *GoneError if unread records have
// left the ring.
func (c *Cursor) place(fencePos uint64) error {
	for {
		tailSeq, tailPos := c.s.ring.tail.load()
		if err := c.checkGone(tailSeq); err != nil {
			return err
		}
		if c.placed {
			if c.pos < tailPos {
				c.endMerge()
				c.pos, c.posSeq = tailPos, tailSeq
			}
			return nil
		}
		if pos, ok := c.s.locate(c.scanned+1, fencePos); ok {
			c.pos, c.posSeq, c.placed = pos, c.scanned+1, true
		}
	}
}

// visible returns the end of the visible records in a pinned chunk.
func (r *read) visible(c *chunk, number uint64) int {
	if shift := r.c.s.ring.shift; r.fencePos>>shift == number {
		return int(r.fencePos - number<<shift)
	}
	return int(c.end.Load()) // the fence is in a later chunk, so the end is final
}
