package load

import (
	"fmt"
	"testing"
)

// TestEventsAgainstFormat compares the events with the same ones built by fmt.
func TestEventsAgainstFormat(t *testing.T) {
	reversed := func(v uint64, n int) (b []byte) {
		for ; n > 0; n, v = n-1, v/10 {
			b = append(b, byte('0'+v%10))
		}
		return b
	}
	var fast, slow events
	for i := range 3000 {
		size, bits := 1+i%300, slow.rng.Next()
		want := fmt.Appendf(nil, `{"type":"%s","player":"p%s","team":"t%s","x":4%s,"y":1%s,`+
			`"score":1%s,"at":17672256%s,"note":"`, eventTypes[bits&7],
			reversed(slow.rng.Next(), 7), reversed(bits>>3, 3), reversed(slow.rng.Next(), 3),
			reversed(bits>>24, 3), reversed(bits>>40, 4), reversed(slow.rng.Next(), 5))
		want = append(slow.appendWords(want, max(size-len(want)-2, 0)), `"}`...)[:size]
		if got := fast.next(size); string(got) != string(want) {
			t.Fatalf("event %d:\n got %s\nwant %s", i, got, want)
		}
	}
}
