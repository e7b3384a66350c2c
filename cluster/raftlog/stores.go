package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/boltstore"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// ErrNoKey is the text of the error that a StableStore returns for a key that it does not have.
// Raft compares the text too.
const ErrNoKey = "not found"

// TermKey is the key of raft's term in the StableStore. Raft sets it before it stores the first
// entry.
var TermKey = []byte("CurrentTerm")

// Stores are the two stores of raft.
type Stores struct {
	Logs   raft.LogStore
	Stable raft.StableStore // the term and the vote
	Close  func() error
	Shrink func() // frees disk space that only makes the log faster; may be nil
}

// InMemory returns stores that lose their content when the process ends.
func InMemory() Stores {
	m := raft.NewInmemStore()
	return Stores{Logs: m, Stable: m, Close: func() error { return nil }}
}

// Open opens the stores in a folder, and creates them if they do not exist. If the log is in
// another kind of store, Open moves it. It returns a *datadir.Damage if a store is damaged.
func Open(dir string, kind Kind, log hclog.Logger) (Stores, error) {
	// Bolt locks its file. So this comes first, and keeps out a second process that has another
	// data folder with a link to dir.
	stable, err := boltstore.Open(filepath.Join(dir, datadir.StableFile), 0)
	if err != nil {
		return Stores{}, err
	}
	logs, err := folder{vfs.OS(), dir}.openLog(kind, log)
	if err != nil {
		return Stores{}, errors.Join(err, stable.Close())
	}
	return withFaults(logs.kind, Stores{
		Logs:   logs,
		Stable: checkedStable{stable},
		Shrink: logs.shrink,
		Close:  func() error { return errors.Join(logs.Close(), stable.Close()) },
	}), nil
}

// WriteTerm creates the store of the term and the vote in a folder. The node has the given term and
// has not voted in it.
func WriteTerm(dir string, term uint64) error {
	stable, err := boltstore.Open(filepath.Join(dir, datadir.StableFile), 0)
	if err != nil {
		return err
	}
	return errors.Join(stable.SetUint64(TermKey, term), stable.Close())
}

// Bounds returns the index of the first and the last entry of a log. Both are 0 if the log is
// empty.
func Bounds(logs raft.LogStore) (first, last uint64, err error) {
	if first, err = logs.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("read the raft log: %w", err)
	}
	if last, err = logs.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("read the raft log: %w", err)
	}
	return first, last, nil
}
