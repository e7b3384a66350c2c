package subtree

import (
	"fmt"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// fileCost is how many bytes of Limit.Scan it takes to enter a file, even if nothing in it matches.
// skipCost is how many it takes to skip one.
const fileCost, skipCost = 32 << 10, 1 << 10

// Cursor reads the messages that a matcher accepts, in seq order. It belongs to one goroutine.
// Between reads it holds no file: a file that a rewrite replaces is removed at once, and the
// cursor goes on in the new file.
//
// Invariant: every match at or below scanned was returned.
type Cursor struct {
	s        *Store
	m        *topic.Matcher
	scanned  uint64
	reported uint64 // View.Scanned of the last read
	brief    bool   // few records will be read

	// group holds the cursors with the same filters in the same file. It is nil if the cursor is in
	// no file.
	group *group
	// merge reads the file for this cursor alone. It is nil if nothing was read yet, or if the
	// group reads together.
	merge *merge
	pos   chunkPos // in the group's chunks

	targets targets // of the filters
}

// merge reads one file for a cursor or a group.
type merge struct {
	histfile.Merge
	scanned uint64 // every match up to this seq was consumed
}

// NewCursor returns a cursor whose first record is the first match with a seq of at least next. The
// matcher belongs to the cursor from now on. The caller must close the cursor.
func (s *Store) NewCursor(m *topic.Matcher, next uint64) *Cursor {
	next = max(next, 1)
	return &Cursor{s: s, m: m, scanned: next - 1, reported: next - 1}
}

// newReader returns a Reader that counts for Store.ReadStats.
func (s *Store) newReader() histfile.Reader {
	return histfile.Reader{Op: "read", Cache: s.cache, Totals: &s.totals}
}

func (c *Cursor) newMerge() *merge {
	return &merge{Merge: histfile.Merge{
		Reader: c.s.newReader(),
		Budget: c.s.options.CursorBytes,
		Brief:  c.brief,
	}}
}

// Position returns the last seq looked at, which is View.Scanned of the last read.
func (c *Cursor) Position() uint64 { return c.reported }

// Rest gives up the memory that the cursor holds, and keeps its position. It is for readers that
// pause.
func (c *Cursor) Rest() {
	c.leave()
	c.merge, c.targets = nil, targets{}
}

// Close gives up the cursor's memory. Views stay valid.
func (c *Cursor) Close() { c.Rest() }

// leave makes the cursor leave the file that it is in.
func (c *Cursor) leave() {
	if c.merge != nil {
		c.merge.Reset()
	}
	c.pos = chunkPos{}
	if c.group != nil {
		c.s.groups.leave(c.group)
		c.group = nil
	}
}

// Read fills v with the next matches and reuses its buffer. If Count is 0 and Scanned is at least
// UpTo or the last of Bounds, there is nothing more now. If Count is 0 and Scanned is lower, call
// Read again. It returns a *GoneError, a *CorruptError or ErrTableBehind only if it has read
// nothing; the position does not change then.
func (c *Cursor) Read(v *View, l Limit) error {
	v.reset(&c.s.views)
	l.setDefaults()
	r := read{c: c, v: v, l: l, scan: l.Scan}
	// After an error, what was read before it is good. The next read meets the error again.
	if err := r.run(); err != nil && v.Count == 0 {
		return err
	}
	c.reported = max(c.reported, min(c.scanned, l.UpTo))
	v.finish(c.reported)
	return nil
}

// read is one call of Read.
type read struct {
	c    *Cursor
	v    *View
	l    Limit
	scan int  // bytes that may still be looked at
	full bool // a limit was reached
}

// run reads file after file up to a limit.
func (r *read) run() error {
	c := r.c
	first, last := c.s.Bounds()
	if c.scanned+1 < first {
		return &GoneError{Wanted: c.scanned + 1, Oldest: first}
	}
	upTo := min(last, r.l.UpTo)
	for !r.full && r.scan > 0 && c.scanned < upTo {
		if c.skip(upTo) {
			r.scan -= skipCost
			continue
		}
		f, err := c.s.acquireAt(c.scanned + 1)
		if err == nil && f == nil {
			first, _ = c.s.Bounds()
			return &GoneError{Wanted: c.scanned + 1, Oldest: first}
		}
		if err != nil {
			c.leave()
			return err
		}
		err = r.readFile(f, upTo)
		retired := c.s.isRetired(f)
		c.s.release(f)
		if err != nil {
			c.leave()
			if retired {
				continue // the file may have been replaced because it was damaged: read the new one
			}
			return c.s.noteDamage(f, err)
		}
	}
	return nil
}

// readFile reads one file up to its end or a limit.
func (r *read) readFile(f *file, upTo uint64) (err error) {
	c := r.c
	if c.group == nil || c.group.f != f {
		c.leave()
		c.group = c.s.groups.join(f, c.m)
	}
	if c.group.shared.Load() {
		err = r.readShared(f, min(upTo, f.Meta.LastSeq))
	} else {
		err = r.readAlone(f, upTo)
	}
	if c.scanned == f.Meta.LastSeq {
		c.leave()
	}
	return err
}

// readAlone reads with the cursor's own merge.
func (r *read) readAlone(f *file, upTo uint64) error {
	c := r.c
	if c.merge == nil {
		c.merge = c.newMerge()
	}
	err := r.pull(c.merge, f, upTo)
	if c.merge.File() == f.File {
		c.scanned = max(c.scanned, min(c.merge.scanned, upTo))
	}
	return err
}

// pull copies matches from a merge to the view, up to a limit. If the merge is not at the cursor's
// place in the file, it enters the file first.
func (r *read) pull(m *merge, f *file, upTo uint64) (err error) {
	before, cost := m.Bytes, 0
	if m.File() != f.File || m.scanned != r.c.scanned {
		if err := r.c.enter(m, f); err != nil {
			return err
		}
		cost = fileCost
	}
	for err == nil && !r.full && cost+int(m.Bytes-before) < r.scan && m.Low() <= upTo {
		var records []byte
		var bound uint64
		if records, bound, err = m.Head(); len(records) > 0 {
			err = r.deliver(m, records, min(bound, upTo))
		}
	}
	r.scan -= cost + int(m.Bytes-before)
	// No match below Low is left.
	m.scanned = max(m.scanned, min(m.Low()-1, f.Meta.LastSeq, upTo))
	return err
}

// deliver copies records to the view, up to a seq and the limits.
func (r *read) deliver(m *merge, records []byte, stop uint64) (err error) {
	v := r.v
	everything := r.c.m.Everything()
	n, count, last := 0, 0, m.scanned
	for n < len(records) {
		rec := records[n:]
		seq, size := record.Record(rec).Seq(), record.Scan(rec)
		if seq > stop {
			break
		}
		if v.Count+count > 0 && (v.Bytes+n+size > r.l.Bytes || v.Count+count >= r.l.Count) {
			r.full = true
			break
		}
		if everything && seq != last+1 {
			err = &CorruptError{Op: "read", File: m.File().Name,
				Rule: fmt.Sprintf("seq %d where seq %d is expected", seq, last+1)}
			break
		}
		n, count, last = n+size, count+1, seq
	}
	if n > 0 {
		v.add(records[:n], count, record.Record(records).Seq(), last)
		m.Consume(n, last)
		m.scanned = last
	}
	return err
}
