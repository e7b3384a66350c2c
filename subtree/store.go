package subtree

import (
	"container/list"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// Store is the history of one stream: a folder of files and the manifest that names them. All
// methods are safe for concurrent use between Open and Close. At most one Seal, one Rewrite and one
// Scrub run at a time. They run concurrently with each other and with readers.
//
// Locks are taken in this order: sealing, rewriting or scrubbing; publishing; the lock in a
// histfile.File; mu; the locks of the cache and of the groups.
type Store struct {
	fs      vfs.FS
	dir     string
	table   *topic.Table
	options Options
	cache   *histfile.Cache
	groups  *groups
	totals  histfile.Totals // of cursors and point reads
	views   sync.Pool       // of *[]byte: buffers of views
	spare   spanPool
	// spillBytes is for histfile.Create. Tests set it to a small value.
	spillBytes int
	// maxListed is for findTargets. Tests set it to a small value.
	maxListed int

	sealing   sync.Mutex // held during a Seal
	rewriting sync.Mutex // held during a Rewrite
	scrubbing sync.Mutex // held during a Scrub
	// scrubbed is the last seq that the current round of Scrub has finished. Guarded by scrubbing.
	scrubbed uint64
	// publishing is held while the manifest or names in the folder incoming change. mu.files
	// changes only while both publishing and mu are held.
	publishing sync.Mutex
	edition    uint64 // at least that of the manifest on disk; guarded by publishing

	mu struct {
		sync.Mutex
		files  []*file   // in seq order, adjacent; the slice is replaced, never changed
		origin origin    // where files begin, or where they will
		idle   list.List // of *file: open, without references, longest idle first
		closed bool

		toRemove []*file         // retired, without references
		removing map[string]bool // names that are being removed from the disk
		removed  *sync.Cond      // a name has left removing
		reserved []*file         // a commit is giving them their names

		damaged   map[string]*CorruptError   // by file name
		received  map[histfile.Sum]*received // complete files that are not in the manifest
		receiving map[histfile.Sum]bool      // an Incoming is open
	}
}

// Open reads the manifest of a folder and removes what a crash has left. If the folder does not
// exist Open makes it, with an empty history. If a file is missing or has a wrong size, the others
// are served all the same: Damaged lists the file, and reads that need it fail. The topics of all
// files must be topics of t, though t may learn them later; see ErrTableBehind.
func Open(fs vfs.FS, dir string, t *topic.Table, o Options) (*Store, error) {
	o.setDefaults()
	s := &Store{
		fs:      fs,
		dir:     dir,
		table:   t,
		options: o,
		cache:   histfile.NewCache(o.CacheBytes),
		groups:  newGroups(o.SharedBytes),

		maxListed: defaultMaxListed,
	}
	s.views.New = func() any { return new([]byte) }
	s.mu.removing = make(map[string]bool)
	s.mu.removed = sync.NewCond(&s.mu)
	s.mu.damaged = make(map[string]*CorruptError)
	s.mu.received = make(map[histfile.Sum]*received)
	s.mu.receiving = make(map[histfile.Sum]bool)
	if err := s.load(); err != nil {
		return nil, fmt.Errorf("subtree: open %s: %w", dir, err)
	}
	return s, nil
}

// load reads the manifest and cleans up the folder.
func (s *Store) load() error {
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return err
	}
	m, err := readManifest(s.fs, s.dir)
	if err != nil {
		return err
	}
	if m == nil {
		if m, err = s.createManifest(); err != nil {
			return err
		}
	}
	s.edition, s.mu.origin = m.edition, m.origin
	for i := range m.files {
		f := s.newFile(m.files[i])
		s.mu.files = append(s.mu.files, f)
		_ = s.noteDamage(f, f.CheckPresence())
	}
	if err := s.removeLeftovers(); err != nil {
		return err
	}
	return s.findReceived()
}

// createManifest writes the manifest of an empty history, before there is any file. If there are
// files it returns an error: they are somebody's history without its manifest.
func (s *Store) createManifest() (*manifest, error) {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, histfile.Suffix) {
			return nil, badManifest(0, "the manifest is missing, but there is "+name+
				": put it back, or move the files away")
		}
	}
	m := &manifest{edition: 1, origin: origin{1, 1}}
	return m, vfs.Replace(s.fs, filepath.Join(s.dir, manifestName), m.encode())
}

// removeLeftovers removes what a crash during an operation has left: temporary files, and files
// that did not get into the manifest or have left it.
//
// A file that the manifest does not name is removed only if all files of the manifest are there and
// the file's windows are not above theirs: then its messages are in another file, or were dropped.
// Otherwise the manifest may be the wrong one, and the file moves to the quarantine.
func (s *Store) removeLeftovers() error {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	named := make(map[string]bool, len(s.mu.files))
	for _, f := range s.mu.files {
		named[f.Name] = true
	}
	_, last := s.Windows()
	for _, name := range names {
		path := filepath.Join(s.dir, name)
		switch {
		case named[name]:
		case strings.HasSuffix(name, vfs.TempSuffix):
			err = s.fs.Remove(path)
		case histfile.IsName(name):
			m := histfile.ReadHeader(s.fs, path)
			if m != nil && len(s.mu.damaged) == 0 && m.LastWindow <= last {
				err = s.fs.Remove(path)
			} else {
				err = s.quarantine(name)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Close closes the files. The caller must not call any other method during or after Close.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil
	}
	s.mu.closed = true
	var errs []error
	for _, f := range s.mu.files {
		errs = append(errs, f.Close())
	}
	s.mu.idle.Init()
	return errors.Join(errs...)
}

// Files lists the files in seq order.
func (s *Store) Files() []Meta {
	files := s.snapshot()
	list := make([]Meta, len(files))
	for i, f := range files {
		list[i] = f.Meta
	}
	return list
}

// snapshot returns the current files. The caller must not change the slice.
func (s *Store) snapshot() []*file {
	files, _ := s.extent()
	return files
}

// Damaged lists the files that failed a check since Open, with one error each, in order of their
// names.
func (s *Store) Damaged() []*CorruptError {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]*CorruptError, 0, len(s.mu.damaged))
	for _, e := range s.mu.damaged {
		list = append(list, e)
	}
	slices.SortFunc(list, func(a, b *CorruptError) int { return strings.Compare(a.File, b.File) })
	return list
}

// noteDamage returns err. If that is a CorruptError, noteDamage adds f to the damaged files, unless
// f has left the manifest: another file may have its name by now.
func (s *Store) noteDamage(f *file, err error) error {
	var e *CorruptError
	if errors.As(err, &e) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.mu.damaged[f.Name] == nil && !f.retired {
			s.mu.damaged[f.Name] = e
		}
	}
	return err
}

func (s *Store) isDamaged(f *file) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.damaged[f.Name] != nil
}

// Bounds returns the oldest and the newest seq of history. If history is empty, last is first-1.
// For a new history it returns (1, 0).
func (s *Store) Bounds() (first, last uint64) {
	files, begin := s.extent()
	if len(files) == 0 {
		return begin.seq, begin.seq - 1
	}
	return begin.seq, files[len(files)-1].Meta.LastSeq
}

// Windows returns the oldest and the newest window of history. If history is empty, last is
// first-1. For a new history it returns (1, 0).
func (s *Store) Windows() (first, last uint64) {
	files, begin := s.extent()
	if len(files) == 0 {
		return begin.window, begin.window - 1
	}
	return begin.window, files[len(files)-1].Meta.LastWindow
}

// extent returns the current files and where they begin.
func (s *Store) extent() ([]*file, origin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.files, s.mu.origin
}

// ReadStats returns how many bytes readers have made the Store read from its files since Open, and
// how many bytes of records were decompressed from them. Sealing, rewriting, scrubbing and sending
// files do not count.
func (s *Store) ReadStats() (diskBytes, recordBytes uint64) {
	return s.totals.Stored.Load(), s.totals.Decoded.Load()
}
