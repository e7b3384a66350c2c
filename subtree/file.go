package subtree

import (
	"container/list"
	"fmt"
	"sort"
	"sync/atomic"

	"github.com/cantus-bus/cantus/subtree/histfile"
)

// file is a file of the manifest, or one that has left it. It is opened when somebody reads it and
// closed when nobody has read it for a while.
type file struct {
	*histfile.File
	// nodes has the topics and partitions of the file. It is nil until NoteTopics sets it.
	nodes atomic.Pointer[histfile.Sieve]

	// Guarded by Store.mu. While refs > 0 the file stays open and on the disk.
	refs    int
	idle    *list.Element // in Store.mu.idle; nil: not there
	retired bool          // it has left the manifest
}

func (s *Store) newFile(m Meta) *file { return &file{File: histfile.NewFile(s.fs, s.dir, m)} }

// holding returns the file that holds a seq, or nil.
func holding(files []*file, seq uint64) *file {
	i := sort.Search(len(files), func(i int) bool { return files[i].Meta.LastSeq >= seq })
	if i == len(files) || files[i].Meta.FirstSeq > seq {
		return nil
	}
	return files[i]
}

// acquireAt opens the file that holds a seq and takes a reference, which release gives back. It
// returns nil if no file holds the seq.
func (s *Store) acquireAt(seq uint64) (*file, error) {
	for {
		s.mu.Lock()
		f := holding(s.mu.files, seq)
		if f == nil {
			s.mu.Unlock()
			return nil, nil
		}
		f, err := s.acquireLocked(f)
		if f != nil || err != nil {
			return f, err
		}
	}
}

// openAhead opens the new file that holds a seq, if it has so many partitions that its first reader
// would wait long for the check of the footer. That reader will meet any error again.
func (s *Store) openAhead(seq uint64, partitions int) {
	const many = 4096
	if partitions < many {
		return
	}
	if f, _ := s.acquireAt(seq); f != nil {
		s.release(f)
	}
}

// acquire opens a file and takes a reference. It returns nil if the file has left the manifest.
func (s *Store) acquire(f *file) (*file, error) {
	s.mu.Lock()
	if f.retired {
		s.mu.Unlock()
		return nil, nil
	}
	return s.acquireLocked(f)
}

// acquireLocked opens a file and takes a reference. The caller must hold mu; acquireLocked unlocks
// it. It returns nil if the file cannot be opened because it has left the manifest meanwhile.
func (s *Store) acquireLocked(f *file) (*file, error) {
	if s.mu.closed {
		s.mu.Unlock()
		return nil, fmt.Errorf("subtree: read: %w", ErrClosed)
	}
	f.refs++
	s.removeIdle(f)
	s.mu.Unlock()
	if err := f.Open(); err != nil {
		retired := s.isRetired(f)
		s.release(f)
		if retired {
			return nil, nil
		}
		return nil, s.noteDamage(f, err)
	}
	return f, nil
}

func (s *Store) isRetired(f *file) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return f.retired
}

// release gives a reference back. If it was the last one of a file that has left the manifest, the
// file is removed from the disk. The caller must not hold publishing.
func (s *Store) release(f *file) {
	s.unref(f)
	s.removeRetired()
}

// unref is release for a caller that calls removeRetired later.
func (s *Store) unref(f *file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.refs--
	if f.refs > 0 {
		return
	}
	if f.retired {
		s.queueRemoval(f)
		return
	}
	if f.IsOpen() {
		f.idle = s.mu.idle.PushBack(f)
	}
	for s.mu.idle.Len() > s.options.OpenFiles {
		oldest := s.mu.idle.Front().Value.(*file)
		s.removeIdle(oldest)
		_ = oldest.Close()
	}
}

// removeIdle removes a file from the list of idle files, if it is there. The caller must hold mu.
func (s *Store) removeIdle(f *file) {
	if f.idle != nil {
		s.mu.idle.Remove(f.idle)
		f.idle = nil
	}
}
