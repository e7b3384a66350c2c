//go:build !race && amd64

package topic

import (
	"sync/atomic"
	"unsafe"
)

// storeCount writes a count that a reader may be loading. A plain store is enough here: the
// processor keeps stores in order and never tears a word. So a reader that has seen a later atomic
// store of the writer sees the count, too. An atomic store would cost a locked exchange.
func storeCount(p *atomic.Uint64, v uint64) { *(*uint64)(unsafe.Pointer(p)) = v }
