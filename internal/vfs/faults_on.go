//go:build faults

package vfs

import "github.com/cantus-bus/cantus/internal/faults"

// withFaults returns f with the faults that package faults reads.
func withFaults(f FS) FS { return faultyFS{f} }

type faultyFS struct{ FS }

func (f faultyFS) Create(name string) (File, error) {
	if err := faults.Write(); err != nil {
		return nil, pathError(OpCreate, name, err)
	}
	return wrap(f.FS.Create(name))
}

func (f faultyFS) OpenAppend(name string) (File, error) {
	if err := faults.Write(); err != nil {
		return nil, pathError(OpCreate, name, err)
	}
	return wrap(f.FS.OpenAppend(name))
}

func (f faultyFS) Rename(from, to string) error {
	if err := faults.Write(); err != nil {
		return pathError(OpRename, from, err)
	}
	return f.FS.Rename(from, to)
}

func (f faultyFS) SyncDir(dir string) error {
	if err := faults.Sync(); err != nil {
		return pathError(OpSyncDir, dir, err)
	}
	return f.FS.SyncDir(dir)
}

type faultyFile struct{ File }

func wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return faultyFile{f}, nil
}

// Write writes only the first half of b if there is a fault, like a disk that becomes full.
func (f faultyFile) Write(b []byte) (int, error) {
	if err := faults.Write(); err != nil {
		n, werr := f.File.Write(b[:len(b)/2])
		if werr != nil {
			return n, werr
		}
		return n, err
	}
	return f.File.Write(b)
}

func (f faultyFile) Sync() error {
	if err := faults.Sync(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f faultyFS) Edit(name string) (Editable, error) {
	file, err := f.FS.Edit(name)
	if err != nil {
		return nil, err
	}
	return faultyEditable{file}, nil
}

type faultyEditable struct{ Editable }

// WriteAt writes only the first half of b if there is a fault.
func (f faultyEditable) WriteAt(b []byte, at int64) (int, error) {
	if err := faults.Write(); err != nil {
		n, _ := f.Editable.WriteAt(b[:len(b)/2], at) // the injected error matters more
		return n, err
	}
	return f.Editable.WriteAt(b, at)
}

func (f faultyEditable) Sync() error {
	if err := faults.Sync(); err != nil {
		return err
	}
	return f.Editable.Sync()
}
