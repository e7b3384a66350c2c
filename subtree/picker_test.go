package subtree

import (
	"bytes"
	"maps"
	"math/rand"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/topic"
)

// TestPicker finds the last messages of random topics as of a random seq, reads them in pieces, and
// compares both with a scan. Twice a file is replaced between two pieces.
func TestPicker(t *testing.T) {
	s, st := wideHistory(t)
	rewrites := uint64(0)
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		st.options.CursorBytes = 1 << r.Intn(24)
		upTo := 1 + uint64(r.Intn(len(s.recs)))
		open := map[topic.ID]bool{}
		for range 1 << r.Intn(12) {
			open[topicOf(s.recs[r.Intn(len(s.recs))])] = true
		}
		refs, err := st.LastSeqs(t.Context(), slices.Collect(maps.Keys(open)), upTo)
		var want []Ref
		for _, rec := range slices.Backward(s.recs[:upTo]) {
			if id := topicOf(rec); open[id] {
				open[id], want = false, append(want, NewRef(s.table, id, seqOf(rec)))
			}
		}
		slices.Reverse(want)
		if SortBySeq(refs); err != nil || !slices.Equal(refs, want) {
			t.Fatalf("up to %d: %v, %v, want %v", upTo, refs, err, want)
		}
		for p := st.NewPicker(); len(refs) > 0; {
			taken, room := 0, r.Intn(100)
			n, err := p.Read(refs, func(rec []byte) bool {
				if !bytes.Equal(rec, s.recs[refs[taken].Seq-1]) {
					t.Fatalf("seq %d, want %+v", seqOf(rec), refs[taken])
				}
				taken++
				return taken <= room
			})
			if err != nil || n != min(taken, room) {
				t.Fatalf("%d of %d were taken, %v", n, taken, err)
			}
			refs = refs[min(len(refs), n+r.Intn(2)):]
			if len(refs) > 500 && rewrites < 2 {
				rewrites++
				mustRewrite(t, st, Generation{Number: 1 + rewrites, FirstWindow: 1, LastWindow: 1,
					Plans: s.plans(int(rewrites))})
			}
		}
	})
}
