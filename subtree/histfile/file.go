package histfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// File is one history file. It can be opened and closed any number of times. The owner must not
// close it while others use it; apart from that, all methods are safe for concurrent use.
type File struct {
	Name string // within the folder; it never changes
	Meta Meta   // what the manifest says about the file; it never changes

	fs  vfs.FS
	dir string

	// opening is held while handle and foot are set. They are read without it while the file is
	// open.
	opening sync.Mutex
	handle  vfs.File // nil: the file is closed
	foot    *footer
}

// NewFile returns the closed file that m describes. It does not look at the disk.
func NewFile(fsys vfs.FS, dir string, m Meta) *File {
	return &File{Name: m.Name(), Meta: m, fs: fsys, dir: dir}
}

// Path returns the file's path.
func (f *File) Path() string { return filepath.Join(f.dir, f.Name) }

// Open opens the file and checks header, footer and tail. It does nothing if the file is open.
func (f *File) Open() error {
	f.opening.Lock()
	defer f.opening.Unlock()
	if f.handle != nil {
		return nil
	}
	h, err := f.openHandle("open")
	if err != nil {
		return err
	}
	foot, err := f.readFooter("open", h)
	if err != nil {
		_ = h.Close()
		return err
	}
	f.handle, f.foot = h, foot
	return nil
}

func (f *File) openHandle(op string) (vfs.File, error) {
	h, err := f.fs.Open(f.Path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, f.corrupt(op, 0, "the file is missing", err)
	}
	if err != nil {
		return nil, fmt.Errorf("subtree: %s %s: %w", op, f.Name, err)
	}
	return h, nil
}

// IsOpen reports whether the file is open.
func (f *File) IsOpen() bool { return f.handle != nil }

// Close closes the file if it is open.
func (f *File) Close() error {
	if f.handle == nil {
		return nil
	}
	err := f.handle.Close()
	f.handle, f.foot = nil, nil
	return err
}

// Handle returns the handle of the open file, for reading its bytes unchecked.
func (f *File) Handle() vfs.File { return f.handle }

// Partitions returns the number of partitions that the open file has messages of.
func (f *File) Partitions() int { return int(f.foot.partitions) }

// Times returns the times of the open file's messages. The caller must not change them.
func (f *File) Times() *Times { return &f.foot.times }

// CheckPresence checks that the file exists and has the right size.
func (f *File) CheckPresence() error {
	h, err := f.fs.Open(f.Path())
	if err != nil {
		return f.corrupt("open", 0, "the file cannot be opened", err)
	}
	defer h.Close()
	return f.checkSize("open", h)
}

// CheckCopy checks size, SHA-256, header and footer of a copy of the file. It reads all of it.
func (f *File) CheckCopy(op string, h vfs.File) error {
	if err := f.checkSize(op, h); err != nil {
		return err
	}
	x := newScanner(f, op, h, nil)
	for x.at < f.Meta.Size {
		if _, err := x.next(min(scanBytes, f.Meta.Size-x.at)); err != nil {
			return err
		}
	}
	if err := x.checkSum(); err != nil {
		return err
	}
	_, err := f.readFooter(op, h)
	return err
}

// CheckHeader checks that h begins with this file's header.
func (f *File) CheckHeader(op string, h vfs.File) error {
	_, err := f.readHeader(op, h)
	return err
}

func (f *File) readHeader(op string, h vfs.File) (Format, error) {
	b := make([]byte, HeaderSize)
	if err := f.read(op, h, b, 0); err != nil {
		return 0, err
	}
	m, wrong := decodeHeader(b)
	if wrong != nil {
		return 0, f.fault(op, 0, wrong)
	}
	if m.Kind != f.Meta.Kind || m.Number != f.Meta.Number ||
		m.FirstWindow != f.Meta.FirstWindow || m.LastWindow != f.Meta.LastWindow ||
		m.FirstSeq != f.Meta.FirstSeq || m.LastSeq != f.Meta.LastSeq {
		return 0, f.corrupt(op, 12, "the header names another file than the manifest", nil)
	}
	return formatOf(b), nil
}

func (f *File) checkSize(op string, h vfs.File) error {
	size, err := h.Size()
	if err != nil {
		return f.corrupt(op, 0, "the file's size cannot be read", err)
	}
	if size != f.Meta.Size {
		return f.corrupt(op, min(size, f.Meta.Size),
			fmt.Sprintf("the file has %d bytes, the manifest says %d", size, f.Meta.Size), nil)
	}
	return nil
}

// readFooter checks size, header, tail and footer, and compares them with Meta.
func (f *File) readFooter(op string, h vfs.File) (*footer, error) {
	if err := f.checkSize(op, h); err != nil {
		return nil, err
	}
	format, err := f.readHeader(op, h)
	if err != nil {
		return nil, err
	}
	t, err := f.readTail(op, h, f.Meta.Size)
	if err != nil {
		return nil, err
	}
	if t.footerCRC != f.Meta.FooterCRC {
		return nil, f.corrupt(op, f.Meta.Size-tailSize+16,
			"the footer's checksum is not the manifest's", nil)
	}
	foot, err := f.indexFooter(op, h, t, &f.Meta)
	if err != nil {
		return nil, err
	}
	if foot.bytes != f.Meta.Bytes || foot.maxTopic != f.Meta.MaxTopic ||
		foot.times.first != f.Meta.FirstTime || foot.times.last != f.Meta.LastTime {
		return nil, f.corrupt(op, int64(t.offset), "the footer's figures are not the manifest's",
			nil)
	}
	foot.format = format
	return foot, nil
}

func (f *File) readTail(op string, h vfs.File, fileSize int64) (tail, error) {
	at, b := max(0, fileSize-tailSize), make([]byte, tailSize)
	if err := f.read(op, h, b, at); err != nil {
		return tail{}, err
	}
	t, wrong := decodeTail(b, fileSize)
	if wrong != nil {
		return tail{}, f.fault(op, uint64(at), wrong)
	}
	return t, nil
}

// prefetchRange prefetches the bytes between two offsets. It asks for them in pieces, because Linux
// shortens large requests.
func prefetchRange(h vfs.File, from, to uint64) {
	const piece = 128 << 10
	for ; from < to; from += piece {
		h.Prefetch(int64(from), int64(min(piece, to-from)))
	}
}

// read fills b with the bytes at an offset of h.
func (f *File) read(op string, h vfs.File, b []byte, at int64) error {
	n, err := h.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return f.corrupt(op, at+int64(n), "the file ends early", nil)
	}
	return f.corrupt(op, at+int64(n), "the file cannot be read", err)
}

func (f *File) corrupt(op string, at int64, rule string, err error) error {
	return &CorruptError{Op: op, File: f.Name, Offset: at, Rule: rule, Err: err}
}

// fault returns the error for a fault in the bytes that stand at an offset.
func (f *File) fault(op string, at uint64, x *fault) error {
	return f.corrupt(op, int64(at)+x.at, x.rule, nil)
}
