package rank

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
)

// BenchmarkTenMillion measures a tree in which every player has scored, and then as many players at
// random again. An event of the game has up to 50 points, with rare exceptions. With more points,
// fewer players have the same score.
func BenchmarkTenMillion(b *testing.B) {
	const players = 10_000_000
	for _, points := range []uint32{50, 1000, 100_000_000} {
		b.Run(fmt.Sprint("points=", points), func(b *testing.B) {
			t, r := new(Tree), rand.New(rand.NewPCG(1, 2))
			update := func(player uint32) { t.Add(player, 1+r.Uint32N(points)) }
			for i := range uint32(players) {
				update(i)
			}
			for range players {
				update(r.Uint32N(players))
			}
			measure := func(name string, preloaded int, do func(player uint32)) {
				b.Run(name, func(b *testing.B) {
					batch := make([]uint32, max(preloaded, 1))
					for n := 0; n < b.N; n += len(batch) {
						for i := range batch {
							batch[i] = r.Uint32N(players)
						}
						t.Preload(batch[:preloaded])
						for _, player := range batch {
							do(player)
						}
					}
					b.StopTimer()
					var m runtime.MemStats
					runtime.GC()
					runtime.ReadMemStats(&m)
					b.ReportMetric(float64(m.HeapAlloc)/1e6, "MB")
				})
			}
			measure("update", 0, update)
			measure("update-preloaded", 64, update)
			measure("rank", 0, func(player uint32) { t.Rank(player) })
		})
	}
}
