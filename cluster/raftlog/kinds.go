package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/boltstore"
	"github.com/cantus-bus/cantus/cluster/raftlog/seqlog"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// Kind is a kind of store for the log. Both kinds have the file log.db, and its content says which
// it is.
type Kind string

// The kinds of stores.
const (
	Sequential Kind = "sequential" // log.db is the head file of package seqlog
	Bolt       Kind = "bolt"       // log.db is a bolt file with all entries
)

// logMmap is the address space that bolt maps for the log, in bytes. With less, bolt would map a
// growing log again and again, and block all readers each time.
const logMmap = 8 << 30

// logStore is an open log.
type logStore struct {
	raft.LogStore
	io.Closer
	kind Kind
}

func (s logStore) shrink() {
	if l, ok := s.LogStore.(*seqlog.Log); ok {
		l.Shrink()
	}
}

// folder is the folder with raft's files. Bolt does not use fs.
type folder struct {
	fs  vfs.FS
	dir string
}

// kind returns the kind of the log in the folder, or "" if there is none.
func (f folder) kind() (Kind, error) {
	isHead, err1 := seqlog.IsHead(f.fs, f.path(datadir.LogFile))
	segments, err2 := seqlog.Files(f.fs, f.dir)
	names, err3 := f.fs.List(f.dir)
	exists := slices.Contains(names, datadir.LogFile)
	switch err := errors.Join(err1, err2, err3); {
	case err != nil:
		return "", fmt.Errorf("open the raft log: %w", err)
	case isHead:
		return Sequential, nil
	case exists && (len(segments) == 0 || slices.Contains(names, movingFile)):
		return Bolt, nil
	case len(segments) > 0:
		return Sequential, nil // opening it reports that its head file was lost or replaced
	}
	return "", nil
}

// openLog opens the log, and moves it to the wanted kind of store. If that fails, the log stays
// where it is: the node can run on either.
func (f folder) openLog(want Kind, log hclog.Logger) (logStore, error) {
	s, err := f.openAsItIs(want)
	if err != nil || s.kind == want {
		return s, err
	}
	if err := f.move(s, want, log); err != nil {
		log.Warn("cannot move the raft log to another store: the next start tries again", "from",
			s.kind, "to", want, "error", err)
	} else {
		log.Info("moved the raft log to another store", "from", s.kind, "to", want)
	}
	_ = s.Close() // it was only read
	return f.openAsItIs(want)
}

// openAsItIs opens the log. If there is none, it creates one of the given kind.
func (f folder) openAsItIs(create Kind) (logStore, error) {
	kind, err := f.kind()
	if err != nil {
		return logStore{}, err
	}
	s, err := f.open(cmp.Or(kind, create), datadir.LogFile)
	if err != nil {
		return s, err
	}
	if err := f.endMove(s.kind); err != nil {
		return s, errors.Join(fmt.Errorf("finish moving the raft log: %w", err), s.Close())
	}
	return s, nil
}

// open opens or creates the store with the given main file.
func (f folder) open(kind Kind, name string) (logStore, error) {
	if kind == Bolt {
		s, err := boltstore.Open(f.path(name), logMmap)
		return logStore{checkedLogs{s}, s, kind}, err
	}
	s, err := seqlog.Open(seqlog.Options{FS: f.fs, Head: f.path(name), SegmentBytes: segmentBytes})
	return logStore{s, s, kind}, classify(err)
}

// openReadOnly opens the log without changing it, even if some of its entries are damaged.
func (f folder) openReadOnly() (logStore, error) {
	kind, err := f.kind()
	if err != nil {
		return logStore{}, err
	}
	if kind == Bolt {
		s, err := boltstore.OpenReadOnly(f.path(datadir.LogFile))
		return logStore{checkedLogs{s}, s, kind}, err
	}
	s, err := seqlog.Salvage(seqlog.Options{FS: f.fs, Head: f.path(datadir.LogFile)})
	return logStore{s, s, kind}, classify(err)
}

// classify turns an error of package seqlog into one that says what to do.
func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, seqlog.ErrDamaged):
		return datadir.Damaged(datadir.PartRaft, fmt.Errorf("%w: %s", err, datadir.HowToMend))
	case errors.Is(err, seqlog.ErrVersion):
		return fmt.Errorf("%w: %w", err, datadir.ErrNewerVersion)
	}
	return fmt.Errorf("open the raft log: %w", err)
}

// Readable returns an error if the disk cannot read one of raft's files in a folder to its end.
func Readable(dir string) error {
	f := folder{vfs.OS(), dir}
	paths, err := seqlog.Files(f.fs, dir)
	for _, path := range append(paths, f.path(datadir.LogFile), f.path(datadir.StableFile)) {
		err = errors.Join(err, datadir.Readable(path))
	}
	return err
}
