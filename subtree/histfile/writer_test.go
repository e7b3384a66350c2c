package histfile

import (
	"bytes"
	"fmt"
	"math/rand"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// TestBlocksAreFull: a block ends only where the next record does not fit.
func TestBlocksAreFull(t *testing.T) {
	s := newStream()
	s.addMany(t, 1, 4000, 500)
	f := s.write(t, vfs.NewMem(), s.window(), nil)
	r, sec := newReader(), &partitionsOf(t, f)[0].sections[0]
	if sec.blocks < 50 {
		t.Errorf("%d blocks", sec.blocks)
	}
	for b := range sec.blocks {
		row, err := r.row(f, sec, b)
		if err != nil || row.raw > blockBytes || b+1 < sec.blocks && row.raw+600 < blockBytes {
			t.Errorf("block %d: %+v, %v", b, row, err)
		}
	}
}

func TestSpillIsBounded(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	s := spill{fs: fs, path: "d/x", limit: 1000}
	var places []uint64
	for i := range 100 {
		at, err := s.put([]byte(fmt.Sprintf("%300d", i)))
		if err != nil || s.used > 1000 {
			t.Fatalf("%v, %d bytes in memory", err, s.used)
		}
		places = append(places, at)
	}
	for i, at := range places {
		if b, err := s.get(at, 300); err != nil || string(b) != fmt.Sprintf("%300d", i) {
			t.Fatalf("block %d: %q, %v", i, b, err)
		}
	}
	s.reset()
	if names, _ := fs.List("d"); len(names) > 0 {
		t.Error("the spill file stays:", names)
	}
}

// TestSpillAcrossPieces compares a spill with a list, for blocks that cross pieces of its memory.
func TestSpillAcrossPieces(t *testing.T) {
	fs, r := vfs.NewMem(), rand.New(rand.NewSource(1))
	must.Do(t, fs.MkdirAll("d"))
	s := spill{fs: fs, path: "d/x", limit: 4 * pieceBytes}
	defer s.reset()
	var all []byte
	var ends []uint64
	for _, size := range []int{pieceBytes, 1, pieceBytes - 2, 2, 5*pieceBytes + 1, 7, pieceBytes} {
		b := make([]byte, size)
		r.Read(b)
		if at, err := s.put(b); err != nil || at != uint64(len(all)) {
			t.Fatalf("a block is at %d, want %d: %v", at, len(all), err)
		}
		all = append(all, b...)
		ends = append(ends, uint64(len(all)))
		at := uint64(0)
		for _, end := range ends {
			if got, err := s.get(at, uint32(end-at)); err != nil || !bytes.Equal(got, all[at:end]) {
				t.Fatalf("the block from %d to %d has changed: %v", at, end, err)
			}
			at = end
		}
		var got []byte
		must.Do(t, s.copyTo(func(b []byte) error { got = append(got, b...); return nil }))
		if !bytes.Equal(got, all) {
			t.Fatalf("copyTo has other bytes: %d, want %d", len(got), len(all))
		}
	}
}
