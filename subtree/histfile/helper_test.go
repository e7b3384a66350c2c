package histfile

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// stream holds the messages that a test writes to files.
type stream struct {
	table *topic.Table
	recs  [][]byte // the record with seq i+1, padded
	time  int64    // of the next message
}

func newStream() *stream {
	return &stream{table: topic.NewTable(0), time: 1_700_000_000_000_000_000}
}

func (s *stream) add(tb testing.TB, name string, payload []byte) {
	tb.Helper()
	id, _, err := s.table.Intern([]byte(name))
	if err != nil {
		tb.Fatal(err)
	}
	rec, err := record.AppendRecord(nil, uint32(id), nil, payload)
	if err != nil {
		tb.Fatal(err)
	}
	record.Stamp(rec, uint32(id), s.last()+1, s.time)
	s.recs = append(s.recs, rec)
}

// addMany adds n messages of a size, spread over partitions.
func (s *stream) addMany(tb testing.TB, partitions, n, size int) {
	payload, r := make([]byte, size), rand.New(rand.NewSource(int64(n)))
	for i := range n {
		r.Read(payload)
		s.time++
		s.add(tb, fmt.Sprintf("p/%03d/t%d", r.Intn(partitions), i%3), payload)
	}
}

func (s *stream) last() uint64 { return uint64(len(s.recs)) }

// write writes the messages in the range of m to a file in the folder d, and opens it.
func (s *stream) write(tb testing.TB, fs vfs.FS, m Meta, plans map[topic.ID]Splitter) *File {
	tb.Helper()
	if err := fs.MkdirAll("d"); err != nil {
		tb.Fatal(err)
	}
	path := filepath.Join("d", m.Name())
	w, err := Create(fs, path, m, s.table, WriterOptions{SpillBytes: 3000})
	if err != nil {
		tb.Fatal(err)
	}
	byNode := map[topic.ID][][]byte{}
	var nodes []topic.ID
	var times Times
	for _, rec := range s.recs[m.FirstSeq-1 : m.LastSeq] {
		node := s.table.PartitionNode(s.table.Partition(topicOf(rec)))
		if byNode[node] == nil {
			nodes = append(nodes, node)
		}
		byNode[node] = append(byNode[node], rec)
		times.Add(seqOf(rec), record.Record(rec).Time())
	}
	slices.Sort(nodes)
	for _, node := range nodes {
		err := w.BeginPartition(node, plans[node])
		for _, rec := range byNode[node] {
			err = errors.Join(err, w.Add(rec))
		}
		if err := errors.Join(err, w.EndPartition()); err != nil {
			tb.Fatal(err)
		}
	}
	if m, err = w.Finish(times); err != nil {
		tb.Fatal(err)
	}
	f := NewFile(fs, "d", m)
	if err := errors.Join(vfs.Publish(fs, path+vfs.TempSuffix, path), f.Open()); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = f.Close() })
	return f
}

// window describes a window with all messages.
func (s *stream) window() Meta {
	return Meta{
		Kind:        KindWindow,
		Number:      1,
		FirstWindow: 1,
		LastWindow:  1,
		FirstSeq:    1,
		LastSeq:     s.last(),
	}
}

// generation describes a generation of some windows with all messages.
func (s *stream) generation(windows uint64) Meta {
	m := s.window()
	m.Kind, m.LastWindow = KindGeneration, windows
	return m
}

// hashPlan splits a partition by a hash of the topic.
type hashPlan struct{ n, salt int }

func (p hashPlan) Stores() int { return p.n }

func (p hashPlan) StoreOf(name string) int {
	h := fnv.New32a()
	fmt.Fprint(h, name, p.salt)
	return int(h.Sum32() % uint32(p.n))
}

func newReader() Reader { return Reader{Op: "read", Cache: NewCache(1 << 20)} }

// drain reads a merge to its end, in pieces of up to limit bytes or one record. It calls each after
// each piece, and checks that seqs ascend.
func drain(g *Merge, limit int, each func()) (records []byte, err error) {
	last := uint64(0)
	for {
		run, bound, err := g.Head()
		if err != nil || len(run) == 0 {
			return records, err
		}
		n := 0
		for n < len(run) && seqOf(run[n:]) <= bound && (n == 0 || n+sizeOf(run[n:]) <= limit) {
			if seq := seqOf(run[n:]); seq <= last {
				return records, fmt.Errorf("seq %d after %d", seq, last)
			}
			last = seqOf(run[n:])
			n += sizeOf(run[n:])
		}
		if n == 0 {
			return records, fmt.Errorf("no record up to the bound %d", bound)
		}
		records = append(records, run[:n]...)
		g.Consume(n, last)
		each()
	}
}

func partitionsOf(t *testing.T, f *File) (list []*Partition) {
	t.Helper()
	r := newReader()
	err := r.EachPartition(f, 0, end, func(p *Partition) error {
		list = append(list, p)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}
