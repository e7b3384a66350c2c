package plan

import (
	"bytes"
	"fmt"
	"math"
	"math/bits"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/topic"
)

// drawReads draws nil or Options.Reads. Most topics may have the least reads, or the most.
func drawReads(t *rapid.T) readsFunc {
	reads := rapid.OneOf(rapid.Uint32Range(0, 1000), rapid.Just(uint32(math.MaxUint32)))
	few := rapid.SliceOfN(reads, 0, 5).Draw(t, "reads of a few")
	if len(few) == 0 {
		return nil
	}
	others := rapid.SampledFrom([]uint32{0, 1, 10, MaxReads}).Draw(t, "reads of the others")
	return func(id topic.ID) uint32 {
		if i := int(id % 23); i < len(few) {
			return few[i]
		}
		return others
	}
}

func TestOneReadEachChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table, o := mustTable(t, drawVolumes(t)), drawOptions(t)
		o.Reads = nil
		want := mustCompute(t, table, nil, o)
		o.Reads = func(id topic.ID) uint32 { return uint32(id % 2) } // 0 counts as 1
		if got := mustCompute(t, table, nil, o); !bytes.Equal(encoded(got.Plans),
			encoded(want.Plans)) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

// TestMostReads plans so many topics with the most reads that their sum has more than 32 bits.
func TestMostReads(t *testing.T) {
	table := topic.NewTable(0)
	for i := range 1<<32/MaxReads + 1 {
		id, _, err := table.Intern(fmt.Append(nil, "a/b/", i))
		if err != nil {
			t.Fatal(err)
		}
		table.Add(id, 1, 1<<44, 0)
	}
	o := Options{Reads: func(topic.ID) uint32 { return math.MaxUint32 }}
	f := newForest(table, o.Reads)
	reads, weight := f.reads[f.roots[0]], f.weight[f.roots[0]]
	if high, low := bits.Mul64(uint64(reads), weight); high > 0 || low >= 1<<costBits ||
		reads < 1<<(readBits-1) {
		t.Errorf("the partition has %d reads and a weight of %d", reads, weight)
	}
	r, err := compute(f, nil, o)
	if err != nil || r.Stores < DefaultBudget-1 || r.Stores > r.Budget {
		t.Errorf("%+v, %v, want about %d stores", r, err, DefaultBudget)
	}
}
