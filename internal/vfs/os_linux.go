package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// adviseRandom disables the read-ahead of the kernel. Merges read many places of a file in turn, so
// the kernel would read data that is never used. Errors only cost speed.
func adviseRandom(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) }

func advisePrefetch(f *os.File, offset, length int64) {
	_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_WILLNEED)
}

// Sync implements Editable. It leaves out the time of the last change, which would cost a second
// write to the disk.
func (f osEditable) Sync() error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err == nil {
			return nil
		} else if err != unix.EINTR {
			return pathError(OpSync, f.Name(), err)
		}
	}
}

func (f osEditable) Reserve(size int64) { _ = unix.Fallocate(int(f.Fd()), 0, 0, size) }

func openDirect(name string) direct {
	f, _ := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT, 0) // an error only costs speed
	return direct{f}
}

// writeBack waits for the bytes of a file that are on their way to the disk, and sends the others.
// It must report errors of the disk, because the next Sync would not report them again.
func writeBack(f *os.File) error {
	switch err := unix.SyncFileRange(int(f.Fd()), 0, 0,
		unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE); err {
	case nil, unix.EINTR, unix.ENOSYS, unix.EPERM, unix.EINVAL, unix.EOPNOTSUPP:
		return nil
	default:
		return pathError(OpWrite, f.Name(), err)
	}
}

// isOnlyReference reports whether a file has no name, and is open only as f. Linux grants a write
// lease only for a file that nobody else has open.
func isOnlyReference(f *os.File) bool {
	var s unix.Stat_t
	if unix.Fstat(int(f.Fd()), &s) != nil || s.Nlink > 0 {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	return err == nil
}
