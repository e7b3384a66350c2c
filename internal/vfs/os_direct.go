package vfs

import (
	"errors"
	"os"
	"syscall"
)

// A write can go past the system's cache if it has more than LargeWrite bytes, and begins and ends
// at multiples of PageSize. That takes less processor time and no memory, but the first read must
// wait for the disk. Such a write needs a Sync like any other.
const (
	PageSize   = 4 << 10
	LargeWrite = 32 << 10 // Go aligns larger buffers to pages, which the system requires too
)

// direct is a second handle of a file, for writes past the cache. Its file is nil if the system
// does not offer that.
type direct struct{ f *os.File }

// writeAt writes as much of b as can go past the cache. The caller must write the rest.
func (d direct) writeAt(b []byte, at int64) (int, error) {
	if d.f == nil || len(b) <= LargeWrite || len(b)%PageSize != 0 || at%PageSize != 0 {
		return 0, nil
	}
	n, err := d.f.WriteAt(b, at)
	if errors.Is(err, syscall.EINVAL) { // this disk needs another alignment
		err = nil
	}
	return n, err
}

func (d direct) close() error {
	if d.f == nil {
		return nil
	}
	return d.f.Close()
}
