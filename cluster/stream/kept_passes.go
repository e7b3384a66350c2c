package stream

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxPassBytes bounds the memory of the passes that wait for their next page, and maxPasses
	// their number. The first is enough for a pass over the largest topic table.
	maxPassBytes = 512 << 20
	maxPasses    = 1024
	// passLife is how long a pass waits for the query for its next page.
	passLife = time.Minute
	// refBytes is the size of a subtree.Ref.
	refBytes = 16
)

// keptPasses keeps passes from one page to the next. They only save time: a query says all that is
// needed to make its pass again. It is safe for concurrent use.
type keptPasses struct {
	mu struct {
		sync.Mutex
		list  []*keptPass // oldest first; keys may be equal
		bytes int         // sum over list
	}
}

// passKey identifies the page that a pass reads next.
type passKey struct {
	filters    string // see topic.Filters.Key
	seq, after uint64
}

type keptPass struct {
	key    passKey
	pass   *lastPass
	bytes  int
	expiry *time.Timer
}

// take removes and returns the pass that is nearest to a page and not beyond it, or returns nil.
// It is behind if other nodes have served the pages between, as with a load balancer.
func (k *keptPasses) take(key passKey) *lastPass {
	k.mu.Lock()
	defer k.mu.Unlock()
	best := -1
	for i, p := range k.mu.list {
		if p.key.seq == key.seq && p.key.after <= key.after && p.key.filters == key.filters &&
			(best < 0 || p.key.after > k.mu.list[best].key.after) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	return k.removeLocked(best)
}

// keep keeps a pass for passLife. It makes room by dropping those that have waited longest, whose
// clients are slow or gone.
func (k *keptPasses) keep(key passKey, pass *lastPass) {
	p := &keptPass{key: key, pass: pass, bytes: len(key.filters) + pass.listed*refBytes}
	if pass.picker != nil {
		p.bytes += pass.picker.MemoryBytes()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.mu.list) >= maxPasses || len(k.mu.list) > 0 && k.mu.bytes+p.bytes > maxPassBytes {
		k.removeLocked(0)
	}
	p.expiry = time.AfterFunc(passLife, func() { k.expire(p) })
	k.mu.list, k.mu.bytes = append(k.mu.list, p), k.mu.bytes+p.bytes
}

// expire drops a pass, unless it is gone already.
func (k *keptPasses) expire(p *keptPass) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if i := slices.Index(k.mu.list, p); i >= 0 {
		k.removeLocked(i)
	}
}

func (k *keptPasses) removeLocked(i int) *lastPass {
	p := k.mu.list[i]
	p.expiry.Stop()
	k.mu.list, k.mu.bytes = slices.Delete(k.mu.list, i, i+1), k.mu.bytes-p.bytes
	return p.pass
}

// clear drops all passes.
func (k *keptPasses) clear() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.mu.list) > 0 {
		k.removeLocked(0)
	}
}

// memoryBytes returns about how much memory the passes take.
func (k *keptPasses) memoryBytes() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.bytes
}
