//go:build race || !amd64

package tipstore

import "sync/atomic"

// storeEntry writes an entry that a reader may be loading. It becomes visible with the next store
// of the fence.
func storeEntry(p *uint32, v uint32) { atomic.StoreUint32(p, v) }

// storeUnit is storeEntry for a whole unit.
func storeUnit(p *uint64, v uint64) { atomic.StoreUint64(p, v) }

// clearEntries zeroes the entries of a block. A reader with an old reference may be loading them.
// It must see the new generation, which free stored before, no later than any of these zeroes, so
// the stores must stay in order.
func clearEntries(b blockPtr, n uint32) {
	for i := range n {
		atomic.StoreUint32(b.entry(i), 0)
	}
}
