package topic

import (
	"container/list"
	"sync"
	"sync/atomic"
)

const (
	// DefaultMatchCacheBytes is the limit of a MatchCache until SetLimit is called.
	DefaultMatchCacheBytes = 64 << 20

	// minMisses is how many results a matcher computes before it asks the cache.
	minMisses = 64
	// bytesPerMiss is how much memory a matcher may take for each result that it had to compute. So
	// readers of few messages take none, and allocating never costs more than computing did.
	bytesPerMiss = 16
	// memoOverhead is the memory of a memo besides its key and its verdicts, in bytes.
	memoOverhead = 200
)

// MatchCache holds the results of a table's matchers: two bits for each node, once for all matchers
// with the same filters. When it is full, it evicts the results that were asked for longest ago.
// Their matchers compute them again, which is slower and changes no result. All methods are safe
// for concurrent use. The writer of the table never takes the lock.
type MatchCache struct {
	mu struct {
		sync.Mutex
		limit     int64
		bytes     int64 // Invariant: the sum over entries, at most limit
		evictions uint64
		entries   map[string]*list.Element // of cacheEntry
		order     list.List                // the next to be evicted is last
	}
}

type cacheEntry struct {
	key   string
	memo  *memo
	bytes int64
}

// memo is what matchers keep of an entry. Its verdicts become noVerdicts when the entry is removed,
// so that sleeping matchers hold no memory beyond the limit.
type memo struct{ verdicts atomic.Pointer[verdicts] }

var noMemo = newMemo(noVerdicts)

func newMemo(v *verdicts) *memo {
	m := new(memo)
	m.verdicts.Store(v)
	return m
}

// MatchCache returns the cache of the table's matchers.
func (t *Table) MatchCache() *MatchCache { return &t.matches }

func (c *MatchCache) open() {
	c.mu.limit, c.mu.entries = DefaultMatchCacheBytes, map[string]*list.Element{}
}

// SetLimit limits the memory of the cache. bytes must not be negative.
func (c *MatchCache) SetLimit(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.limit = bytes
	c.evictLocked()
}

// Bytes returns the memory in use.
func (c *MatchCache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.bytes
}

// Evictions returns how often the results for some filters were evicted.
func (c *MatchCache) Evictions() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.evictions
}

// memoOf returns the memo for fs, with a place for each of the nodes. If there is none yet, it
// makes one if the caller's misses are worth it, and returns nil otherwise.
func (c *MatchCache) memoOf(fs Filters, nodes, misses int) *memo {
	key := fs.Key()
	words := (nodes+nodes/4)/verdictsPerWord + 1 // the table may grow
	bytes := int64(4*words + len(key) + memoOverhead)
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.mu.entries[key]
	if old != nil {
		if m := old.Value.(cacheEntry).memo; m.verdicts.Load().hasPlace(ID(nodes - 1)) {
			c.mu.order.MoveToFront(old)
			return m
		}
	}
	if 4*words > misses*bytesPerMiss || bytes > c.mu.limit {
		return nil
	}
	if old != nil {
		c.removeLocked(old)
	}
	m := newMemo(&verdicts{make([]atomic.Uint32, words)})
	c.mu.entries[key] = c.mu.order.PushFront(cacheEntry{key, m, bytes})
	c.mu.bytes += bytes
	c.evictLocked()
	return m
}

func (c *MatchCache) evictLocked() {
	for c.mu.bytes > c.mu.limit {
		c.removeLocked(c.mu.order.Back())
		c.mu.evictions++
	}
}

func (c *MatchCache) removeLocked(e *list.Element) {
	entry := c.mu.order.Remove(e).(cacheEntry)
	delete(c.mu.entries, entry.key)
	c.mu.bytes -= entry.bytes
	entry.memo.verdicts.Store(noVerdicts)
}
