package subtree

import (
	"fmt"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// BenchmarkWrite seals four windows, rewrites them by the same plans, and reads everything before
// and after. It reports the processor time of each step for one message.
func BenchmarkWrite(b *testing.B) {
	for _, c := range []struct {
		partitions, topics, stores int
		noise                      bool
	}{{1, 1, 1, false}, {1, 1000, 16, false}, {1, 1000, 16, true}, {100, 50, 16, false},
		{1000, 1000, 3, false}, {5, 20_000, 1, false}} {
		b.Run(fmt.Sprintf("%dx%d/noise=%t", c.partitions, c.topics, c.noise), func(b *testing.B) {
			s := newBenchStream(b, c.partitions, c.topics)
			s.noise = c.noise
			cpu := map[string]time.Duration{}
			for b.Loop() {
				s.writeAndRead(b, s.spread(b, c.stores), func(step string, do func()) {
					start := must.CPUTime(b)
					do()
					cpu[step] += must.CPUTime(b) - start
				})
			}
			for step, d := range cpu {
				b.ReportMetric(float64(d)/float64(b.N*4*benchWindow), step+"-ns")
			}
		})
	}
}

func (s *benchStream) writeAndRead(b *testing.B, plans []PartitionPlan, step func(string, func())) {
	st := benchHistory(b, s, 0)
	g := s.seal(b, st, 4, plans, func(do func()) { step("seal", do) })
	step("read-windows", func() { scan(b, st, "**") })
	step("rewrite", func() { mustRewrite(b, st, g) })
	step("read-stores", func() { scan(b, st, "**") })
	b.ReportMetric(float64(st.Files()[0].Size)/(4*benchWindow), "stored-B")
}

// BenchmarkInPlace reads windows that were sealed into 16 stores, and the generation that they are
// merged into. The rare topic has ten messages.
func BenchmarkInPlace(b *testing.B) {
	s := newBenchStream(b, 1, 1000)
	s.rare, s.every = s.intern(b, "bench/p0/rare"), benchMessages(b)/10
	st := benchHistory(b, s, 0)
	g := s.seal(b, st, benchMessages(b)/benchWindow, s.spread(b, 16), func(do func()) { do() })
	read := func(b *testing.B) {
		for _, name := range []string{"t7", "rare"} {
			for _, cold := range []bool{false, true} {
				b.Run(fmt.Sprintf("%s/cold=%t", name, cold), func(b *testing.B) {
					benchScan(b, st, "bench/p0/"+name, cold)
				})
			}
		}
	}
	b.Run("windows", read)
	must.Do(b, st.NoteTopics(1, g.LastWindow))
	b.Run("noted", read)
	mustRewrite(b, st, g)
	b.Run("generation", read)
}

// seal seals n windows by plans, each in a call of step. It returns their generation.
func (s *benchStream) seal(b *testing.B, st *Store, n uint64, plans []PartitionPlan,
	step func(func())) Generation {
	g := Generation{Number: 1, FirstWindow: 1, LastWindow: n, Plans: plans, Format: Format2}
	for i := range n {
		w := Window{Number: i + 1, FirstSeq: i*benchWindow + 1, LastSeq: (i + 1) * benchWindow,
			Plans: plans, Format: Format2}
		g.WindowEnds = append(g.WindowEnds, w.LastSeq)
		runs := s.window(w.FirstSeq, w.LastSeq)
		step(func() { must.Do(b, st.Seal(w, feed(runs))) })
	}
	return g
}

type realPlan struct{ *plan.Plan }

func (p realPlan) Stores() int { return p.Len() }

// spread returns plans that spread the topics of each partition over n stores.
func (s *benchStream) spread(b *testing.B, n int) (list []PartitionPlan) {
	ids, stores := make([]uint32, n), make([]int, n)
	for i := range n {
		ids[i], stores[i] = uint32(i), i
	}
	for p := 0; n > 1 && p < s.table.Partitions(); p++ {
		node := s.table.PartitionNode(topic.PartitionID(p))
		name := s.table.Name(node)
		pl, err := plan.New(name, ids, []plan.Rule{{Path: name, Kind: plan.Spread, Stores: stores}})
		must.Do(b, err)
		list = append(list, PartitionPlan{node, realPlan{pl}})
	}
	return list
}
