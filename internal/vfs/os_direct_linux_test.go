package vfs

import (
	"errors"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/cantus-bus/cantus/internal/must"
)

// isCached reports whether the system's cache has the first page of a file.
func isCached(t *testing.T, f osFile) bool {
	b, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
	must.Do(t, err)
	defer unix.Munmap(b)
	var page byte
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&b[0])), 1,
		uintptr(unsafe.Pointer(&page)))
	if errno != 0 {
		t.Fatal(errno)
	}
	return page&1 != 0
}

func TestLargeWritesPassTheCache(t *testing.T) {
	dir, b := t.TempDir(), make([]byte, LargeWrite+PageSize)
	var s unix.Statfs_t
	must.Do(t, unix.Statfs(dir, &s))
	if s.Type != unix.EXT4_SUPER_MAGIC && s.Type != unix.XFS_SUPER_MAGIC {
		t.Skip("this file system may have no direct I/O")
	}
	edited, err := osFS{}.Edit(filepath.Join(dir, "edited"))
	must.Do(t, err)
	defer edited.Close()
	_, err = edited.WriteAt(b, 0)
	must.Do(t, err)
	if isCached(t, edited.(osEditable).osFile) {
		t.Error("the edited file is in the cache")
	}

	created, err := osFS{}.Create(filepath.Join(dir, "created"))
	must.Do(t, err)
	defer created.Close()
	created.Uncached()
	_, err = created.Write(b)
	must.Do(t, err)
	if isCached(t, created.(*osOutput).osFile) {
		t.Error("the created file is in the cache")
	}
}

func TestCloseClosesBothHandles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	edited, err := osFS{}.Edit(path)
	must.Do(t, err)
	created, err := osFS{}.Create(path)
	must.Do(t, err)
	created.Uncached()
	must.Do(t, errors.Join(edited.Close(), created.Close()))
	for _, d := range []direct{edited.(osEditable).direct, created.(*osOutput).direct} {
		if d.f != nil && d.close() == nil {
			t.Error("the second handle was still open")
		}
	}
}
