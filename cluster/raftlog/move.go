package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/seqlog"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// A log moves to the other kind of store in these steps:
//
//  1. Create movingFile. It says that files of the kind that log.db is not may be removed.
//  2. Copy all entries to a store whose main file is nextFile. The store syncs them.
//  3. Open that store again, and compare all entries.
//  4. Rename nextFile to log.db. This is the commit point.
//  5. Remove the files that log.db does not need, and then movingFile.
//
// After a crash, the next start does step 5, and begins again if necessary.
const (
	movingFile = "MOVING"
	nextFile   = "log.next"

	// A move stores at most this many entries at once, and about this many bytes.
	moveEntries, moveBytes = 4096, 8 << 20
	moveReport             = 5 * time.Second // interval of messages about its progress
)

// move does steps 1 to 4. It leaves the old store open.
func (f folder) move(old raft.LogStore, to Kind, log hclog.Logger) error {
	moving, err := f.fs.Create(f.path(movingFile))
	if err != nil {
		return err
	}
	if err := errors.Join(moving.Close(), f.fs.SyncDir(f.dir)); err != nil {
		return err
	}
	for _, step := range []struct {
		name string
		do   func(raft.LogStore, []*raft.Log) error
	}{{"copy", raft.LogStore.StoreLogs}, {"compare", compare}} {
		next, err := f.open(to, nextFile)
		if err != nil {
			return err
		}
		err = eachBatch(old, log.With("to", to, "step", step.name), func(list []*raft.Log) error {
			return step.do(next, list)
		})
		if err = errors.Join(err, next.Close()); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return vfs.Publish(f.fs, f.path(nextFile), f.path(datadir.LogFile))
}

// eachBatch calls do with all entries of a log, in order.
func eachBatch(logs raft.LogStore, log hclog.Logger, do func([]*raft.Log) error) error {
	index, last, err := Bounds(logs)
	var reported time.Time
	for err == nil && last > 0 && index <= last {
		if time.Since(reported) > moveReport {
			log.Info("moving the raft log to another store", "entries_left", last-index+1)
			reported = time.Now()
		}
		var list []*raft.Log
		for size := 0; index <= last && size < moveBytes && len(list) < moveEntries; index++ {
			e := new(raft.Log)
			if err := logs.GetLog(index, e); err != nil {
				return err
			}
			list, size = append(list, e), size+len(e.Data)
		}
		err = do(list)
	}
	return err
}

// compare returns an error unless a log has the given entries.
func compare(logs raft.LogStore, list []*raft.Log) error {
	for _, want := range list {
		var e raft.Log
		if err := logs.GetLog(want.Index, &e); err != nil {
			return fmt.Errorf("entry %d: %w", want.Index, err)
		}
		if e.Term != want.Term || e.Type != want.Type || !bytes.Equal(e.Data, want.Data) {
			return fmt.Errorf("entry %d differs from its copy", want.Index)
		}
	}
	return nil
}

// moving reports whether a move has begun and not ended.
func (f folder) moving() (bool, error) {
	names, err := f.fs.List(f.dir)
	return slices.Contains(names, movingFile), err
}

// endMove does step 5, if a move has begun. The log must be of the given kind, and undamaged.
func (f folder) endMove(kind Kind) error {
	if moving, err := f.moving(); err != nil || !moving {
		return err
	}
	unused := []string{f.path(nextFile), f.path(nextFile + vfs.TempSuffix)}
	if kind == Bolt {
		segments, err := seqlog.Files(f.fs, f.dir)
		if err != nil {
			return err
		}
		unused = append(unused, segments...)
	}
	// The first sync makes step 4 durable, in case the process ended in the middle of it.
	for _, paths := range [][]string{nil, unused, {f.path(movingFile)}} {
		for _, path := range paths {
			if err := f.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if err := f.fs.SyncDir(f.dir); err != nil {
			return err
		}
	}
	return nil
}

func (f folder) path(name string) string { return filepath.Join(f.dir, name) }
