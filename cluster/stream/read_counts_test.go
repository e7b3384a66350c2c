package stream

import (
	"maps"
	"slices"
	"testing"

	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

// TestReadCounts checks that a reader counts once if it reads history, however often it rests.
func TestReadCounts(t *testing.T) {
	p := newPlannedStream(t, vfs.NewMem())
	defer p.Close(t)
	for first := uint64(1); first <= 10; first, _ = p.s.tip.Bounds() {
		p.fillWindow("a/b/c", "a/b/d")
	}
	read := func(start uint64) {
		r, err := p.s.OpenReader(ReaderOptions{Filters: mustFilters(t, "a/b/d"),
			Start: wire.StartSeq, Value: start})
		must.Do(t, err)
		defer r.Close()
		for range 3 {
			var v tipstore.View
			must.Do(t, r.Read(&v, tipstore.Limit{Count: 1}))
			v.Release()
			r.Rest()
		}
	}
	if read(1); p.s.ReadCounts() != nil {
		t.Errorf("without WeighReads the counts are %v", p.s.ReadCounts())
	}
	p.s.history.reads = demand.NewCounter(p.s.table)
	read(1)
	read(uint64(len(p.names))) // from the tip
	if got := slices.Collect(maps.Values(p.s.ReadCounts())); !slices.Equal(got, []uint32{1}) {
		t.Errorf("the counts are %v, want one read", got)
	}
}
