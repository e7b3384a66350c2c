package tipstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// generator derives each message from its seq, so that readers know what to expect without sharing
// a model with the writer.
type generator struct{ topics []string }

func newGenerator(partitions int) generator {
	var g generator
	for i := range partitions {
		for j := range 3 {
			g.topics = append(g.topics, fmt.Sprintf("p%d/q/t%d", i, j))
		}
	}
	return g
}

// bodies[b] consists of the byte b.
var bodies = func() (all [256][]byte) {
	for i := range all {
		all[i] = bytes.Repeat([]byte{byte(i)}, 120)
	}
	return all
}()

func mix(seq uint64) uint64 {
	seq = (seq ^ seq>>31) * 0x9e3779b97f4a7c15
	return seq ^ seq>>29
}

// topic prefers a few partitions and uses new ones as seq grows.
func (g generator) topic(seq uint64) string {
	h := mix(seq)
	n := min(uint64(len(g.topics)), 6+seq/40)
	if h%4 != 0 {
		n = min(n, 9)
	}
	return g.topics[h/4%n]
}

func (g generator) body(seq uint64) []byte {
	return bodies[seq%256][:mix(seq+1)%120]
}

// feed appends the messages up to last in random runs and publishes after some of them.
func (g generator) feed(w *writer, last uint64, rnd *rand.Rand) {
	ids := map[string]topic.ID{}
	run, newTopics := []byte(nil), []topic.ID(nil)
	for seq := uint64(1); seq <= last; {
		run, newTopics = run[:0], newTopics[:0]
		first := seq
		for n := 1 + rnd.IntN(60); n > 0 && seq <= last && len(run) < minChunkBytes-200; n-- {
			name := g.topic(seq)
			id, known := ids[name]
			if !known {
				id, _ = w.intern(name)
				ids[name] = id
				newTopics = append(newTopics, id)
			}
			number := uint32(id)
			if !known {
				number = record.NewTopic | uint32(len(newTopics)-1)
			}
			run, _ = record.AppendRecord(run, number, nil, g.body(seq))
			seq++
		}
		w.store.Append(run, int(seq-first), newTopics, first, int64(first))
		if rnd.IntN(3) > 0 || seq > last {
			w.store.Publish()
		}
		if rnd.IntN(8) == 0 {
			runtime.Gosched() // give the readers a chance to run
		}
	}
}

// check compares a view with the messages from next on.
func (g generator) check(v *View, table *topic.Table, fs topic.Filters, next uint64) error {
	i := 0
	var parts []byte
	for _, p := range v.Parts {
		parts = append(parts, p...)
	}
	for seq := next; seq <= v.Scanned; seq++ {
		name := g.topic(seq)
		if !fs.Match(name) {
			continue
		}
		rec, rest, err := record.Next(parts)
		if err != nil {
			return fmt.Errorf("%v: seq %d: %w", fs, seq, err)
		}
		parts = rest
		if rec.Seq() != seq || table.Name(topic.ID(rec.Topic())) != name ||
			!bytes.Equal(rec.Payload(), g.body(seq)) {
			return fmt.Errorf("%v: record seq %d topic %q, want %d %q", fs, rec.Seq(),
				table.Name(topic.ID(rec.Topic())), seq, name)
		}
		i++
	}
	if i != v.Count || len(parts) > 0 {
		return fmt.Errorf("%v: %d records expected in %d..%d, view has %d", fs, i, next, v.Scanned,
			v.Count)
	}
	return nil
}

// stressReader reads up to last with random limits. It sleeps on a watch and keeps some views
// across other reads.
type stressReader struct {
	gen   generator
	w     *writer
	fs    topic.Filters
	last  uint64
	rnd   *rand.Rand
	gone  *atomic.Int64
	done  chan struct{} // closed when all is published
	views [3]View
	nexts [3]uint64
}

func (r *stressReader) run() error {
	woken := make(chan struct{}, 1)
	watch := r.w.store.NewWatch(r.fs, func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	})
	defer watch.Close()
	next := uint64(1)
	cursor := r.w.store.NewCursor(topic.NewMatcher(r.w.table, r.fs), next)
	for turn := 0; next <= r.last; turn++ {
		cursor.Skip(watch.Arm(next - 1)) // check below notices if this passes a match
		i := turn % len(r.views)
		v := &r.views[i]
		if v.Count > 0 && len(v.Parts) > 0 { // a kept view must not have changed
			if err := r.gen.check(v, r.w.table, r.fs, r.nexts[i]); err != nil {
				return fmt.Errorf("kept view: %w", err)
			}
		}
		limit := Limit{Bytes: r.rnd.IntN(6000), Count: r.rnd.IntN(50), Scan: r.rnd.IntN(20000)}
		err := cursor.Read(v, limit)
		if gone := (*GoneError)(nil); errors.As(err, &gone) {
			r.gone.Add(1)
			first, last := r.w.store.Bounds()
			next = min(max(first, gone.Oldest)+r.rnd.Uint64N(max(last, first)-first+1), r.last)
			cursor.Close()
			cursor = r.w.store.NewCursor(topic.NewMatcher(r.w.table, r.fs), next)
			continue
		}
		if err := r.gen.check(v, r.w.table, r.fs, next); err != nil {
			return err
		}
		r.nexts[i] = next
		next = v.Scanned + 1
		if _, last := r.w.store.Bounds(); v.Count == 0 && v.Scanned < r.last && v.Scanned >= last {
			select {
			case <-woken:
			case <-r.done:
			}
		}
		if r.rnd.IntN(3) == 0 {
			v.Release()
			v.Count = 0
		}
	}
	for i := range r.views {
		r.views[i].Release()
	}
	return nil
}

// TestConcurrentReaders runs one writer and many readers on a small ring that turns over thousands
// of times.
func TestConcurrentReaders(t *testing.T) {
	const readers = 12
	last := uint64(150_000)
	if heapByDefault || invariants || testing.Short() {
		last = 12_000
	}
	for name, o := range map[string]Options{
		"index":    {ChunkBytes: minChunkBytes, SizeBytes: 16 * minChunkBytes},
		"merge":    {ChunkBytes: minChunkBytes, SizeBytes: 16 * minChunkBytes, heap: true},
		"no spare": {ChunkBytes: minChunkBytes, SpareChunks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			o.lists = tinyLists
			w, g := newWriter(t, o), newGenerator(200)
			w.store.alwaysMerge = name == "merge"
			var gone atomic.Int64
			done := make(chan struct{})
			var group sync.WaitGroup
			for i := range readers {
				filters := [][]string{
					{"**"},
					{"p0/**"},
					{"p0/q/t1"},
					{"p1/**", "p2/q/t0", "p77/**"},
					{"p190/**"},
					{"p1/q/t1", "p3/**", "p4/**"},
				}[i%6]
				fs, err := topic.ParseFilters(filters)
				if err != nil {
					t.Fatal(err)
				}
				r := &stressReader{
					gen:  g,
					w:    w,
					fs:   fs,
					last: last,
					rnd:  rand.New(rand.NewPCG(uint64(i), 7)),
					gone: &gone,
					done: done,
				}
				group.Go(func() {
					if err := r.run(); err != nil {
						t.Error(err)
					}
				})
			}
			g.feed(w, last, rand.New(rand.NewPCG(1, 2)))
			close(done)
			group.Wait()
			if err := w.store.Check(); err != nil {
				t.Error(err)
			}
			st := w.store.Stats()
			if st.PinnedChunks != 0 || st.Watches != 0 {
				t.Errorf("chunks are pinned or watches open after the test: %+v", st)
			}
			t.Logf("%d reads were gone; %+v", gone.Load(), st)
		})
	}
}
