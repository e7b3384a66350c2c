package histfile

import (
	"crypto/sha256"
	"hash"

	"github.com/cantus-bus/cantus/internal/vfs"
)

const writeBuffer = 256 << 10

// output is a file that is written from its beginning to its end.
//
// Invariant: off is the number of bytes given to write. hash has seen all of them, the file all
// except buf.
type output struct {
	f    vfs.File
	buf  []byte
	off  uint64
	hash hash.Hash
}

func newOutput(f vfs.File) output {
	return output{f: f, hash: sha256.New(), buf: make([]byte, 0, writeBuffer)}
}

// write passes b to the file in whole buffers, as vfs.File.Uncached needs it.
func (w *output) write(b []byte) error {
	w.hash.Write(b)
	w.off += uint64(len(b))
	for len(w.buf)+len(b) >= writeBuffer {
		room := writeBuffer - len(w.buf)
		w.buf, b = append(w.buf, b[:room]...), b[room:]
		if err := w.flush(); err != nil {
			return err
		}
	}
	w.buf = append(w.buf, b...)
	return nil
}

func (w *output) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	_, err := w.f.Write(w.buf)
	w.buf = w.buf[:0]
	return err
}
