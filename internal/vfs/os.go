package vfs

import (
	"errors"
	"io"
	"os"
)

// OS returns the file system of the machine. It creates folders with mode 0750 and files with 0640.
func OS() FS { return withFaults(osFS{}) }

type osFS struct{}

type osFile struct{ *os.File }

func (osFS) Create(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return nil, err
	}
	return &osOutput{osFile: osFile{f}}, nil
}

func (osFS) Open(name string) (File, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	adviseRandom(f)
	return osFile{f}, nil
}

func (osFS) OpenAppend(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return nil, err
	}
	return &osOutput{osFile: osFile{f}}, nil
}

type osEditable struct {
	osFile
	direct direct
}

func (f osEditable) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.direct.writeAt(b, at)
	if err != nil {
		return n, err
	}
	more, err := f.File.WriteAt(b[n:], at+int64(n))
	return n + more, err
}

func (f osEditable) Close() error { return errors.Join(f.direct.close(), f.File.Close()) }

func (osFS) Edit(name string) (Editable, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, err
	}
	return osEditable{osFile{f}, openDirect(name)}, nil
}

func (osFS) Rename(from, to string) error { return os.Rename(from, to) }

func (osFS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (osFS) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o750) }

func (osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) Prefetch(offset, length int64) { advisePrefetch(f.File, offset, length) }

func (osFile) Uncached() {}

// stepBytes is how much of a file goes to the disk at once. The syncs of other files wait for that.
const stepBytes = 256 << 10

// osOutput is a file that goes to the disk in steps while it is written. Otherwise its Sync would
// keep the disk busy for as long as the whole file takes.
type osOutput struct {
	osFile
	dirty  int // bytes that were written since the last step
	direct direct
}

func (f *osOutput) Uncached() {
	if f.direct.f == nil {
		f.direct = openDirect(f.Name())
	}
}

func (f *osOutput) Close() error { return errors.Join(f.direct.close(), f.File.Close()) }

// writeDirect writes as much of b as can go past the cache.
func (f *osOutput) writeDirect(b []byte) (int, error) {
	at, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, err
	}
	n, err := f.direct.writeAt(b, at)
	_, seekErr := f.Seek(int64(n), io.SeekCurrent)
	return n, errors.Join(err, seekErr)
}

func (f *osOutput) Write(b []byte) (n int, err error) {
	if f.direct.f != nil {
		n, err = f.writeDirect(b)
	}
	for n < len(b) && err == nil {
		var written int
		written, err = f.File.Write(b[n:min(len(b), n+stepBytes-f.dirty)])
		n, f.dirty = n+written, f.dirty+written
		if err == nil && f.dirty == stepBytes {
			f.dirty, err = 0, writeBack(f.File)
		}
	}
	return n, err
}
