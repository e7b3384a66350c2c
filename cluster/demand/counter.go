package demand

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// MaxFilters is the greatest number of filters in the Counts of one node. In JSON they take
	// less than 50 KB.
	MaxFilters = 2048
	// maxCounted is the number of filters at which a Counter drops the half that is read least.
	maxCounted = 8 * MaxFilters
	// halfLife is the time after which counts are halved.
	halfLife = 24 * time.Hour
)

// Key stands for a filter: twice the id of its path, plus 1 for a subtree. All nodes of a cluster
// have the same ids.
type Key uint32

func keyOf(id topic.ID, subtree bool) Key {
	if subtree {
		return Key(id)<<1 | 1
	}
	return Key(id) << 1
}

func (k Key) node() topic.ID { return topic.ID(k >> 1) }

// Counts says how often each filter was read.
type Counts map[Key]uint32

// keep drops all but the n filters that were read most.
func (c Counts) keep(n int) {
	if len(c) <= n {
		return
	}
	keys := slices.SortedFunc(maps.Keys(c), func(a, b Key) int {
		return cmp.Or(cmp.Compare(c[b], c[a]), cmp.Compare(b, a)) // the newer topic stays
	})
	for _, k := range keys[n:] {
		delete(c, k)
	}
}

// Counter counts the reads of one node. It is safe for concurrent use. A nil Counter counts
// nothing.
type Counter struct {
	table *topic.Table
	mu    struct {
		sync.Mutex
		counts Counts // Invariant: fewer than maxCounted, and none is 0.
		halved time.Time
	}
}

// NewCounter returns a Counter for the topics of t.
func NewCounter(t *topic.Table) *Counter {
	c := &Counter{table: t}
	c.mu.counts, c.mu.halved = Counts{}, time.Now()
	return c
}

// Add counts one read of each filter. It leaves out those that match nothing or whole partitions,
// because no plan can spare them a store.
func (c *Counter) Add(filters topic.Filters) {
	if c == nil {
		return
	}
	for _, f := range filters {
		if id, ok := c.table.Lookup(f.Path()); ok && (!f.Subtree() || c.table.Depth(id) > 2) {
			c.add(keyOf(id, f.Subtree()))
		}
	}
}

func (c *Counter) add(k Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decayLocked()
	c.mu.counts[k] = min(c.mu.counts[k], math.MaxUint32-1) + 1
	if len(c.mu.counts) >= maxCounted {
		c.mu.counts.keep(maxCounted / 2)
	}
}

// Counts returns the counts of the MaxFilters filters that were read most.
func (c *Counter) Counts() Counts {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	c.decayLocked()
	counts := maps.Clone(c.mu.counts)
	c.mu.Unlock()
	counts.keep(MaxFilters)
	return counts
}

// decayLocked halves the counts once for each halfLife that has passed.
func (c *Counter) decayLocked() {
	times := time.Since(c.mu.halved) / halfLife
	if times <= 0 {
		return
	}
	c.mu.halved = c.mu.halved.Add(times * halfLife)
	for k := range c.mu.counts {
		if c.mu.counts[k] >>= times; c.mu.counts[k] == 0 {
			delete(c.mu.counts, k)
		}
	}
}
