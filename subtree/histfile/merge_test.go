package histfile

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// TestSeqThereTwice: a file that holds a message in two sections is refused, though its checksums
// are right.
func TestSeqThereTwice(t *testing.T) {
	s := newStream()
	s.addMany(t, 1, 1000, 10)
	f := s.write(t, vfs.NewMem(), s.window(), nil)
	for _, n := range []int{2, 5} { // without and with a calendar
		g := Merge{Reader: newReader(), Budget: 1 << 20}
		for range n {
			g.AddPartition(partitionsOf(t, f)[0], 1)
		}
		g.Begin(f, nil, 1)
		if (g.calendar.slots != nil) != (n == 5) {
			t.Errorf("%d sections: calendar used: %t", n, g.calendar.slots != nil)
		}
		var damage *CorruptError
		if _, err := drain(&g, 1, func() {}); !errors.As(err, &damage) {
			t.Errorf("the same section %d times: %v", n, err)
		}
	}
}

// TestMergeMemory: a merge holds at most its budget, or minShare for each section if that is more,
// and a few buffers of constant size.
func TestMergeMemory(t *testing.T) {
	s := newStream()
	s.addMany(t, 200, 30_000, 300)
	for i := range 40 {
		s.add(t, fmt.Sprintf("p/%03d/large", i), make([]byte, 200_000))
	}
	s.addMany(t, 200, 3000, 300)
	f := s.write(t, vfs.NewMem(), s.window(), nil)
	want := bytes.Join(s.recs, nil)
	for _, budget := range []int{1, 2 << 20, 8 << 20} {
		g := Merge{Reader: newReader(), Budget: budget}
		for _, p := range partitionsOf(t, f) {
			g.AddPartition(p, 1)
		}
		g.Begin(f, nil, 1)
		most := 0
		got, err := drain(&g, 20_000, func() {
			held := 0
			for i := range g.sources {
				held += cap(g.sources[i].buf)
			}
			if held != g.held {
				t.Fatalf("sources hold %d bytes, counted are %d", held, g.held)
			}
			most = max(most, held)
			if len(g.spare) > maxSpare {
				t.Fatalf("%d spare buffers", len(g.spare))
			}
		})
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("budget %d: %d bytes of %d, %v", budget, len(got), len(want), err)
		}
		if limit := max(budget, 200*minShare) + maxRawBlock; most > limit {
			t.Errorf("budget %d: held up to %d bytes, the limit is %d", budget, most, limit)
		}
	}
}
