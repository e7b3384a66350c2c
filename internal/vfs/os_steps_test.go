package vfs

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
)

func TestWritesAcrossSteps(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	f, err := OS().Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var want []byte
	for _, size := range []int{stepBytes - 1, 1, 0, 3*stepBytes + 5, stepBytes} {
		b := make([]byte, size)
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
