package tipstore

import (
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/topic"
)

// These tests stop a reader between two steps, let the writer append, and let the reader continue.
// A scheduler does that once in a million reads.

// appendChunks appends until the given number of chunks have been started. pick returns the topic
// of each message.
func (w *writer) appendChunks(chunks int, pick func(i int) string) {
	for until, i := w.store.ring.last+uint64(chunks), 0; w.store.ring.last < until; i++ {
		w.add(pick(i), 40)
		w.flush(1, 1)
	}
	w.publish()
}

// TestWriterAppendsDuringRound appends a random number of chunks between the start of a merge's
// round and its end. The cursor must notice that records have left the ring, or return the right
// ones.
func TestWriterAppendsDuringRound(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newWriter(t, Options{ChunkBytes: minChunkBytes, SizeBytes: 6 * minChunkBytes,
			lists: tinyLists})
		w.store.MergeAlways(true)
		pick := func(int) string { return rapid.SampledFrom(someTopics).Draw(rt, "topic") }
		w.appendChunks(rapid.IntRange(1, 7).Draw(rt, "before"), pick)
		first, last := w.store.Bounds()
		from := rapid.Uint64Range(first, last).Draw(rt, "from")
		reader := w.newReader(from, rapid.SampledFrom(someFilters[1:]).Draw(rt, "filter"))

		c := reader.cursor
		r := read{c: c, v: reader.view, l: Limit{}, scan: DefaultScanBytes}
		r.l.normalize()
		r.v.reset(&w.store.ring)
		r.fenceSeq, r.fencePos = w.store.fence.load()
		if c.place(r.fencePos) != nil || !r.beginMerge() {
			rt.Fatal("the round did not start")
		}
		w.appendChunks(rapid.IntRange(0, 9).Draw(rt, "inside"), pick)
		r.merge()
		oldest, _ := w.store.ring.tail.load()
		if c.scanned >= from && from < oldest {
			rt.Fatalf("read from %d to %d although the tail is at %d", from, c.scanned, oldest)
		}
		if from >= oldest {
			finishAndCompare(rt, w, reader, &r)
		}
		reader.view.Release()
	})
}

// finishAndCompare compares the view of a merge that was run step by step with the model.
func finishAndCompare(rt *rapid.T, w *writer, reader *reader, r *read) {
	for seq := reader.next; seq <= r.c.scanned; seq++ {
		if m := w.model[seq-w.first]; reader.filters.Match(m.topic) {
			reader.want = append(reader.want, m)
		}
	}
	if err := reader.verify(); err != nil {
		rt.Fatal(err)
	}
}

// TestWriterRetiresBatch retires the chunks of a batch after the batch was found valid and before
// its records are loaded.
func TestWriterRetiresBatch(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: minChunkBytes})
	w.store.MergeAlways(true)
	w.appendChunks(3, func(i int) string { return someTopics[i%3] })
	reader := w.newReader(1, "a/x")
	c := reader.cursor
	r := read{c: c, v: reader.view, scan: DefaultScanBytes}
	r.l.normalize()
	r.v.reset(&w.store.ring)
	r.fenceSeq, r.fencePos = w.store.fence.load()
	if c.place(r.fencePos) != nil || !r.beginMerge() {
		t.Fatal("the round did not start")
	}
	c.merge.fill(&w.store.index.pool)
	if err := c.place(r.fencePos); err != nil {
		t.Fatal(err)
	}
	w.appendChunks(5, func(int) string { return "b" })
	if c.merge.n == 0 || r.loadSizes() {
		t.Fatalf("loaded %d records of a retired chunk", c.merge.n)
	}
	c.endMerge()
	var gone *GoneError
	if err := c.Read(reader.view, Limit{}); !errors.As(err, &gone) {
		t.Fatalf("read: %v", err)
	}
}

// TestBlockFilledBeforeNextBlock fills a block and starts the next one after a source has reached
// the end of the block, and before it looks for the next block. If the source moved on at once, it
// would skip the new entries.
func TestBlockFilledBeforeNextBlock(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: 64 << 10})
	add := func(n int) {
		for range n {
			w.add("a/x", 8)
		}
		w.flush(n, 1)
		w.publish()
	}
	add(5)
	src := source{list: &w.store.index.root.list}
	first, ok := src.seek(&w.store.index.pool, 1)
	if !ok || first != 1 {
		t.Fatalf("first unit %d, %v", first, ok)
	}
	src.next = 5 // after the last written entry
	add(5)       // fills the block of 8 entries and starts the next one
	if src.block.loadNext() == 0 {
		t.Fatal("the writer did not start another block")
	}
	if moved, valid := src.nextBlock(&w.store.index.pool); !moved || !valid || src.next != 5 {
		t.Fatalf("nextBlock: moved %v, valid %v, next %d", moved, valid, src.next)
	}
	for seq := 6; seq <= 10; seq++ {
		unit, ok := src.seek(&w.store.index.pool, unitOf(uint64(32*(seq-1))))
		if want := unitOf(uint64(32 * (seq - 1))); !ok || unit != want {
			t.Fatalf("seq %d: unit %d %v, want %d", seq, unit, ok, want)
		}
	}
}

// TestBlockClosesBeforeDeltaOverflows appends units whose distance does not fit into a delta.
func TestBlockClosesBeforeDeltaOverflows(t *testing.T) {
	var x pool
	var l list
	x.open(true)
	units := []uint64{1, 2, maxDelta, maxDelta + 1, 1 << 32, 1<<33 + 1, 1<<40 + 7, 1<<40 + 8}
	for _, unit := range units {
		l.add(&x, unit, 0)
	}
	src, want := source{list: &l}, uint64(1)
	for i, unit := range units {
		got, ok := src.seek(&x, want)
		if !ok || got != unit {
			t.Fatalf("entry %d: unit %d %v, want %d", i, got, ok, unit)
		}
		want = got + 1
	}
	if got, ok := src.seek(&x, want); ok {
		t.Fatalf("found unit %d after the last one", got)
	}
	for i := range units {
		l.drop(&x, units[i]+1)
		if i+1 < len(units) {
			if got, ok := (&source{list: &l}).seek(&x, units[i]+1); !ok || got != units[i+1] {
				t.Fatalf("after dropping %d entries: unit %d %v, want %d", i+1, got, ok, units[i+1])
			}
		}
	}
	if l.head != 0 || l.entries() != 0 || x.spare.Load() != x.total.Load() {
		t.Fatalf("blocks remain: head %d, %d of %d cells free", l.head, x.spare.Load(),
			x.total.Load())
	}
}

// TestSparseListTakesSmallBlocks adds entries so far apart that large blocks would stay empty.
func TestSparseListTakesSmallBlocks(t *testing.T) {
	var p pool
	var l list
	p.open(true)
	const n = 5000
	for i := range uint64(n) {
		l.add(&p, 1+i*maxDelta/20, 0)
	}
	if bytes := (p.total.Load() - p.spare.Load()) * cellUnits * unitBytes; bytes > 8*n {
		t.Errorf("%d entries take %d bytes", n, bytes)
	}
}

// TestBlockFreedDuringWalkBack gives a block to another list after a source has loaded the
// reference to it.
func TestBlockFreedDuringWalkBack(t *testing.T) {
	var p pool
	var l, other list
	p.open(true)
	for unit := range uint64(12) {
		l.add(&p, unit+1, 0)
	}
	link := p.ptr(ref(l.tail)).prev()
	r := ref(*link)
	l.drop(&p, 9)
	if other.add(&p, 13, 0); ref(other.head) != r {
		t.Fatal("the block was not reused")
	}
	if src := (source{list: &l}); src.enterBy(&p, r, link) {
		t.Error("the source entered a block of another list")
	}
}

// TestGapFreesEverything checks that a gap in the stream retires all chunks at once and drops their
// postings.
func TestGapFreesEverything(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: minChunkBytes})
	for i := range 400 {
		w.add(fmt.Sprintf("p%d/x", i), 8)
		w.flush(1, 1)
	}
	w.publish()
	id, _ := w.intern("p0/x")
	run := benchRun(w, 1, 1, 8)
	w.store.Append(run, 1, []topic.ID{id}, 10_000, 2)
	w.sweepAll()
	if err := w.store.Check(); err != nil {
		t.Fatal(err)
	}
	if st := w.store.Stats(); st.Blocks-st.FreeBlocks != 1 {
		t.Fatalf("%d blocks in use for one record", st.Blocks-st.FreeBlocks)
	}
}

// TestGoneAfterUpTo reads up to a seq, while the merge finds that there is no match after it
// either. A GoneError must still follow from the position that the caller knows.
func TestGoneAfterUpTo(t *testing.T) {
	for _, chunks := range []int{3, 9} { // the tail stays below the merge's end, or passes it
		w := newWriter(t, Options{ChunkBytes: minChunkBytes, SizeBytes: 6 * minChunkBytes})
		w.store.MergeAlways(true)
		other := func(int) string { return "b/x" }
		w.appendChunks(5, other)
		r := w.newReader(1, "a/x")
		if err := w.read(r, Limit{UpTo: 1}); err != nil {
			t.Fatal(err)
		}
		w.appendChunks(chunks, other)
		var gone *GoneError
		if err := w.read(r, Limit{}); !errors.As(err, &gone) {
			t.Errorf("%d chunks later: %v; want a GoneError for seq 2", chunks, err)
		}
	}
}
