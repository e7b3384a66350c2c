package subtree

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/cantus-bus/cantus/internal/faults"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// addFile adds a finished file, which still has its temporary name, to the manifest. It replaces
// files[from:to]. place returns from and to; it is called when nobody else can change the list of
// files. If from is negative, the file is no longer needed and is removed.
func (s *Store) addFile(meta Meta, partitions int, place func() (from, to int, err error)) error {
	defer s.removeRetired()
	defer s.openAhead(meta.FirstSeq, partitions)
	s.publishing.Lock()
	defer s.publishing.Unlock()
	added := s.newFile(meta)
	temp := added.Path() + vfs.TempSuffix
	from, to, err := place()
	if err != nil || from < 0 {
		_ = s.fs.Remove(temp)
		return err
	}
	next := slices.Clone(s.snapshot())
	repairs := to > from && next[from].Name == added.Name // it replaces a damaged file
	err = s.commit(slices.Replace(next, from, to, added), origin{}, func() error {
		if repairs {
			if err := s.quarantine(added.Name); err != nil {
				return err
			}
		}
		return vfs.Publish(s.fs, temp, added.Path())
	})
	if err != nil {
		_ = s.fs.Remove(temp)
	}
	return err
}

// commit makes next the Store's files by writing a new manifest. begin is where history begins if
// next is empty. move gives new files their names and makes that durable; it may be nil. The
// manifest's bytes are written before move is called, so a full disk has no effect. The caller must
// hold publishing.
func (s *Store) commit(next []*file, begin origin, move func() error) error {
	// If the rename succeeds and the folder's sync fails, the disk may hold either manifest. The
	// next one must differ from both.
	s.edition++
	m := manifest{edition: s.edition, origin: begin}
	if len(next) > 0 {
		m.origin = originOf(&next[0].Meta)
	}
	for _, f := range next {
		m.files = append(m.files, f.Meta)
	}
	path := filepath.Join(s.dir, manifestName)
	if err := vfs.WriteTemp(s.fs, path, m.writeTo); err != nil {
		return err
	}
	faults.Pass(faults.Seal)
	s.reserveNames(next)
	defer s.reserveNames(nil)
	if move != nil {
		if err := move(); err != nil {
			_ = s.fs.Remove(path + vfs.TempSuffix)
			return err
		}
	}
	if err := vfs.Publish(s.fs, path+vfs.TempSuffix, path); err != nil {
		return err
	}
	s.setFiles(next, m.origin)
	return nil
}

// setFiles makes next the files that readers see. Files that are not in it are retired: the caller
// must call removeRetired when it holds no lock any more.
func (s *Store) setFiles(next []*file, begin origin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.mu.files
	s.mu.files, s.mu.origin = next, begin
	for _, f := range before {
		if !slices.Contains(next, f) {
			delete(s.mu.damaged, f.Name)
			s.retire(f)
		}
	}
}

// quarantineDir is the folder for damaged files that were replaced, and for files that the manifest
// does not explain. Each has its old name and a number.
const quarantineDir = "quarantine"

// quarantine moves a file to the quarantine. It does nothing if the file does not exist. The caller
// must hold publishing.
func (s *Store) quarantine(name string) error {
	dir := filepath.Join(s.dir, quarantineDir)
	if err := s.fs.MkdirAll(dir); err != nil {
		return err
	}
	names, err := s.fs.List(dir)
	if err != nil {
		return err
	}
	n := 1
	for slices.Contains(names, fmt.Sprintf("%s.%d", name, n)) {
		n++
	}
	to := filepath.Join(dir, fmt.Sprintf("%s.%d", name, n))
	err = s.fs.Rename(filepath.Join(s.dir, name), to)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.fs.SyncDir(dir)
}

// Drop removes the files whose windows are all at or below through. It writes the manifest once.
// Running reads of a dropped file succeed. A cursor that asks for dropped messages gets a
// GoneError. Dropping again does nothing. After an error history is as before.
func (s *Store) Drop(through uint64) error {
	defer s.removeRetired()
	s.publishing.Lock()
	defer s.publishing.Unlock()
	files := s.snapshot()
	n := 0
	for n < len(files) && files[n].Meta.LastWindow <= through {
		n++
	}
	if n == 0 {
		return nil
	}
	last := &files[n-1].Meta
	next := origin{last.LastWindow + 1, last.LastSeq + 1}
	if err := s.commit(slices.Clone(files[n:]), next, nil); err != nil {
		return fmt.Errorf("subtree: drop history up to window %d: %w", through, err)
	}
	// What cannot be removed now is removed by the next Drop, Install or Open.
	_ = s.sweepIncoming(func(_ histfile.Sum, m *Meta) bool {
		return m != nil && m.LastWindow > last.LastWindow
	})
	return nil
}
