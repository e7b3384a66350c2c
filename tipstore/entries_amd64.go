//go:build !race && amd64

package tipstore

import "unsafe"

// storeEntry writes an entry that a reader may be loading. A plain store is enough here: the
// processor keeps stores in order and never tears a word, and readers ignore entries at or above
// the fence, which is stored atomically later. An atomic store would cost a locked exchange for
// every record.
func storeEntry(p *uint32, v uint32) { *p = v }

// storeUnit is storeEntry for a whole unit.
func storeUnit(p *uint64, v uint64) { *p = v }

// clearEntries zeroes the entries of a block. The processor does not move these stores before the
// one that changes the generation in free.
func clearEntries(b blockPtr, n uint32) {
	clear(unsafe.Slice(b.entry(0), n))
}
