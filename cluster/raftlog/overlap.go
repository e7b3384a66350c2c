package raftlog

import (
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// maxWrite is how many queued entries go into one write.
const maxWrite = 64

// Store is the log, the term and the vote.
type Store interface {
	raft.LogStore
	raft.StableStore
}

// Overlap is a Store that lets a leader send entries while it writes them. Raft sends only what
// StoreLogs has stored, so on a leader StoreLogs queues the entries and returns.
//
// Raft then counts the leader's copy too early. That commits nothing, because a majority also needs
// a follower, and the transport must call Await before it tells raft that a follower has the entry.
// DESIGN.md has the whole argument. All methods are safe for concurrent use.
type Overlap struct {
	Store
	early func() bool

	mu struct {
		sync.Mutex
		written sync.Cond
		// Invariant: queue has the entries that raft takes for stored and that are not durable, in
		// order. A goroutine writes them as long as there are any and err is nil.
		queue []*raft.Log
		err   error
	}
}

// NewOverlap returns an Overlap in front of s. Raft's main loop calls early, which must return true
// only if this node leads and there is more than one voter.
func NewOverlap(s Store, early func() bool) *Overlap {
	o := &Overlap{Store: s, early: early}
	o.mu.written.L = &o.mu
	return o
}

// StoreLog implements raft.LogStore.
func (o *Overlap) StoreLog(l *raft.Log) error { return o.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. A new configuration is never queued, because it may make the
// leader a majority by itself.
func (o *Overlap) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 || slices.ContainsFunc(logs, isConfiguration) || !o.early() {
		if err := o.Flush(); err != nil {
			return err
		}
		return o.Store.StoreLogs(logs)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.err != nil {
		return o.mu.err
	}
	if len(o.mu.queue) == 0 {
		go o.write()
	}
	o.mu.queue = append(o.mu.queue, logs...)
	return nil
}

func isConfiguration(l *raft.Log) bool { return l.Type == raft.LogConfiguration }

// write stores entries until the queue is empty or a write fails. Flush waits for it.
func (o *Overlap) write() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.mu.queue) > 0 && o.mu.err == nil {
		batch := o.mu.queue[:min(len(o.mu.queue), maxWrite)]
		o.mu.Unlock()
		err := o.Store.StoreLogs(batch)
		o.mu.Lock()
		if o.mu.err = err; err == nil {
			o.mu.queue = slices.Delete(o.mu.queue, 0, len(batch))
		}
		o.mu.written.Broadcast()
	}
}

// Await waits until the entries up to index are durable. It returns an error if they never will be.
func (o *Overlap) Await(index uint64) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.mu.queue) > 0 && o.mu.queue[0].Index <= index {
		if o.mu.err != nil {
			return o.mu.err
		}
		o.mu.written.Wait()
	}
	return nil
}

// Flush waits until no entry is queued.
func (o *Overlap) Flush() error { return o.Await(math.MaxUint64) }

// GetLog implements raft.LogStore.
func (o *Overlap) GetLog(index uint64, l *raft.Log) error {
	o.mu.Lock()
	if q := o.mu.queue; len(q) > 0 && q[0].Index <= index && index <= q[len(q)-1].Index {
		defer o.mu.Unlock()
		*l = *q[index-q[0].Index]
		return nil
	}
	o.mu.Unlock()
	return o.Store.GetLog(index, l)
}

// LastIndex implements raft.LogStore.
func (o *Overlap) LastIndex() (uint64, error) {
	o.mu.Lock()
	if q := o.mu.queue; len(q) > 0 {
		defer o.mu.Unlock()
		return q[len(q)-1].Index, nil
	}
	o.mu.Unlock()
	return o.Store.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (o *Overlap) DeleteRange(low, high uint64) error {
	if err := o.Await(high); err != nil {
		return err
	}
	return o.Store.DeleteRange(low, high)
}

// SetUint64 implements raft.StableStore. Raft stores a new term before it votes, asks for votes or
// follows another leader. From then on it speaks of all its entries as durable, so they must be.
func (o *Overlap) SetUint64(key []byte, value uint64) error {
	_ = o.Flush() // after an error the Guard has cut the network, and raft would only panic
	return o.Store.SetUint64(key, value)
}
