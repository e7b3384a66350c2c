package seqlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"
)

// readAhead is how many bytes a scan reads at once while batches are small.
const readAhead = 256 << 10

// scan builds the index of a log from its files. It reads the header and the rows of each batch. It
// reads bodies only after the mark, where a batch may be torn. GetLog checks the others.
type scan struct {
	log    *Log
	mark   mark
	damage error // the first that was found

	seg   *segment // being read
	size  int64    // of seg
	buf   []byte   // the bytes of seg from bufAt on
	bufAt int64
	err   error // the first error of the disk
}

func newScan(o Options) *scan {
	return &scan{log: &Log{Options: o, dir: filepath.Dir(o.Head), failed: errReadOnly}}
}

// readHead reads the id and the mark. If the head file is missing or damaged, the id is taken from
// the first batch.
func (s *scan) readHead(segments []uint32) error {
	l := s.log
	b, err := readHead(l.FS, l.Head)
	if errors.Is(err, fs.ErrNotExist) {
		err = damaged(l.Head, "the file is missing")
	} else if err == nil {
		if l.id, s.mark, err = decodeHead(b); err != nil {
			err = fmt.Errorf("%s: %w", l.Head, err)
		}
	}
	if !errors.Is(err, ErrDamaged) || len(segments) == 0 {
		return err
	}
	s.damage, l.HeadLost = err, err
	b, err = readHead(l.FS, pathOf(l.dir, segmentName, segments[0]))
	if err != nil || !claims(b, place{segment: segments[0]}) {
		return s.damage
	}
	l.id = idOf(b)
	return nil
}

// run reads all files. It notes damage and goes on if it can, and returns all other errors.
func (s *scan) run() error {
	l := s.log
	numbers, err := list(l.FS, l.dir, segmentName)
	if err != nil {
		return err
	}
	if err := s.readHead(numbers); err != nil {
		return err
	}
	for i, number := range numbers {
		if i > 0 && l.last.at.segment != number-1 {
			s.note(number-1, "the file is missing or has no batch")
		}
		if err := s.readSegment(number); err != nil {
			return err
		}
	}
	s.checkEnds()
	return nil
}

func (s *scan) note(segment uint32, format string, args ...any) {
	s.damage = cmp.Or(s.damage, damaged(pathOf(s.log.dir, segmentName, segment), format, args...))
}

// checkEnds notes if the beginning or the end of the log is lost.
func (s *scan) checkEnds() {
	l := s.log
	if end, synced := l.last.end(), s.mark.synced; end.before(synced) {
		s.note(synced.segment, "it was synced up to byte %d, but the log ends at byte %d of segment %d",
			synced.offset, end.offset, end.segment)
		s.skip(s.mark.cuts)
		l.mu.first = max(l.mu.first, 1)
		l.mu.next = max(l.mu.first, s.mark.next)
		return
	}
	missing := l.mu.next - l.mu.first
	for _, seg := range l.mu.segments {
		missing -= uint64(len(seg.rows))
	}
	if missing > 0 {
		s.note(l.mu.segments[0].number-1, "the file is missing, and with it %d entries", missing)
	}
}

// readSegment adds the whole batches of a segment to the log.
func (s *scan) readSegment(number uint32) error {
	l, path := s.log, pathOf(s.log.dir, segmentName, number)
	f, err := l.FS.Open(path)
	if err != nil {
		return err
	}
	s.seg, s.buf = &segment{number: number, path: path, file: f}, s.buf[:0]
	l.mu.segments = append(l.mu.segments, s.seg)
	s.size, s.err = f.Size()
	s.size = min(s.size, maxBatch)
	for at := int64(0); s.err == nil && at+headerSize <= s.size; {
		h, ok := decodeHeader(s.bytes(at, headerSize), l.id, place{number, uint32(at)})
		if ok {
			s.checkChain(&h)
		}
		if !ok || !s.whole(&h) {
			at = s.search(at + alignment)
			continue
		}
		l.apply(h)
		at += int64(h.bytes)
	}
	return s.err
}

// checkChain notes if h does not follow the last whole batch. A batch is written only after the
// previous one is synced, so that one is then damaged and not torn.
func (s *scan) checkChain(h *header) {
	l := s.log
	end := l.last.end()
	if end.segment == 0 && h.at.offset == 0 || end.segment > 0 && h.previous == l.last.sum {
		return
	}
	if h.at.segment != end.segment && h.at.offset > 0 {
		end = place{segment: h.at.segment}
	}
	s.note(end.segment, "the batch at byte %d is missing or wrong, and later ones follow",
		end.offset)
	s.skip(h.cuts)
	// The index of a segment cannot have a gap, so the rest of the file gets its own.
	s.seg = &segment{number: s.seg.number, path: s.seg.path, file: s.seg.file}
	l.mu.segments = append(l.mu.segments, s.seg)
}

// skip passes over lost batches, after which the log has the given number of cuts. If they have cut
// its end, any earlier entry may have been replaced.
func (s *scan) skip(cuts uint32) {
	if cuts != s.log.last.cuts {
		for _, seg := range s.log.mu.segments {
			seg.keep(0, 0)
		}
	}
}

// whole reports whether the rest of a batch is there.
func (s *scan) whole(h *header) bool {
	rows := h.at.offset + headerSize
	if int64(h.end().offset) > s.size ||
		checksum(0, s.bytes(int64(rows), int64(h.entries)*rowSize)) != h.rowsSum {
		return false
	}
	if h.at.before(s.mark.synced) {
		return true
	}
	for i := range h.entries {
		if err := s.seg.read(rows+i*rowSize, h.from+uint64(i), new(raft.Log)); err != nil {
			if !errors.Is(err, ErrDamaged) {
				s.err = err
			}
			return false
		}
	}
	return true
}

// search returns the first offset from at on where a header may be, or one at the end of the file.
func (s *scan) search(at int64) int64 {
	for at+headerSize <= s.size {
		for b := s.bytes(at, min(readAhead, s.size-at)); len(b) >= headerSize; b = b[alignment:] {
			if claims(b, place{s.seg.number, uint32(at)}) {
				return at
			}
			at += alignment
		}
	}
	return at
}

// bytes returns n bytes that are within the segment. They are valid until the next call.
func (s *scan) bytes(at, n int64) []byte {
	if at < s.bufAt || at+n > s.bufAt+int64(len(s.buf)) {
		ahead := int64(readAhead)
		if s.log.last.bytes > readAhead/16 {
			ahead = pageSize
		}
		size := int(min(max(n, ahead), s.size-at))
		s.buf, s.bufAt = slices.Grow(s.buf[:0], size)[:size], at
		_, err := io.ReadFull(io.NewSectionReader(s.seg.file, at, int64(size)), s.buf)
		s.err = cmp.Or(s.err, err)
	}
	return s.buf[at-s.bufAt:][:n]
}
