package subtree

import (
	"errors"
	"fmt"
	"math/rand"
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// wideHistory returns a generation and a window whose footers and directories have many pages.
// Each topic below "flat" is a partition, and all below "one/big" are in one.
func wideHistory(t *testing.T) (*stream, *Store) {
	s, r := newStream(), rand.New(rand.NewSource(1))
	st := mustOpen(t, vfs.NewMem(), s, Options{})
	t.Cleanup(func() { must.Do(t, st.Close()) })
	for range 2 {
		for i := range 5000 {
			k := r.Intn(5000)
			s.add(t, fmt.Sprint("flat/", k), nil)
			s.add(t, fmt.Sprintf("one/big/%d/%d", k%7, k), make([]byte, r.Intn(60)))
			if i%10 == 0 {
				s.add(t, []string{"flat", "one/big", "one/big/1", "few/a", "few/b/c"}[k%5], nil)
			}
		}
		mustSeal(t, st, s, s.cut())
	}
	big, _ := s.table.Lookup("one/big")
	mustRewrite(t, st, Generation{Number: 1, FirstWindow: 1, LastWindow: 1,
		Plans: []PartitionPlan{{big, hashPlan{n: 3}}}})
	return s, st
}

// TestWideHistory reads random filters, with targets that are listed or not, and with small
// sections that have sources or not.
func TestWideHistory(t *testing.T) {
	s, st := wideHistory(t)
	filter := rapid.OneOf(rapid.SampledFrom(s.names), rapid.SampledFrom([]string{"one/big/1/**",
		"one/big/2/**", "few/**", "flat", "one/big", "one", "few/b/**", "flat/**", "one/**", "**"}))
	rapid.Check(t, func(t *rapid.T) {
		st.maxListed = rapid.SampledFrom([]int{defaultMaxListed, 0, 800}).Draw(t, "listed")
		st.options.CursorBytes = rapid.SampledFrom([]int{1, 100_000}).Draw(t, "budget")
		fs := mustFilters(t, rapid.SliceOfN(filter, 1, 4).Draw(t, "filters")...)
		next := rapid.Uint64Range(1, s.last()).Draw(t, "next")
		count := rapid.IntRange(0, 900).Draw(t, "count")
		got, err := readAll(st, fs, next, func() Limit { return Limit{Count: count} })
		if err := errors.Join(err, same(got, s.want(fs, next, s.last()))); err != nil {
			t.Fatal(err)
		}
		if rec, err := st.MessageAt(next); err != nil || rec.Seq() != next {
			t.Fatalf("message %d: %v, %v", next, rec, err)
		}
	})
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestCostOfManyPartitions: neither an open file nor the reader of one topic pays for all
// partitions of the file.
func TestCostOfManyPartitions(t *testing.T) {
	const n = 20_000
	s := newStream()
	for i := range n {
		s.add(t, fmt.Sprint("product/", i), nil)
	}
	fs := vfs.NewMem()
	st := mustOpen(t, fs, s, Options{})
	mustSeal(t, st, s, s.cut())
	must.Do(t, st.Close())
	st = mustOpen(t, fs, s, Options{})
	defer st.Close()
	before := liveHeap()
	got, err := readAll(st, mustFilters(t, "product/15000"), 1, func() Limit { return Limit{} })
	held := liveHeap() - before
	must.Do(t, errors.Join(err, same(got, s.recs[15000])))
	if read := st.totals.Stored.Load(); read > 8<<10 || held > 32*n {
		t.Errorf("%d bytes were read and %d are held", read, held)
	}
}
