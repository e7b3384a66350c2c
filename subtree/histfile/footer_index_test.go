package histfile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"weak"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// flipped is a file in which one bit has changed.
type flipped struct {
	vfs.File
	at int64
}

func (f flipped) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if i := f.at - at; i >= 0 && i < int64(n) {
		b[i] ^= 1
	}
	return n, err
}

// TestFooterDamagedAfterOpen: rows that are read again are checked again.
func TestFooterDamagedAfterOpen(t *testing.T) {
	const row = heldPages * footerPageRows
	s := newStream()
	for i := range row + 1 {
		s.add(t, fmt.Sprint("p/", i), nil)
	}
	f := s.write(t, vfs.NewMem(), s.window(), nil)
	must.Do(t, f.Scrub(nil))
	intact := f.handle
	for from, size := range map[uint64]uint64{partitionAt(row): partitionRowSize,
		f.foot.sectionAt(row): sectionRowSize} {
		for i := range size {
			f.handle = flipped{intact, int64(f.foot.offset + from + i)}
			r := newReader()
			if _, err := r.Partition(f, topicOf(s.recs[row])); !errors.Is(err, ErrCorrupt) {
				t.Errorf("byte %d of the footer: %v", from+i, err)
			}
		}
	}
}

// TestMessageAtStopsAtItsPartition: the rest of the footer is not read.
func TestMessageAtStopsAtItsPartition(t *testing.T) {
	const n = (heldPages + 1) * footerPageRows
	s := newStream()
	for i := range 2 * n {
		s.add(t, fmt.Sprint("p/", i%n), nil)
	}
	f, r := s.write(t, vfs.NewMem(), s.window(), nil), newReader()
	if _, err := r.MessageAt(f, seqOf(s.recs[n])); err != nil || r.Bytes > 1024 {
		t.Errorf("%d bytes were read, %v", r.Bytes, err)
	}
}

// shuffledPartitions writes a file with one message in each of n partitions. Their seqs are in
// another order than their nodes, so that each footer page spans nearly all seqs.
func shuffledPartitions(tb testing.TB, n int) (*stream, *File) {
	s := newStream()
	for i := range n {
		s.add(tb, fmt.Sprint("p/", i), nil)
	}
	s.recs = nil
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
		s.add(tb, fmt.Sprint("p/", i), nil)
	}
	return s, s.write(tb, vfs.NewMem(), s.window(), nil)
}

// TestEachPartitionSkipsPages: only the page with the wanted seq is decoded.
func TestEachPartitionSkipsPages(t *testing.T) {
	s, f := shuffledPartitions(t, (heldPages+4)*footerPageRows)
	r := newReader()
	for _, rec := range s.recs {
		seen, found := 0, false
		must.Do(t, r.EachPartition(f, seqOf(rec), seqOf(rec), func(p *Partition) error {
			seen, found = seen+1, found || p.node == topicOf(rec)
			return nil
		}))
		if !found || seen > (heldPages+1)*footerPageRows {
			t.Fatalf("seq %d: found %v among %d partitions", seqOf(rec), found, seen)
		}
	}
}

func BenchmarkMessageAtManyPartitions(b *testing.B) {
	s, f := shuffledPartitions(b, 300_000)
	r := newReader()
	for b.Loop() {
		_, err := r.MessageAt(f, 1+rand.N(s.last()))
		must.Do(b, err)
	}
}

// TestMergeKeepsNoFooterPage: a merge counts the memory of its sections, not of their neighbours.
func TestMergeKeepsNoFooterPage(t *testing.T) {
	_, f := shuffledPartitions(t, (heldPages+1)*footerPageRows)
	m := Merge{Reader: newReader(), Budget: sourceBytes}
	parts, err := m.readFooterPage(f, &f.foot.pages[heldPages], 0, end)
	must.Do(t, err)
	page := weak.Make(&parts[0].sections[0])
	m.AddPartition(&parts[0], 1) // as a source
	m.AddPartition(&parts[1], 1) // as a small section
	must.Do(t, m.AddRefs(f, &parts[2], nil))
	must.Do(t, m.AddTopics(f, &parts[3], 1, []topic.ID{parts[3].node}))
	if runtime.GC(); page.Value() != nil {
		t.Error("the page is still in memory")
	}
	runtime.KeepAlive(&m)
}
