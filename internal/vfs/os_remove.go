package vfs

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

const (
	freeBytes    = 2 << 20              // are freed in one step
	maxFreePause = 5 * time.Millisecond // between two steps
)

var (
	freeing atomic.Int32 // running calls of FreeInSteps
	// toFree holds files that were removed. They keep their space as long as they are open.
	toFree = make(chan *os.File, 256)
)

// FreeInSteps frees the space of large files in steps after OS has removed them, until ctx ends.
// Without it Remove frees a file at once, and all syncs on the disk may have to wait for that.
func FreeInSteps(ctx context.Context) {
	freeing.Add(1)
	defer freeing.Add(-1)
	for ctx.Err() == nil || len(toFree) > 0 {
		select {
		case f := <-toFree:
			shrink(ctx, f)
			_ = f.Close()
		case <-ctx.Done():
		}
	}
}

func (osFS) Remove(name string) error {
	if freeing.Load() == 0 || !isLarge(name) {
		return os.Remove(name)
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return os.Remove(name)
	}
	if err = os.Remove(name); err == nil {
		select {
		case toFree <- f:
			return nil
		default:
		}
	}
	_ = f.Close()
	return err
}

func isLarge(name string) bool {
	info, err := os.Lstat(name)
	return err == nil && info.Mode().IsRegular() && info.Size() > freeBytes
}

// shrink truncates a removed file step by step, if nobody else can read it. It syncs the folder
// first, so that a crash cannot bring back a part of the file.
func shrink(ctx context.Context, f *os.File) {
	if !isOnlyReference(f) || (osFS{}).SyncDir(filepath.Dir(f.Name())) != nil {
		return
	}
	for size, err := (osFile{f}).Size(); err == nil && size > 0 && ctx.Err() == nil; {
		began := time.Now()
		size = max(0, size-freeBytes)
		err = f.Truncate(size)
		time.Sleep(min(3*time.Since(began), maxFreePause))
	}
}
