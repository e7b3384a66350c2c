package tipstore

import (
	"hash/maphash"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
)

// watches holds the filters of all watches in a hash table by their paths, whether these exist or
// not. Readers change it under a lock, in constant time for each filter. The writer takes no lock.
type watches struct {
	table *topic.Table
	seed  maphash.Seed

	slots   atomic.Pointer[watchSlots]
	atDepth [topic.MaxSegments + 1]atomic.Int64 // filters by the number of their segments
	count   atomic.Int64                        // watches
	mu      struct {
		sync.Mutex
		keys   int // slots with a key. Invariant: at most three quarters of all
		chains int // slots with entries
	}

	notified atomic.Uint64
	wakes    atomic.Uint64
	visits   visits
}

// watchKey stands for a filter. If two filters have the same key, their readers are woken more
// often than necessary, and nothing else happens.
//
//	bits 8-39 hash of the path, bit 7 always set, bit 6 subtree, bits 0-5 segments of the path
type watchKey uint64

const (
	keySubtree watchKey = 1 << 6
	keyDepth            = keySubtree - 1
)

func (x *watches) hash(path string) uint32 { return uint32(maphash.String(x.seed, path)) }

func keyOf(hash uint32, depth int) watchKey { return watchKey(hash)<<8 | 1<<7 | watchKey(depth) }

// watchEntry is a filter in the chain of its key. New entries go to the front. A removed entry
// keeps its next, so the writer gets from there to all older entries that remain.
type watchEntry struct {
	watch *Watch
	key   watchKey
	next  atomic.Pointer[watchEntry]
	prev  *watchEntry // guarded by watches.mu
}

// watchSlots is a hash table with linear probing. Its length is a power of two. A slot keeps its
// key until the whole table is replaced.
type watchSlots []watchSlot

type watchSlot struct {
	key   atomic.Uint64
	first atomic.Pointer[watchEntry]
}

// find returns the slot with a key, or else the free slot for it.
func (t watchSlots) find(key watchKey) (slot *watchSlot, ok bool) {
	for i := uint64(key >> 8); ; i++ {
		slot = &t[i&uint64(len(t)-1)]
		if k := watchKey(slot.key.Load()); k == key || k == 0 {
			return slot, k == key
		}
	}
}

func (x *watches) open(t *topic.Table) {
	x.table, x.seed = t, maphash.MakeSeed()
	x.slots.Store(new(make(watchSlots, minWatchSlots)))
}

func (x *watches) register(w *Watch, fs topic.Filters) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.count.Add(1)
	w.entries = make([]watchEntry, len(fs))
	for i, f := range fs {
		e, path := &w.entries[i], f.Path()
		e.watch, e.key = w, keyOf(x.hash(path), strings.Count(path, "/")+min(len(path), 1))
		if f.Subtree() {
			e.key |= keySubtree
		}
		x.addLocked(e)
		x.resizeLocked()
	}
}

func (x *watches) addLocked(e *watchEntry) {
	x.atDepth[e.key&keyDepth].Add(1)
	slot, ok := x.slots.Load().find(e.key)
	if !ok {
		slot.key.Store(uint64(e.key))
		x.mu.keys++
	}
	if next := slot.first.Load(); next != nil {
		next.prev = e
		e.next.Store(next)
	} else {
		x.mu.chains++
	}
	slot.first.Store(e)
}

func (x *watches) unregister(w *Watch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if w.entries == nil {
		return
	}
	x.count.Add(-1)
	for i := range w.entries {
		x.removeLocked(&w.entries[i])
	}
	w.entries = nil
	x.resizeLocked()
}

func (x *watches) removeLocked(e *watchEntry) {
	x.atDepth[e.key&keyDepth].Add(-1)
	next := e.next.Load()
	if next != nil {
		next.prev = e.prev
	}
	if e.prev != nil {
		e.prev.next.Store(next)
		return
	}
	slot, _ := x.slots.Load().find(e.key)
	if slot.first.Store(next); next == nil {
		x.mu.chains--
	}
}

const minWatchSlots = 64

// resizeLocked replaces the table if it is too full or too empty. The writer may go on with the old
// one until its Publish ends: it misses only watches that came after it moved the fence.
func (x *watches) resizeLocked() {
	old := *x.slots.Load()
	size := max(minWatchSlots, 1<<bits.Len(uint(2*x.mu.chains)))
	if x.mu.keys < len(old)/4*3 && size > len(old)/8 {
		return
	}
	slots := make(watchSlots, size)
	for i := range old {
		if e := old[i].first.Load(); e != nil {
			slot, _ := slots.find(e.key)
			slot.key.Store(uint64(e.key))
			slot.first.Store(e)
		}
	}
	x.mu.keys = x.mu.chains
	x.slots.Store(&slots)
}
