package tipstore

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
)

// tinyLists make the index divide and unite all the time, even in a tiny ring.
var tinyLists = listSizes{share: 16, least: 8, most: 32, slots: 8, fewestSlots: 2}

// sweepAll sweeps as much as a turn of the ring does.
func (w *writer) sweepAll() { w.store.index.sweep(int(w.store.Stats().RingBytes)) }

// fill publishes n empty messages. name returns the topic of each.
func (w *writer) fill(n int, name func(i int) string) {
	for i := 0; i < n; {
		count := min(n-i, 100)
		for range count {
			w.add(name(i), 0)
			i++
		}
		w.flush(count, 1)
	}
	w.publish()
}

// randomTree is the number of children on each level of a tree.
type randomTree []int

// below returns a random node at or below path, which may be empty. It never returns the root.
func (tree randomTree) below(rnd *rand.Rand, path string) string {
	segments := strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
	for len(segments) == 0 || len(segments) < len(tree) && rnd.IntN(5) > 0 {
		segments = append(segments, fmt.Sprint(rnd.IntN(tree[len(segments)])))
	}
	return strings.Join(segments, "/")
}

// someAbove returns name or a node above it.
func someAbove(rnd *rand.Rand, name string) string {
	segments := strings.Split(name, "/")
	return strings.Join(segments[:1+rnd.IntN(len(segments))], "/")
}

// randomReader returns a reader of topics and subtrees that have had messages.
func (w *writer) randomReader(rnd *rand.Rand) *reader {
	first, last := w.store.Bounds()
	someSeq := func() uint64 { return first + rnd.Uint64N(last+1-first) }
	var filters []string
	for range 1 + rnd.IntN(3) {
		name := w.model[someSeq()-w.first].topic
		above := someAbove(rnd, name)
		filters = append(filters, []string{name, above, above + "/**"}[rnd.IntN(3)])
	}
	return w.newReader(someSeq(), filters...)
}

// TestRandomTreesAgainstModel lets the busy part of a random tree wander while the ring turns over.
// So groups are divided, united and removed, often while readers are in the middle of a round.
func TestRandomTreesAgainstModel(t *testing.T) {
	endedInRound := 0
	rapid.Check(t, func(rt *rapid.T) {
		levels := rapid.SliceOfN(rapid.SampledFrom([]int{1, 2, 5, 40}), 1, 6)
		tree := randomTree(levels.Draw(rt, "tree"))
		rnd := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		w := newWriter(t, Options{ChunkBytes: minChunkBytes, lists: tinyLists})
		busy, readers := "", make([]*reader, 6)
		for step := range 60 {
			if rnd.IntN(8) == 0 {
				busy = someAbove(rnd, tree.below(rnd, ""))
			}
			ended := w.store.index.endedDivisions()
			w.fill(1+rnd.IntN(80), func(int) string {
				return tree.below(rnd, []string{busy, busy, busy, ""}[rnd.IntN(4)])
			})
			w.store.MergeAlways(rnd.IntN(4) > 0)
			for i, r := range readers {
				if r == nil || rnd.IntN(10) == 0 {
					r = w.randomReader(rnd)
				}
				if r.cursor.merge != nil && w.store.index.endedDivisions() > ended {
					endedInRound++
				}
				err := w.read(r, Limit{Count: rnd.IntN(30)})
				r.view.Release()
				if readers[i] = r; err != nil {
					allowGone(rt, err)
					readers[i] = nil
				}
			}
			if step%10 == 9 {
				if err := w.store.Check(); err != nil {
					rt.Fatal(err)
				}
			}
		}
	})
	if endedInRound == 0 {
		t.Error("no division has ended under a reader")
	}
}

func (x *index) endedDivisions() (n int) {
	for _, g := range x.groups {
		if d := g.parts.Load(); d != nil && d.ended {
			n++
		}
	}
	return n
}

// TestPriceInAnyTree reads small parts of trees in one partition, and counts the records that were
// loaded in vain.
func TestPriceInAnyTree(t *testing.T) {
	skipLong(t)
	const n = 100_000
	for shape, name := range map[string]func(i int) string{
		"flat":   func(i int) string { return fmt.Sprint("cs/pg/", i%1000) },
		"keys":   func(i int) string { return fmt.Sprint("cs/pg/a/b/", i) },
		"deep":   func(i int) string { return fmt.Sprint("cs/pg/", i%50, "/", i%7, "/", i%99) },
		"bursts": func(i int) string { return fmt.Sprint("cs/pg/", i/1000, "/t/", i%300) },
		"heavy":  func(i int) string { return fmt.Sprint("cs/pg/", i*max(0, i%10-8)) },
	} {
		w := newWriter(t, Options{ChunkBytes: 1 << 20})
		w.fill(n, name)
		for _, filter := range []string{name(9), name(n - 1), "cs/pg/19/**", "cs/pg", "cs/pg/no"} {
			before := w.store.Stats()
			r := w.newReader(1, filter)
			for r.next <= n {
				must.Do(t, w.read(r, Limit{}))
			}
			r.view.Release()
			st := w.store.Stats()
			if vain := st.Filtered - before.Filtered; vain > n/250 || st.LinearReads > 0 {
				t.Errorf("%s, %s: %d records loaded in vain, %d scans", shape, filter, vain,
					st.LinearReads)
			}
		}
		t.Logf("%s: %d lists", shape, w.store.Stats().Lists)
	}
}

// TestDividedOnlyWhileBusy checks that a subtree loses its lists when it gets few messages.
func TestDividedOnlyWhileBusy(t *testing.T) {
	skipLong(t)
	w := newWriter(t, Options{ChunkBytes: 64 << 10})
	key := func(i int) string { return fmt.Sprint("cs/pg/keys/", i%5000) }
	for range 2 {
		w.fill(8000, key)
		busy := w.store.Stats().Lists
		w.fill(50_000, func(i int) string {
			if i%401 == 0 {
				return key(i)
			}
			return "cs/pg/heavy"
		})
		if calm := w.store.Stats().Lists; busy < 100 || calm > 12 {
			t.Errorf("%d lists while 5000 topics are busy, %d afterwards", busy, calm)
		}
	}
}

// TestRareAfterBurst reads the few messages that a topic got after it was heavy.
func TestRareAfterBurst(t *testing.T) {
	skipLong(t)
	w := newWriter(t, Options{ChunkBytes: 1 << 20})
	w.fill(50_000, func(int) string { return "a/0" })
	r := w.newReader(w.next(), "a/0")
	w.fill(20_001, func(i int) string { return fmt.Sprint("a/", i%5000) })
	must.Do(t, w.read(r, Limit{}))
	defer r.view.Release()
	if scans := w.store.Stats().LinearReads; r.view.Count != 5 || scans > 0 {
		t.Errorf("%d messages by %d scans", r.view.Count, scans)
	}
}

// TestNewestBesideWriter: newest never calls an entry the only one if the one before is wanted too.
func TestNewestBesideWriter(t *testing.T) {
	skipLong(t)
	p := &newWriter(t, Options{ChunkBytes: minChunkBytes}).store.index.pool
	const end = 5_000_000
	var l list
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for unit := uint64(1); unit <= end; unit++ {
			l.add(p, unit, 0)
		}
	})
	for from := uint64(0); from < end; from = atomic.LoadUint64(&l.last) {
		if last, only := l.newest(from); only && last > from {
			t.Fatalf("%d is lost behind %d", from, last)
		}
	}
}

// TestRoundEndsAtTheFence: the only new record of a list may not be published yet.
func TestRoundEndsAtTheFence(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: minChunkBytes, lists: tinyLists})
	w.store.MergeAlways(true)
	w.fill(40, func(i int) string { return fmt.Sprint("a/", i%4) })
	r := w.newReader(w.next(), "a/**")
	w.fill(1, func(int) string { return "a/0" })
	for range 2 {
		w.add("a/1", 0)
		w.flush(1, 1)
		must.Do(t, w.read(r, Limit{}))
		if r.view.Release(); r.cursor.merge != nil {
			t.Fatal("the round goes on")
		}
		w.publish()
	}
}
