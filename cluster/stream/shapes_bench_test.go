package stream

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/tipstore"
)

var planAll = PlanRequest{Split: plan.Options{MinStoreBytes: DefaultMinStoreBytes}, UpTo: 1000}

// BenchmarkOneTopic reads the five messages of a random topic among five million, from files.
func BenchmarkOneTopic(b *testing.B) {
	const topics = 1_000_000
	for _, partitions := range []int{1, 1000, topics} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			names := make([]string, topics)
			for i := range names {
				names[i] = fmt.Sprintf("k/%d/%d", i%partitions, i)
			}
			f := shuffledHistory(b, names, 5)
			read := func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					m := topic.NewMatcher(f.s.table, mustFilters(b, names[rand.Intn(topics)]))
					c := f.s.History().NewCursor(m, 1)
					var v subtree.View
					if err := c.Read(&v, subtree.Limit{}); err != nil || v.Count < 4 {
						b.Fatal(v.Count, err) // the fifth may not be sealed
					}
					v.Release()
					c.Close()
				}
			}
			b.Run("windows", read)
			g, _, err := f.s.NextPlan(planAll)
			must.Do(b, err)
			must.Do(b, f.Command(1, record.KindPlan, fsm.PlanBody(g)))
			for !f.s.history.written(g) {
				time.Sleep(10 * time.Millisecond)
			}
			b.Run("generation", read)
		})
	}
}

// BenchmarkPlan plans three million messages on a million topics in 1000 partitions.
func BenchmarkPlan(b *testing.B) {
	names := make([]string, 1_000_000)
	for i := range names {
		names[i] = fmt.Sprintf("k/%d/%d", i/1000, i%1000)
	}
	f := shuffledHistory(b, names, 3)
	b.ReportAllocs()
	cpu := must.CPUTime(b)
	for b.Loop() {
		_, _, err := f.s.NextPlan(planAll)
		must.Do(b, err)
	}
	b.ReportMetric(float64((must.CPUTime(b)-cpu).Milliseconds())/float64(b.N), "cpu-ms/op")
}

// shuffledHistory publishes 100 bytes to each topic in each round, in random order.
func shuffledHistory(b *testing.B, names []string, rounds int) *feeder {
	s, err := New(Options{
		Tip:     tipstore.Options{ChunkBytes: 1 << 20, SizeBytes: 128 << 20},
		History: &HistoryOptions{Dir: b.TempDir()},
	})
	must.Do(b, err)
	f := feederOf(s)
	f.Keep = false
	b.Cleanup(func() { f.Close(b) })
	must.Do(b, f.Windows(60<<20))
	for range rounds {
		rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		for batch := range slices.Chunk(names, 500) {
			must.Do(b, f.Publish(1, make([]byte, 100), batch...))
		}
	}
	f.Settled(b)
	return f
}
