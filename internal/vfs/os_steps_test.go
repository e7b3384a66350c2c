package vfs

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
)

func TestWritesAcrossSteps(t *testing.T) {
	for _, uncached := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "file")
		f, err := OS().Create(path)
		must.Do(t, err)
		defer f.Close()
		if uncached {
			f.Uncached()
		}
		var want []byte
		for i, size := range []int{stepBytes, stepBytes - 1, 1, 0, stepBytes, stepBytes,
			3*stepBytes + 5, stepBytes} {
			b := make([]byte, size+1)[i%2:][:size] // the system refuses odd addresses
			rand.Read(b)
			if n, err := f.Write(b); n != size || err != nil {
				t.Fatalf("wrote %d of %d bytes: %v", n, size, err)
			}
			want = append(want, b...)
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d other bytes: %v", len(got), err)
		}
	}
}
