package seqlog

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// Segments are numbered from 1, without gaps. One that the log no longer needs becomes a spare
// file, and later a new segment.
const (
	segmentName = "log-%08d.seg"
	spareName   = "log-%08d.spare"
)

// segment is an open file with batches, and the index of its entries.
type segment struct {
	number uint32
	path   string
	file   interface {
		io.ReaderAt
		io.Closer
		Size() (int64, error)
	}

	// Invariant: rows[i] is the offset of the row of entry from+i. Entries that were cut are not in
	// it. Log.mu guards both.
	from uint64
	rows []uint32
}

func (s *segment) next() uint64 { return s.from + uint64(len(s.rows)) }

// keep removes all entries from the index but those from first to next-1.
func (s *segment) keep(first, next uint64) {
	low, high := max(first, s.from), min(next, s.next())
	if low >= high {
		s.from, s.rows = 0, nil
		return
	}
	s.from, s.rows = low, s.rows[low-s.from:high-s.from]
}

// read reads the entry whose row is at an offset.
func (s *segment) read(offset uint32, index uint64, e *raft.Log) error {
	r := make(row, rowSize)
	_, err := s.file.ReadAt(r, int64(offset))
	if at, size := r.body(); err == nil && size <= maxData+maxExtensions {
		body := make([]byte, size)
		if size > 0 {
			_, err = s.file.ReadAt(body, at)
		}
		if err == nil && r.decode(e, index, body) {
			return nil
		}
	}
	if err == nil || errors.Is(err, io.EOF) {
		return damaged(s.path, "entry %d at byte %d has a wrong checksum", index, offset)
	}
	return err
}

func damaged(path, format string, args ...any) error {
	return fmt.Errorf("%s: %w: %s", path, ErrDamaged, fmt.Sprintf(format, args...))
}

func pathOf(dir, format string, number uint32) string {
	return filepath.Join(dir, fmt.Sprintf(format, number))
}

// list returns the numbers of the files whose names have a format, in order.
func list(fsys vfs.FS, dir, format string) (numbers []uint32, err error) {
	names, err := fsys.List(dir)
	for _, name := range names {
		digits, _, _ := strings.Cut(strings.TrimPrefix(name, "log-"), ".")
		n, err := strconv.ParseUint(digits, 10, 32)
		if err == nil && n > 0 && name == fmt.Sprintf(format, n) {
			numbers = append(numbers, uint32(n))
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// Files returns the paths of the segments and the spare files in a folder.
func Files(fsys vfs.FS, dir string) (paths []string, err error) {
	for _, format := range []string{segmentName, spareName} {
		numbers, err := list(fsys, dir, format)
		if err != nil {
			return nil, err
		}
		for _, n := range numbers {
			paths = append(paths, pathOf(dir, format, n))
		}
	}
	return paths, nil
}
