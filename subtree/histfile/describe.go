package histfile

import (
	"crypto/sha256"
	"errors"
	"io"
	"path/filepath"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// Describe makes the description of a file from the file itself. It checks header, footer and tail,
// and reads all bytes for the SHA-256, but does not check the blocks.
func Describe(fsys vfs.FS, dir, name string) (m Meta, err error) {
	const op = "describe"
	path := filepath.Join(dir, name)
	h, err := fsys.Open(path)
	if err != nil {
		return m, err
	}
	defer h.Close()
	size, err := h.Size()
	if err != nil {
		return m, err
	}
	f, head := &File{Name: name}, make([]byte, HeaderSize)
	if err := f.read(op, h, head, 0); err != nil {
		return m, err
	}
	m, wrong := decodeHeader(head)
	if wrong != nil {
		return m, f.fault(op, 0, wrong)
	}
	if m.Name() != name {
		return m, f.corrupt(op, 12, "the header is that of "+m.Name(), nil)
	}
	m.Size = size
	t, err := f.readTail(op, h, size)
	if err != nil {
		return m, err
	}
	foot, err := f.indexFooter(op, h, t, &m)
	if err != nil {
		return m, err
	}
	m.FooterCRC, m.Bytes, m.MaxTopic = t.footerCRC, foot.bytes, foot.maxTopic
	m.FirstTime, m.LastTime = foot.times.first, foot.times.last
	m.SHA256, err = SumFile(fsys, path)
	return m, err
}

// ReadHeader returns what the header of a file says: kind, number and ranges. It returns nil if the
// header cannot be read or is wrong.
func ReadHeader(fsys vfs.FS, path string) *Meta {
	f, err := fsys.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	b := make([]byte, HeaderSize)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil
	}
	m, wrong := decodeHeader(b)
	if wrong != nil {
		return nil
	}
	return &m
}

// SumFile returns the SHA-256 of a file.
func SumFile(fsys vfs.FS, path string) (sum Sum, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return sum, err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.CopyBuffer(h, struct{ io.Reader }{io.NewSectionReader(f, 0, 1<<62)},
		make([]byte, scanBytes))
	h.Sum(sum[:0])
	return sum, err
}
