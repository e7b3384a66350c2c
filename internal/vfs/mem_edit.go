package vfs

import (
	"math/rand"
	"slices"
)

// sectorBytes is the unit in which unsynced changes of an Editable survive a crash. It is smaller
// than on any disk, so that small files have many outcomes.
const sectorBytes = 8

// Edit implements FS. If it creates the file, the hook gets OpCreate.
func (m *Mem) Edit(name string) (Editable, error) {
	file, err := m.OpenAppend(name)
	if err != nil {
		return nil, err
	}
	return file.(*memFile), nil
}

// edit changes the content of a file in place. It remembers the durable content for a crash.
func (f *memFile) edit(change func(data []byte) []byte) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.check(); err != nil {
		return err
	}
	if f.n.before == nil {
		f.n.before = append([]byte{}, f.n.data[:f.n.synced]...)
	}
	f.n.data = change(f.n.data)
	return nil
}

// padded returns b with zeros appended, so that it has at least size bytes.
func padded(b []byte, size int) []byte { return append(b, make([]byte, max(0, size-len(b)))...) }

// WriteAt implements io.WriterAt.
func (f *memFile) WriteAt(b []byte, at int64) (int, error) {
	fault := f.m.runHook(OpWrite, f.name)
	if fault != nil {
		b = b[:writtenBytes(fault, len(b))]
	}
	err := f.edit(func(data []byte) []byte {
		data = padded(data, int(at)+len(b))
		copy(data[at:], b)
		return data
	})
	if err != nil {
		return 0, err
	}
	return len(b), fault
}

// Truncate implements Editable.
func (f *memFile) Truncate(size int64) error {
	if err := f.m.runHook(OpTruncate, f.name); err != nil {
		return err
	}
	return f.edit(func(data []byte) []byte { return padded(data, int(size))[:size] })
}

// Reserve implements Editable.
func (f *memFile) Reserve(size int64) {
	_ = f.edit(func(data []byte) []byte { return padded(data, int(size)) })
}

// crashEdited returns what a power cut leaves of a file that was changed in place: the old or the
// new size, and in each sector the old or the new bytes.
func (n *node) crashEdited(r *rand.Rand) []byte {
	data := slices.Clone(n.before)
	if r == nil {
		return data
	}
	if r.Intn(2) == 0 {
		data = padded(data, len(n.data))[:len(n.data)]
	}
	lost := []float64{0, 0.1, 0.5, 1}[r.Intn(4)]
	for at, end := 0, min(len(data), len(n.data)); at < end; at += sectorBytes {
		if r.Float64() >= lost {
			copy(data[at:min(at+sectorBytes, end)], n.data[at:])
		}
	}
	return data
}
