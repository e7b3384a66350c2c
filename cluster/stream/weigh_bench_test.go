package stream

import (
	"fmt"
	"io"
	"math/rand"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

const readsPerDay = 20_000

// recording is a stream with all messages of a dataset in its history.
type recording struct {
	*feeder
	b *testing.B
	// Filters: of each message's topic, of each topic, of each subtree with several topics within a
	// partition, and of each partition.
	writes, topics, subtrees, partitions []string
}

// BenchmarkWeighReads counts the reads of one day, plans all of history with and without these
// counts, and measures the reads of another day. Each read is the whole history of its filter. The
// seed decides what is popular. CANTUS_BENCH_DATASET names a recording; the default is the sample.
func BenchmarkWeighReads(b *testing.B) {
	r := newRecording(b)
	plain := r.plan(nil, nil)
	for _, w := range []struct {
		name    string
		filters []string
		zipf    bool
	}{
		{"topics", r.topics, true}, {"subtrees", r.subtrees, true},
		{"writes", r.writes, false}, {"uniform", r.topics, false},
	} {
		for _, seed := range []int64{1, 2, 3} {
			b.Run(fmt.Sprintf("%s/seed=%d", w.name, seed), func(b *testing.B) {
				r.b = b
				draw := func(ranks, day int64) []string {
					return drawDay(w.filters, w.zipf, ranks, 100*seed+day)
				}
				days := map[string][]string{"next": draw(seed, 2), "partitions": r.partitions}
				if w.zipf {
					days["moved"] = draw(seed+10, 3)
				}
				r.compare(plain, r.plan(r.count(draw(seed, 1)), &plain), days)
			})
		}
	}
}

// drawDay draws the reads of a day. With zipf, the filter of rank n is read in proportion to 1/n.
func drawDay(filters []string, zipf bool, rankSeed, daySeed int64) (day []string) {
	ranks := rand.New(rand.NewSource(rankSeed)).Perm(len(filters))
	sums := make([]float64, len(filters)+1)
	for i := range filters {
		if sums[i+1] = sums[i] + 1; zipf {
			sums[i+1] = sums[i] + 1/float64(i+1)
		}
	}
	random := rand.New(rand.NewSource(1000 + daySeed))
	for range readsPerDay {
		i, _ := slices.BinarySearch(sums[1:], random.Float64()*sums[len(filters)])
		day = append(day, filters[ranks[i]])
	}
	return day
}

func newRecording(b *testing.B) *recording {
	s, err := New(Options{
		Tip:     tipstore.Options{ChunkBytes: 2 << 20, SizeBytes: 8 << 20},
		History: &HistoryOptions{Dir: b.TempDir()},
	})
	must.Do(b, err)
	r := &recording{feeder: feederOf(s), b: b}
	b.Cleanup(func() { r.Close(b) })
	r.publishDataset()
	// Seal the last window, and push it out of the tip.
	must.Do(b, r.Windows(1))
	for range 32 {
		must.Do(b, r.Publish(1, make([]byte, 512<<10), "filler"))
	}
	r.Settled(b)
	for id := range topic.ID(s.table.Nodes()) {
		name, depth := s.table.Name(id), s.table.Depth(id)
		if s.table.IsTopic(id) && name != "filler" {
			r.topics = append(r.topics, name)
		}
		if depth == 2 {
			r.partitions = append(r.partitions, name+"/**")
		} else if depth > 2 && s.table.TopicsBelow(id) > 1 {
			r.subtrees = append(r.subtrees, name+"/**")
		}
	}
	return r
}

func (r *recording) publishDataset() {
	open := dataset.OpenSample
	if path := os.Getenv("CANTUS_BENCH_DATASET"); path != "" {
		open = func() (*dataset.Reader, error) { return dataset.Open(path) }
	}
	in, err := open()
	must.Do(r.b, err)
	defer in.Close()
	for row, err := in.Next(); err != io.EOF; row, err = in.Next() {
		must.Do(r.b, err)
		name := string(row.Topic)
		must.Do(r.b, r.Publish(1, dataset.Text.AppendPayload(nil, row.Number, row.Bytes), name))
		r.writes = append(r.writes, name)
	}
}

// count returns what a node knows after the reads of a day.
func (r *recording) count(day []string) demand.Counts {
	c := demand.NewCounter(r.s.table)
	for _, filter := range day {
		c.Add(mustFilters(r.b, filter))
	}
	return c.Counts()
}

// plan plans all windows as one generation.
func (r *recording) plan(counts demand.Counts, previous *fsm.Generation) fsm.Generation {
	p := planner{store: r.s.history.store, table: r.s.table, opts: planAll.Split}
	p.weigh(counts)
	all := windowRange{1, LastWindow(r.s.machine).Number}
	plans, err := p.plan(all, previous)
	must.Do(r.b, err)
	return fsm.Generation{FirstWindow: all.first, LastWindow: all.last, Plans: plans,
		Aligned: r.s.machine.Aligns()}
}

// compare reports what each day's reads take without weights, and by how much weights change that.
func (r *recording) compare(plain, weighed fsm.Generation, days map[string][]string) {
	before, after := r.measure(plain, days), r.measure(weighed, days)
	for name, was := range before {
		r.b.ReportMetric(was, name)
		r.b.ReportMetric(100*(after[name]/was-1), name+"_%")
	}
	r.b.ReportMetric(0, "ns/op")
}

// measure rewrites history as g says. It returns what the reads of each day take.
func (r *recording) measure(g fsm.Generation, days map[string][]string) map[string]float64 {
	g.Number = r.s.machine.NextGeneration()
	must.Do(r.b, r.Command(1, record.KindPlan, fsm.PlanBody(g)))
	for !r.s.history.written(g) {
		time.Sleep(10 * time.Millisecond)
	}
	costs := map[string]float64{}
	for _, name := range []string{"next", "moved", "partitions"} {
		before, cpu := r.s.HistoryStatus(), must.CPUTime(r.b)
		for _, filter := range days[name] {
			r.read(filter)
		}
		if after := r.s.HistoryStatus(); len(days[name]) > 0 {
			costs[name+"_disk_MB"] = float64(after.ReadDiskBytes-before.ReadDiskBytes) / 1e6
			costs[name+"_decoded_MB"] = float64(after.ReadRecordBytes-before.ReadRecordBytes) / 1e6
			costs[name+"_cpu_s"] = (must.CPUTime(r.b) - cpu).Seconds()
		}
	}
	return costs
}

func (r *recording) read(filter string) {
	reader, err := r.s.OpenReader(ReaderOptions{Filters: mustFilters(r.b, filter),
		Start: wire.StartFirst})
	must.Do(r.b, err)
	defer reader.Close()
	var v tipstore.View
	for reader.Position() < reader.Head() {
		must.Do(r.b, reader.Read(&v, tipstore.Limit{}))
		v.Release()
	}
}
