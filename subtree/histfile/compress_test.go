package histfile

import (
	"bytes"
	"math/rand"
	"testing"

	"github.com/pierrec/lz4/v4"

	"github.com/cantus-bus/cantus/internal/record"
)

// FuzzCompress checks that a block decodes to its input, and does not depend on earlier blocks.
func FuzzCompress(f *testing.F) {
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
	var used compressor
	f.Fuzz(func(t *testing.T, raw []byte) {
		compress := func(c *compressor) []byte {
			out := make([]byte, lz4.CompressBlockBound(len(raw)))
			return out[:c.compress(raw, out)]
		}
		stored, got := compress(&used), make([]byte, len(raw))
		if !bytes.Equal(stored, compress(new(compressor))) {
			t.Fatal("a new compressor returns other bytes")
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

// TestCompressGivesUp checks that noise is given up, unless the records repeat it.
func TestCompressGivesUp(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for size, repeated := range map[int]bool{128: false, 2 * trialBytes: true} {
		var raw []byte
		for payload := make([]byte, size); len(raw) < blockBytes; {
			at := len(raw)
			if at == 0 || !repeated {
				r.Read(payload)
			}
			raw, _ = record.AppendRecord(raw, 0, nil, payload)
			record.Stamp(raw[at:], uint32(r.Intn(1000)), uint64(at), 1)
		}
		if n := new(compressor).compress(raw, make([]byte, 2*len(raw))); (n > 0) != repeated {
			t.Errorf("payloads of %d bytes: the block has %d", size, n)
		}
	}
}
