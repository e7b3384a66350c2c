package histfile

import (
	"fmt"
	"testing"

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
		if err != nil || len(s.mem) > 1000 {
			t.Fatalf("%v, %d bytes in memory", err, len(s.mem))
		}
		places = append(places, at)
	}
	for i, at := range places {
		if b, err := s.get(at, 300); err != nil || string(b) != fmt.Sprintf("%300d", i) {
			t.Fatalf("block %d: %q, %v", i, b, err)
		}
	}
	s.close()
	if names, _ := fs.List("d"); len(names) > 0 {
		t.Error("the spill file stays:", names)
	}
}
