package board

import (
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/internal/testnode"
	"github.com/cantus-bus/cantus/internal/must"
)

// BenchmarkRestart opens a board of ten million players from its checkpoint, which a real node in
// this process has on disk. It also reports the memory of the board that was saved, and how long
// that stood still for it.
func BenchmarkRestart(b *testing.B) {
	const players = 10_000_000
	c, server := testnode.Start(b)
	before := heap()
	l, err := Open(b.Context(), c, world)
	must.Do(b, err)
	for i := range uint32(2 * players) {
		e := event(uint64(1+i), i, uint16(1+rand.N(50)))
		if i >= players {
			e.Player = rand.Uint32N(players)
		}
		l.count(&e)
	}
	memory, want, began := heap()-before, l.Summary(l.position), time.Now()
	save := l.snapshot()
	still := time.Since(began)
	must.Do(b, save(b.Context()))
	for b.Loop() {
		b.StopTimer()
		l = nil
		debug.FreeOSMemory() // a new process must get its memory from the system, too
		b.StartTimer()
		c, err := client.Connect(b.Context(), client.Options{Servers: []string{server}})
		must.Do(b, err)
		l, err = Open(b.Context(), c, world)
		must.Do(b, err)
		c.Close()
	}
	if l.Summary(l.position) != want {
		b.Fatal("the restored board differs")
	}
	b.ReportMetric(memory/1e6, "MB")
	b.ReportMetric(float64(still.Milliseconds()), "still-ms")
}

func heap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
