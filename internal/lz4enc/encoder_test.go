package lz4enc

import (
	"bytes"
	"math/rand"
	"testing"

	"github.com/pierrec/lz4/v4"
)

// FuzzEncode checks that a block decodes to its input, and does not depend on earlier blocks.
func FuzzEncode(f *testing.F) {
	r := rand.New(rand.NewSource(1))
	for i := range 300 {
		b := []byte{0}
		for size := r.Intn(2 << (i % 18)); len(b) < size; {
			noise := make([]byte, r.Intn(2<<r.Intn(9)))
			r.Read(noise)
			b = append(b, noise...)
			for n, back := r.Intn(2<<r.Intn(11)), 1+r.Intn(len(b)); n > 0; n-- {
				b = append(b, b[len(b)-back])
			}
		}
		f.Add(b)
	}
	var used Encoder
	f.Fuzz(func(t *testing.T, raw []byte) {
		compress := func(c *Encoder) []byte {
			out := make([]byte, lz4.CompressBlockBound(len(raw)))
			return out[:c.Encode(raw, out)]
		}
		stored, got := compress(&used), make([]byte, len(raw))
		if !bytes.Equal(stored, compress(new(Encoder))) {
			t.Fatal("a new Encoder returns other bytes")
		}
		if len(stored) == 0 || len(raw) == 0 {
			return
		}
		n, err := lz4.UncompressBlock(stored, got)
		if err != nil || !bytes.Equal(got[:n], raw) {
			t.Fatalf("%d bytes decode to %d others: %v", len(raw), n, err)
		}
	})
}
