//go:build faults

package raftlog

import (
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/faults"
)

// segmentBytes is small, so that faults also hit a sequential log while it changes its file.
const segmentBytes = 128 << 10

// withFaults returns stores that fail when a test tells them to. A sequential log gets the errors
// from its file system.
func withFaults(kind Kind, s Stores) Stores {
	if kind == Bolt {
		s.Logs = faultyLogs{s.Logs}
	}
	s.Logs, s.Stable = stoppingLogs{s.Logs}, faultyStable{s.Stable}
	return s
}

// stoppingLogs has the points at which a test can stop the process.
type stoppingLogs struct{ raft.LogStore }

func (s stoppingLogs) StoreLogs(logs []*raft.Log) error {
	defer faults.Pass(faults.Appended)
	return faults.During(faults.Append, func() error { return s.LogStore.StoreLogs(logs) })
}

// store calls do, which is one bolt transaction: a write and a sync. An injected write error
// prevents the transaction. An injected sync error follows it, because after a real one
// nobody knows what is on disk.
func store(do func() error) error {
	if err := faults.Write(); err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	return faults.Sync()
}

type faultyLogs struct{ raft.LogStore }

func (s faultyLogs) StoreLog(log *raft.Log) error {
	return store(func() error { return s.LogStore.StoreLog(log) })
}

func (s faultyLogs) StoreLogs(logs []*raft.Log) error {
	return store(func() error { return s.LogStore.StoreLogs(logs) })
}

func (s faultyLogs) DeleteRange(low, high uint64) error {
	return store(func() error { return s.LogStore.DeleteRange(low, high) })
}

type faultyStable struct{ raft.StableStore }

func (s faultyStable) Set(key, value []byte) error {
	return store(func() error { return s.StableStore.Set(key, value) })
}

func (s faultyStable) SetUint64(key []byte, value uint64) error {
	return store(func() error { return s.StableStore.SetUint64(key, value) })
}
