package vfs

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
)

const largeBytes = 2*freeBytes + 1

// largeFile returns the path of a new file. Remove leaves it in toFree.
func largeFile(t *testing.T) string {
	freeing.Add(1)
	t.Cleanup(func() { freeing.Add(-1) })
	path := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(path, make([]byte, largeBytes), 0o600))
	return path
}

func TestOnlyUnusedFilesShrink(t *testing.T) {
	for use, want := range map[string]int64{"none": 0, "link": largeBytes, "open": largeBytes} {
		path := largeFile(t)
		switch use {
		case "link":
			must.Do(t, os.Link(path, path+"2"))
		case "open":
			other, err := os.Open(path)
			must.Do(t, err)
			defer other.Close()
		}
		must.Do(t, OS().Remove(path))
		if _, err := os.Stat(path); !os.IsNotExist(err) || len(toFree) != 1 {
			t.Fatalf("use %s: %d files wait, and Stat returns %v", use, len(toFree), err)
		}
		f := <-toFree
		defer f.Close()
		shrink(t.Context(), f)
		if size, err := (osFile{f}).Size(); size != want || err != nil {
			t.Errorf("use %s: %d bytes are left, want %d: %v", use, size, want, err)
		}
	}
}

func TestFreeInStepsClosesAllAtTheEnd(t *testing.T) {
	must.Do(t, OS().Remove(largeFile(t)))
	f := <-toFree
	toFree <- f
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	FreeInSteps(ctx)
	if f.Close() == nil {
		t.Error("the file was still open")
	}
}
