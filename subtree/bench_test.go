package subtree

import (
	"context"
	"fmt"
	"io"
	"math/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// benchStream makes random messages and does not keep them.
type benchStream struct {
	table  *topic.Table
	ids    []topic.ID // topics of the messages
	rand   *rand.Rand
	rare   topic.ID // gets the messages whose seq is a multiple of every
	every  uint64   // 0: never
	time   int64
	random []byte
	same   []byte // payload of all messages; nil: 128 bytes of random JSON
	noise  bool   // the payloads do not compress
}

// newBenchStream returns a stream with a number of partitions, and of topics in each.
func newBenchStream(b *testing.B, partitions, topics int) *benchStream {
	s := &benchStream{table: topic.NewTable(0), rand: rand.New(rand.NewSource(1)),
		time: 1_700_000_000_000_000_000}
	for p := range partitions {
		for t := range topics {
			s.ids = append(s.ids, s.intern(b, fmt.Sprintf("bench/p%d/t%d", p, t)))
		}
	}
	return s
}

func (s *benchStream) intern(b *testing.B, name string) topic.ID {
	id, _, err := s.table.Intern([]byte(name))
	if err != nil {
		b.Fatal(err)
	}
	return id
}

// payload returns the payload of the next message, which is valid until the next call.
func (s *benchStream) payload() []byte {
	if s.same != nil {
		return s.same
	}
	p := fmt.Appendf(s.random[:0],
		`{"user":"user-%06d","action":"move","score":%d,"level":%d,"ts":%d,"session":"%08x"}`,
		s.rand.Intn(1_000_000), s.rand.Intn(100_000), s.rand.Intn(50), s.time/1_000_000,
		s.rand.Uint32())
	for len(p) < 128 {
		p = append(p, ' ')
	}
	if s.noise {
		s.rand.Read(p)
	}
	s.random = p
	return p[:128]
}

// window makes the records of a range of seqs, in runs.
func (s *benchStream) window(first, last uint64) [][]byte {
	var runs [][]byte
	var run []byte
	for seq := first; seq <= last; seq++ {
		id := s.ids[s.rand.Intn(len(s.ids))]
		if s.every > 0 && seq%s.every == 0 {
			id = s.rare
		}
		if seq%100 == 0 {
			s.time += 1_000_000
		}
		start := len(run)
		run, _ = record.AppendRecord(run, uint32(id), nil, s.payload())
		record.Stamp(run[start:], uint32(id), seq, s.time)
		if len(run) > 200_000 || seq == last {
			runs = append(runs, run)
			run = nil
		}
	}
	return runs
}

// feed returns a function for Seal, which returns the runs.
func feed(runs [][]byte) func() ([]byte, error) {
	return func() ([]byte, error) {
		if len(runs) == 0 {
			return nil, io.EOF
		}
		run := runs[0]
		runs = runs[1:]
		return run, nil
	}
}

const benchWindow = 400_000 // messages: 61 MB

// benchHistory seals windows of benchWindow messages on the disk.
func benchHistory(b *testing.B, s *benchStream, windows int) *Store {
	b.Helper()
	return benchHistoryOf(b, s, windows, benchWindow)
}

// benchHistoryOf seals windows of n messages on the disk.
func benchHistoryOf(b *testing.B, s *benchStream, windows int, n uint64) *Store {
	b.Helper()
	st, err := Open(vfs.OS(), filepath.Join(b.TempDir(), "history"), s.table, Options{})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = st.Close() })
	for i := range uint64(windows) {
		w := Window{Number: i + 1, FirstSeq: i*n + 1, LastSeq: (i + 1) * n}
		if err := st.Seal(w, feed(s.window(w.FirstSeq, w.LastSeq))); err != nil {
			b.Fatal(err)
		}
	}
	return st
}

func (s *benchStream) plans(stores int) (list []PartitionPlan) {
	for p := range topic.PartitionID(s.table.Partitions()) {
		list = append(list, PartitionPlan{s.table.PartitionNode(p), hashPlan{stores, 0}})
	}
	return list
}

// perCore reports n per second, and per second of CPU time, since the machine may have other work.
// cpu is the CPU time at the beginning.
func perCore(b *testing.B, cpu time.Duration, n float64, unit string) {
	b.ReportMetric(n/b.Elapsed().Seconds(), unit+"/s")
	b.ReportMetric(n/(must.CPUTime(b)-cpu).Seconds(), unit+"/core-s")
}

// readFigures say what was read. The bytes from disk and from blocks include those of other readers
// that run at the same time.
type readFigures struct {
	messages, bytes, fromDisk, decoded uint64
}

// scan reads all matches of a filter.
func scan(b *testing.B, st *Store, filter string) readFigures {
	_, last := st.Bounds()
	return scanRange(b, st, filter, 1, last)
}

func scanRange(b *testing.B, st *Store, filter string, from, upTo uint64) (x readFigures) {
	disk, decoded := st.ReadStats()
	c := st.NewCursor(topic.NewMatcher(st.table, mustFilters(b, filter)), from)
	defer c.Close()
	var v View
	defer v.Release()
	for v.Scanned < upTo {
		if err := c.Read(&v, Limit{UpTo: upTo}); err != nil {
			b.Fatal(err)
		}
		x.messages += uint64(v.Count)
		x.bytes += uint64(v.Bytes)
	}
	x.fromDisk, x.decoded = st.ReadStats()
	x.fromDisk, x.decoded = x.fromDisk-disk, x.decoded-decoded
	return x
}

// BenchmarkCursor reads everything, one partition and one topic, from windows and from stores. For
// comparison it also finds the partition's messages by reading everything.
func BenchmarkCursor(b *testing.B) {
	s := newBenchStream(b, 100, 50)
	st := benchHistory(b, s, 4)
	b.Run("windows", func(b *testing.B) { benchReads(b, st) })
	if err := st.Rewrite(context.Background(),
		Generation{Number: 1, FirstWindow: 1, LastWindow: 4, Plans: s.plans(16)}, nil); err != nil {
		b.Fatal(err)
	}
	b.Run("stores=1600", func(b *testing.B) { benchReads(b, st) })
}

func benchReads(b *testing.B, st *Store) {
	for _, filter := range []string{"**", "bench/p7/**", "bench/p7/t7"} {
		for _, cold := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/cold=%t", filter, cold), func(b *testing.B) {
				benchScan(b, st, filter, cold)
			})
		}
	}
	b.Run("linear/bench/p7/**/cold=true", func(b *testing.B) { benchLinear(b, st, "bench/p7/**") })
}

func benchScan(b *testing.B, st *Store, filter string, cold bool) {
	var x readFigures
	cpu := must.CPUTime(b)
	for b.Loop() {
		if cold {
			b.StopTimer()
			forget(b, st)
			b.StartTimer()
		}
		one := scan(b, st, filter)
		x.messages += one.messages
		x.bytes += one.bytes
		x.fromDisk += one.fromDisk
		x.decoded += one.decoded
	}
	perCore(b, cpu, float64(x.messages), "msg")
	b.ReportMetric(float64(x.decoded)/float64(x.bytes), "decoded/wanted")
	b.ReportMetric(float64(x.fromDisk)/float64(x.bytes), "disk/wanted")
}

// benchLinear finds the matches of a filter by reading everything.
func benchLinear(b *testing.B, st *Store, filter string) {
	m := topic.NewMatcher(st.table, mustFilters(b, filter))
	n := 0
	cpu := must.CPUTime(b)
	for b.Loop() {
		b.StopTimer()
		forget(b, st)
		b.StartTimer()
		c := st.NewCursor(topic.NewMatcher(st.table, everything()), 1)
		var v View
		for _, last := st.Bounds(); v.Scanned < last; {
			if err := c.Read(&v, Limit{}); err != nil {
				b.Fatal(err)
			}
			for _, p := range v.Parts {
				for ; len(p) > 0; p = p[sizeOf(p):] {
					if m.Match(topicOf(p)) {
						n++
					}
				}
			}
		}
		c.Close()
	}
	perCore(b, cpu, float64(n), "msg")
}

// forget empties the Store's cache and the system's page cache.
func forget(b *testing.B, st *Store) {
	for _, f := range st.snapshot() {
		st.cache.Drop(f.File)
		h, err := os.Open(f.Path())
		if err != nil {
			b.Fatal(err)
		}
		dropPageCache(h)
		_ = h.Close()
	}
}

// BenchmarkSeqAtTime looks for random times, as a reader does that begins at a time.
func BenchmarkSeqAtTime(b *testing.B) {
	s := newBenchStream(b, 100, 50)
	from := s.time
	st := benchHistory(b, s, 4)
	b.Run("windows", func(b *testing.B) { benchTimes(b, st, from, s.time) })
	if err := st.Rewrite(context.Background(),
		Generation{Number: 1, FirstWindow: 1, LastWindow: 4, Plans: s.plans(4)}, nil); err != nil {
		b.Fatal(err)
	}
	b.Run("stores=400", func(b *testing.B) { benchTimes(b, st, from, s.time) })
}

func benchTimes(b *testing.B, st *Store, from, to int64) {
	for _, cold := range []bool{false, true} {
		b.Run(fmt.Sprintf("cold=%t", cold), func(b *testing.B) {
			r := rand.New(rand.NewSource(1))
			before, _ := st.ReadStats()
			for b.Loop() {
				b.StopTimer()
				if cold {
					forget(b, st)
				}
				b.StartTimer()
				if _, err := st.SeqAtTime(from + r.Int63n(to-from)); err != nil {
					b.Fatal(err)
				}
			}
			after, _ := st.ReadStats()
			b.ReportMetric(float64(b.Elapsed().Microseconds())/1000/float64(b.N), "ms")
			b.ReportMetric(float64(after-before)/1e6/float64(b.N), "disk_MB")
		})
	}
}

// BenchmarkFirstByte reads a topic with 10 messages among 1.6 million.
func BenchmarkFirstByte(b *testing.B) {
	s := newBenchStream(b, 10, 100)
	s.rare, s.every = s.intern(b, "bench/p3/rare"), 160_000
	st := benchHistory(b, s, 4)
	if err := st.Rewrite(context.Background(),
		Generation{Number: 1, FirstWindow: 1, LastWindow: 4, Plans: s.plans(16)}, nil); err != nil {
		b.Fatal(err)
	}
	for _, cold := range []bool{false, true} {
		b.Run(fmt.Sprintf("cold=%t", cold), func(b *testing.B) {
			var first time.Duration
			for b.Loop() {
				b.StopTimer()
				if cold {
					forget(b, st)
				}
				b.StartTimer()
				first += firstByte(b, st, "bench/p3/rare", 10)
			}
			b.ReportMetric(float64(first.Microseconds())/1000/float64(b.N), "ttfb_ms")
		})
	}
}

// firstByte reads all matches of a filter and returns the time to the first one.
func firstByte(b *testing.B, st *Store, filter string, want int) (first time.Duration) {
	begin, count := time.Now(), 0
	c := st.NewCursor(topic.NewMatcher(st.table, mustFilters(b, filter)), 1)
	defer c.Close()
	var v View
	defer v.Release()
	for _, last := st.Bounds(); v.Scanned < last; {
		if err := c.Read(&v, Limit{}); err != nil {
			b.Fatal(err)
		}
		if count == 0 && v.Count > 0 {
			first = time.Since(begin)
		}
		count += v.Count
	}
	if count != want {
		b.Fatalf("%d messages, want %d", count, want)
	}
	return first
}
