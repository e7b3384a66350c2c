package histfile

import (
	"math/rand"
	"testing"

	"github.com/cantus-bus/cantus/internal/lz4enc"
	"github.com/cantus-bus/cantus/internal/record"
)

// TestCompressGivesUp checks that noise is given up, unless the records repeat it.
func TestCompressGivesUp(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for size, repeated := range map[int]bool{128: false, 8 << 10: true} {
		var raw []byte
		for payload := make([]byte, size); len(raw) < blockBytes; {
			at := len(raw)
			if at == 0 || !repeated {
				r.Read(payload)
			}
			raw, _ = record.AppendRecord(raw, 0, nil, payload)
			record.Stamp(raw[at:], uint32(r.Intn(1000)), uint64(at), 1)
		}
		if n := new(lz4enc.Encoder).Encode(raw, make([]byte, 2*len(raw))); (n > 0) != repeated {
			t.Errorf("payloads of %d bytes: the block has %d", size, n)
		}
	}
}
