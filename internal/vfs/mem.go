package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Op is an operation of a Mem.
type Op string

// The operations for which a Mem calls its Hook.
const (
	OpCreate   Op = "create"
	OpWrite    Op = "write"
	OpTruncate Op = "truncate"
	OpSync     Op = "sync"
	OpRename   Op = "rename"
	OpRemove   Op = "remove"
	OpMkdir    Op = "mkdir"
	OpSyncDir  Op = "syncdir"
	OpOpen     Op = "open"
	OpRead     Op = "read"
)

// Hook is called before an operation. If it returns an error, the operation fails without effect.
// For a write the error may be a *ShortWrite: then some bytes are written. A Hook must be safe for
// concurrent use.
type Hook func(op Op, name string) error

// ShortWrite is the error of a write that wrote only some of its bytes, because the disk is full.
type ShortWrite struct {
	Bytes int // how many bytes are written at most
	Err   error
}

func (e *ShortWrite) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ShortWrite) Unwrap() error { return e.Err }

// Mem is a file system in memory for tests of crashes.
//
// Invariant: a crash keeps at least the names in durable, and the synced bytes of each file that
// were not changed since.
type Mem struct {
	mu      sync.Mutex
	hook    Hook
	names   map[string]*node // current names
	durable map[string]*node // names at the last SyncDir of their folder
	dirs    map[string]bool  // folders; they are durable at once
}

// node is the content of a file. Mem.mu guards it.
type node struct {
	data   []byte
	synced int    // how many bytes of data are durable
	before []byte // the durable content if data was changed in place since the last sync, or nil
}

// NewMem returns an empty file system.
func NewMem() *Mem {
	return &Mem{names: map[string]*node{}, durable: map[string]*node{}, dirs: map[string]bool{}}
}

// SetHook sets the hook that is called before each operation. nil removes it.
func (m *Mem) SetHook(h Hook) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hook = h
}

// Crash returns a new file system with a state that a power cut at this moment could leave.
// Everything that was synced is there. For the rest, r decides: unsynced bytes may be there,
// missing or zero, and each change of a name may be there or not. If r is nil, everything unsynced
// is lost.
func (m *Mem) Crash(r *rand.Rand) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewMem()
	maps.Copy(after.dirs, m.dirs)
	all := maps.Clone(m.names)
	maps.Copy(all, m.durable)
	kept := map[*node]*node{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		n := m.durable[name]
		if r != nil && r.Intn(2) == 0 {
			n = m.names[name]
		}
		if n == nil {
			continue
		}
		if kept[n] == nil {
			kept[n] = n.crash(r)
		}
		after.names[name], after.durable[name] = kept[n], kept[n]
	}
	return after
}

func (n *node) crash(r *rand.Rand) *node {
	if n.before != nil {
		data := n.crashEdited(r)
		return &node{data: data, synced: len(data)}
	}
	size := n.synced
	if r != nil {
		size += r.Intn(len(n.data) - n.synced + 1)
	}
	data := slices.Clone(n.data[:size])
	if r != nil && r.Intn(3) == 0 {
		clear(data[n.synced:])
	}
	return &node{data: data, synced: size}
}

// runHook calls the hook, if there is one. The caller must not hold mu.
func (m *Mem) runHook(op Op, name string) error {
	m.mu.Lock()
	h := m.hook
	m.mu.Unlock()
	if h == nil {
		return nil
	}
	return h(op, name)
}

func pathError(op Op, name string, err error) error {
	return &fs.PathError{Op: string(op), Path: name, Err: err}
}

// Create implements FS. The folder must exist.
func (m *Mem) Create(name string) (File, error) {
	if err := m.runHook(OpCreate, name); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.dirs[filepath.Dir(name)] {
		return nil, pathError(OpCreate, name, fs.ErrNotExist)
	}
	n := &node{}
	m.names[name] = n
	return &memFile{m: m, n: n, name: name}, nil
}

// Open implements FS.
func (m *Mem) Open(name string) (File, error) {
	if err := m.runHook(OpOpen, name); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.names[name]
	if n == nil {
		return nil, pathError(OpOpen, name, fs.ErrNotExist)
	}
	return &memFile{m: m, n: n, name: name}, nil
}

// OpenAppend implements FS. If it creates the file, the hook gets OpCreate.
func (m *Mem) OpenAppend(name string) (File, error) {
	m.mu.Lock()
	n := m.names[name]
	m.mu.Unlock()
	if n == nil {
		return m.Create(name)
	}
	return m.Open(name)
}

// Remove implements FS. Open files stay readable.
func (m *Mem) Remove(name string) error {
	if err := m.runHook(OpRemove, name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names[name] == nil {
		return pathError(OpRemove, name, fs.ErrNotExist)
	}
	delete(m.names, name)
	return nil
}

// Rename implements FS.
func (m *Mem) Rename(from, to string) error {
	if err := m.runHook(OpRename, from); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.names[from]
	if n == nil {
		return pathError(OpRename, from, fs.ErrNotExist)
	}
	delete(m.names, from)
	m.names[to] = n
	return nil
}

// List implements FS.
func (m *Mem) List(dir string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.dirs[dir] {
		return nil, pathError("list", dir, fs.ErrNotExist)
	}
	var list []string
	for name := range m.names {
		if filepath.Dir(name) == dir {
			list = append(list, filepath.Base(name))
		}
	}
	slices.Sort(list)
	return list, nil
}

// MkdirAll implements FS.
func (m *Mem) MkdirAll(dir string) error {
	if err := m.runHook(OpMkdir, dir); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; dir != "." && !m.dirs[dir]; dir = filepath.Dir(dir) {
		m.dirs[dir] = true
		if strings.HasSuffix(dir, string(filepath.Separator)) {
			break
		}
	}
	return nil
}

// SyncDir implements FS.
func (m *Mem) SyncDir(dir string) error {
	if err := m.runHook(OpSyncDir, dir); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.durable, func(name string, _ *node) bool { return filepath.Dir(name) == dir })
	for name, n := range m.names {
		if filepath.Dir(name) == dir {
			m.durable[name] = n
		}
	}
	return nil
}

// Bytes returns a copy of a file's content.
func (m *Mem) Bytes(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.names[name]
	if n == nil {
		return nil, pathError("read", name, fs.ErrNotExist)
	}
	return slices.Clone(n.data), nil
}

// SetBytes replaces the content of a file, like a damaged disk. The change is durable at once and
// also affects files that are open. SetBytes creates the file if it does not exist.
func (m *Mem) SetBytes(name string, b []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.names[name]
	if n == nil {
		n = &node{}
		m.names[name], m.durable[name] = n, n
	}
	*n = node{data: slices.Clone(b), synced: len(b)}
}

// memFile is a File of a Mem.
type memFile struct {
	m      *Mem
	n      *node
	name   string
	closed bool // guarded by m.mu
}

func (f *memFile) check() error {
	if f.closed {
		return pathError("use", f.name, fs.ErrClosed)
	}
	return nil
}

// ReadAt implements io.ReaderAt.
func (f *memFile) ReadAt(b []byte, at int64) (int, error) {
	if err := f.m.runHook(OpRead, f.name); err != nil {
		return 0, err
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check(); err != nil {
		return 0, err
	}
	if at < 0 {
		return 0, fmt.Errorf("vfs: read %s: offset %d", f.name, at)
	}
	if at >= int64(len(f.n.data)) {
		return 0, io.EOF
	}
	n := copy(b, f.n.data[at:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memFile) Write(b []byte) (int, error) {
	fault := f.m.runHook(OpWrite, f.name)
	if fault != nil {
		b = b[:writtenBytes(fault, len(b))]
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check(); err != nil {
		return 0, err
	}
	f.n.data = append(f.n.data, b...)
	return len(b), fault
}

// writtenBytes returns how many of n bytes are written although the hook returned err.
func writtenBytes(err error, n int) int {
	var short *ShortWrite
	if errors.As(err, &short) {
		return min(n, short.Bytes)
	}
	return 0
}

// Sync implements File.
func (f *memFile) Sync() error {
	if err := f.m.runHook(OpSync, f.name); err != nil {
		return err
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	f.n.synced, f.n.before = len(f.n.data), nil
	return f.check()
}

func (f *memFile) Close() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	err := f.check()
	f.closed = true
	return err
}

// Size implements File.
func (f *memFile) Size() (int64, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return int64(len(f.n.data)), f.check()
}

// Uncached implements File. It does nothing.
func (f *memFile) Uncached() {}

// Prefetch implements File. It does nothing.
func (f *memFile) Prefetch(int64, int64) {}
