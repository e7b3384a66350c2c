// Package gcpace makes garbage collections rarer while a process allocates much.
//
// By default Go collects whenever the heap has doubled. A node keeps its messages outside the heap,
// so its heap is small, and the garbage of the Raft log doubles it about once a second. Each
// collection visits all subscriptions and topics, and delays acks meanwhile. With more room for
// garbage, fewer than 1 % of the acks meet a collection. A process at rest gets no extra room.
package gcpace

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
)

const (
	seconds = 30 // the wanted time between two collections

	// Values of GOGC. It changes in steps, because each change stops all goroutines briefly.
	defaultPercent = 100
	stepPercent    = 25
	maxPercent     = 400
)

// Run adjusts GOGC until ctx ends, so that the heap has room for the garbage of the last 30
// seconds, up to about limit bytes. It never leaves less room than Go's default. GOMEMLIMIT still
// applies.
func Run(ctx context.Context, limit uint64) {
	defer debug.SetGCPercent(debug.SetGCPercent(defaultPercent))
	heap := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var before [seconds]uint64 // bytes allocated so far, at each of the last seconds
	current := defaultPercent
	for i := 0; pause.For(ctx, time.Second); i = (i + 1) % seconds {
		metrics.Read(heap)
		allocated, live := heap[0].Value.Uint64(), heap[1].Value.Uint64()
		if p := percent(min(allocated-before[i], limit), live); p != current {
			debug.SetGCPercent(p)
			current = p
		}
		before[i] = allocated
	}
}

// percent returns the GOGC that leaves room for so many bytes of garbage beside the live ones.
func percent(garbage, live uint64) int {
	p := int(min(100*garbage/max(live, 1), maxPercent))
	return max(p-p%stepPercent, defaultPercent)
}
