package seqlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// Options say where a log is.
type Options struct {
	FS vfs.FS
	// Head is the path of the head file. The segments are in the same folder. The head file may be
	// renamed while the log is closed.
	Head string
	// SegmentBytes is the size of a segment, at most 1 GiB. A larger batch gets a
	// segment of its own.
	SegmentBytes int64
}

var errReadOnly = errors.New("the raft log is open only for reading")

// Open opens a log, or creates one if none of its files exist. When it returns, all entries of the
// log are durable. If the log is damaged, Open changes nothing.
func Open(o Options) (*Log, error) {
	files, err := Files(o.FS, filepath.Dir(o.Head))
	if err != nil {
		return nil, err
	}
	if _, err := readHead(o.FS, o.Head); errors.Is(err, fs.ErrNotExist) && len(files) == 0 {
		if err := vfs.Replace(o.FS, o.Head, newHead()); err != nil {
			return nil, err
		}
	}
	s := newScan(o)
	if err = s.run(); err == nil {
		err = s.damage
	}
	if err == nil {
		err = s.log.resume(s.mark)
	}
	if err != nil {
		return nil, errors.Join(err, s.log.Close())
	}
	return s.log, nil
}

// Salvage opens a log only for reading, even if it is damaged. GetLog returns an error
// for each entry that is lost.
func Salvage(o Options) (*Log, error) {
	s := newScan(o)
	if err := s.run(); err != nil {
		return nil, errors.Join(err, s.log.Close())
	}
	return s.log, nil
}

// resume prepares an undamaged log for writing. It removes what follows the last batch, and makes
// the rest durable.
func (l *Log) resume(m mark) (err error) {
	if n := len(l.mu.segments) - 1; n >= 0 && l.mu.segments[n].number > l.last.at.segment {
		empty := l.mu.segments[n]
		l.mu.segments = l.mu.segments[:n]
		if err := errors.Join(empty.file.Close(), l.FS.Remove(empty.path)); err != nil {
			return err
		}
	}
	if n := len(l.mu.segments) - 1; n >= 0 {
		if err := l.resumeTail(l.mu.segments[n], m); err != nil {
			return fmt.Errorf("continue %s: %w", l.mu.segments[n].path, err)
		}
	}
	if err := l.FS.SyncDir(l.dir); err != nil {
		return err
	}
	if l.stale, err = list(l.FS, l.dir, spareName); err != nil {
		return err
	}
	if l.head, err = l.FS.Edit(l.Head); err != nil {
		return err
	}
	if err := l.head.Sync(); err != nil {
		return err
	}
	l.failed = l.syncMarks(otherMark(m.at))
	return l.failed
}

func (l *Log) resumeTail(s *segment, m mark) (err error) {
	if l.tail, err = l.FS.Edit(s.path); err != nil {
		return err
	}
	_ = s.file.Close() // it was only read
	s.file = l.tail
	if m.synced.before(l.last.end()) {
		// The sync of the last batch may have failed. Linux then keeps the bytes in its cache, but
		// does not try to write them again unless they are written to the file again.
		b, at := make([]byte, l.last.bytes), int64(l.last.at.offset)
		if _, err := l.tail.ReadAt(b, at); err != nil {
			return err
		}
		if _, err := l.tail.WriteAt(b, at); err != nil {
			return err
		}
	}
	if err := l.tail.Truncate(int64(l.last.end().offset)); err != nil {
		return err
	}
	return l.tail.Sync()
}
