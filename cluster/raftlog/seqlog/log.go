package seqlog

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/vfs"
)

var (
	// ErrDamaged means that something that was synced is missing or has changed.
	ErrDamaged = errors.New("the raft log is damaged")
	// ErrVersion means that a newer program has written the log.
	ErrVersion = errors.New("the raft log has an unknown format")
)

// Log implements raft.LogStore. After a write has failed, all further writes fail. All methods are
// safe for concurrent use.
type Log struct {
	Options
	// HeadLost is why Salvage could not use the head file, or nil. Without that file, nothing
	// proves that the end of the log is there.
	HeadLost error

	dir string
	id  uint32

	// Locks are taken in the order cutting, writing, mu.

	cutting sync.Mutex // held while files are retired or removed
	stale   []uint32   // spare files from before Open; a crash may have left them a second name

	writing  sync.Mutex // guards the fields up to mu
	failed   error      // why no more writes are possible
	last     header     // of the newest batch; zero if there is none
	head     vfs.Editable
	tail     vfs.Editable // file of the newest segment; nil if there is none
	reserved int64        // bytes of tail that were allocated
	markBuf  [markSize]byte

	mu struct {
		sync.Mutex // never held during I/O
		// Invariant: the segments hold exactly the entries from first to next-1, in order, and all
		// of these are synced. Only a log from Salvage may lack some.
		segments    []*segment
		first, next uint64
		spares      []uint32
	}
}

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) {
	first, _ := l.bounds()
	return first, nil
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	_, last := l.bounds()
	return last, nil
}

func (l *Log) bounds() (first, last uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.first == l.mu.next {
		return 0, 0
	}
	return l.mu.first, l.mu.next - 1
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	s, offset, err := l.find(index)
	if err != nil {
		return err
	}
	err = s.read(offset, index, e)
	if now, _, _ := l.find(index); now != s { // its file may have been closed or used again
		return l.GetLog(index, e)
	}
	return err
}

// find returns the segment of an entry and the offset of its row.
func (l *Log) find(index uint64) (*segment, uint32, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if index < l.mu.first || index >= l.mu.next {
		return nil, 0, raft.ErrLogNotFound
	}
	for _, s := range slices.Backward(l.mu.segments) {
		if s.from <= index && index < s.next() {
			return s, s.rows[index-s.from], nil
		}
	}
	return nil, 0, damaged(l.dir, "entry %d is missing", index)
}

// apply adds a synced batch of the newest segment to the index. The caller must hold writing.
func (l *Log) apply(h header) {
	l.last = h
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.first != l.mu.first || h.from != l.mu.next {
		for _, s := range l.mu.segments {
			s.keep(h.first, h.from)
		}
	}
	s := l.mu.segments[len(l.mu.segments)-1]
	if s.next() != h.from {
		s.from, s.rows = h.from, nil
	}
	for i := range h.entries {
		s.rows = append(s.rows, h.at.offset+headerSize+i*rowSize)
	}
	l.mu.first, l.mu.next = h.first, h.next()
}

// Close waits for writes in progress and closes the files.
func (l *Log) Close() (err error) {
	l.cutting.Lock()
	defer l.cutting.Unlock()
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.failed == fs.ErrClosed {
		return nil
	}
	if l.failed == nil {
		err = l.syncMarks(recentMark)
	}
	l.failed = fs.ErrClosed
	// Everything is synced, so errors of closing lose nothing.
	for _, s := range l.mu.segments { // the list changes only under one of the two locks
		_ = s.file.Close()
	}
	if l.head != nil {
		_ = l.head.Close()
	}
	return err
}
