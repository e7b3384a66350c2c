package seqlog

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/bugs"
)

const (
	// minReserve is how many bytes of a segment are allocated at first. The amount doubles from
	// there, so a small log has a small file.
	minReserve = 256 << 10
	// maxSpares is how many spare files are kept: a little more than a node cuts after a snapshot.
	maxSpares = 10
)

// buffers holds *[]byte for batches, so an idle log has none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. The entries must continue the log without a gap. An empty log
// may begin with any index but 0. After a crash, either all of the entries are there or none.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	first, from := l.last.first, l.last.next()
	if first == from {
		first = max(1, entries[0].Index)
		from = first
	}
	for i, e := range entries {
		if want := from + uint64(i); e.Index != want {
			return fmt.Errorf("store entry %d: the log continues with entry %d", e.Index, want)
		}
		if len(e.Data) > maxData || len(e.Extensions) > maxExtensions {
			return fmt.Errorf("store entry %d: %d bytes of data and %d of extensions, but the limits are %d and %d",
				e.Index, len(e.Data), len(e.Extensions), maxData, maxExtensions)
		}
	}
	return l.append(first, from, entries)
}

// DeleteRange implements raft.LogStore. The range must include the beginning or the end of the log.
// After a crash, either all of its entries are deleted or none. Other writes do not wait while
// files are removed.
func (l *Log) DeleteRange(low, high uint64) error {
	l.cutting.Lock()
	defer l.cutting.Unlock()
	if err := l.cut(low, high); err != nil {
		return err
	}
	err := l.retire()
	if err != nil {
		l.writing.Lock()
		defer l.writing.Unlock()
		l.failed = err
	}
	return err
}

func (l *Log) cut(low, high uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	switch first, last := l.bounds(); {
	case last == 0 || low > high || low > last || high < first:
		return l.failed
	case high >= last:
		return l.append(first, max(first, low), nil)
	case low <= first:
		return l.append(high+1, last+1, nil)
	default:
		return fmt.Errorf("delete entries %d to %d: they are in the middle of the log, which has entries %d to %d",
			low, high, first, last)
	}
}

// append adds a batch to the log. The caller must hold writing.
func (l *Log) append(first, from uint64, entries []*raft.Log) error {
	size := batchSize(entries)
	switch {
	case l.failed != nil:
		return l.failed
	case size > maxBatch:
		return fmt.Errorf("store %d entries: they have %d bytes, but the limit is %d", len(entries),
			size, maxBatch)
	}
	h := header{
		previous: l.last.sum,
		at:       l.last.end(),
		first:    first,
		from:     from,
		entries:  uint32(len(entries)),
		bytes:    uint32(size),
		cuts:     l.last.cuts,
	}
	if from < l.last.next() {
		h.cuts++
	}
	l.failed = l.write(h, entries)
	return l.failed
}

func (l *Log) write(h header, entries []*raft.Log) error {
	if l.tail == nil || int64(h.end().offset) > l.SegmentBytes {
		h.at = place{segment: h.at.segment + 1}
		if err := l.beginSegment(h.at.segment); err != nil {
			return err
		}
	}
	h.padToPage()
	if end := int64(h.end().offset); end > l.reserved {
		l.reserved = min(max(2*end, minReserve), l.SegmentBytes)
		l.tail.Reserve(l.reserved)
	}
	b := buffers.Get().(*[]byte)
	defer buffers.Put(b)
	*b = h.encode(*b, l.id, entries)
	if _, err := l.tail.WriteAt(*b, int64(h.at.offset)); err != nil {
		return err
	}
	if !bugs.NoFsync {
		if err := l.tail.Sync(); err != nil {
			return err
		}
	}
	l.apply(h)
	return l.writeMark(recentMark)
}

// beginSegment makes a new segment the tail. It uses a spare file if there is one.
func (l *Log) beginSegment(number uint32) error {
	path := pathOf(l.dir, segmentName, number)
	if spare, ok := l.takeSpare(); ok {
		// If somebody has deleted the spare file, Edit creates a new one.
		_ = l.FS.Rename(pathOf(l.dir, spareName, spare), path)
	}
	f, err := l.FS.Edit(path)
	if err != nil {
		return err
	}
	l.tail, l.reserved = f, 0
	l.mu.Lock()
	l.mu.segments = append(l.mu.segments, &segment{number: number, path: path, file: f})
	l.mu.Unlock()
	return l.FS.SyncDir(l.dir)
}

func (l *Log) takeSpare() (number uint32, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ok = len(l.mu.spares) > 0; ok {
		number, l.mu.spares = l.mu.spares[0], l.mu.spares[1:]
	}
	return number, ok
}

// retire turns the oldest segments into spare files or removes them, as long as they have no
// entries. It syncs the folder after each one, so a crash leaves no gap. The caller must hold
// cutting.
func (l *Log) retire() error {
	l.removeStale()
	l.writing.Lock()
	newest := l.last.at.segment
	l.writing.Unlock()
	for {
		s, keep := l.takeUnused(newest)
		if s == nil {
			return nil
		}
		err := s.file.Close()
		if err == nil && keep {
			err = l.FS.Rename(s.path, pathOf(l.dir, spareName, s.number))
		} else if err == nil {
			err = l.FS.Remove(s.path)
		}
		if err == nil {
			err = l.FS.SyncDir(l.dir)
		}
		if err != nil {
			return err
		}
		if keep {
			l.mu.Lock()
			l.mu.spares = append(l.mu.spares, s.number)
			l.mu.Unlock()
		}
	}
}

// takeUnused removes the oldest segment from the list and returns it, if it has no entries and is
// older than the segment with the newest batch. keep reports whether a spare file is wanted.
func (l *Log) takeUnused(newest uint32) (s *segment, keep bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if all := l.mu.segments; len(all) > 0 && all[0].number < newest && len(all[0].rows) == 0 {
		s, l.mu.segments = all[0], all[1:]
	}
	return s, len(l.mu.spares) < maxSpares
}

// Shrink removes the spare files, to make room on a disk that is nearly full.
func (l *Log) Shrink() {
	l.cutting.Lock()
	defer l.cutting.Unlock()
	l.mu.Lock()
	l.stale, l.mu.spares = append(l.stale, l.mu.spares...), nil
	l.mu.Unlock()
	l.removeStale()
}

func (l *Log) removeStale() {
	for _, number := range l.stale {
		_ = l.FS.Remove(pathOf(l.dir, spareName, number)) // it only takes space
	}
	l.stale = nil
}
