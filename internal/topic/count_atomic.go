//go:build race || !amd64

package topic

import "sync/atomic"

// storeCount writes a count that a reader may be loading.
func storeCount(p *atomic.Uint64, v uint64) { p.Store(v) }
