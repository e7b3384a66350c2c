package histfile

import (
	"slices"
	"sync"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// defaultSpillBytes bounds the compressed blocks that a Writer keeps in memory until their turn in
// the file.
const defaultSpillBytes = 8 << 20

// pieceBytes is the size of the pieces in which a spill takes memory.
const pieceBytes = 256 << 10

// pieces holds the memory of spills, as *[pieceBytes]byte.
var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// spill keeps the finished blocks of a partition with several stores until all of its messages were
// added: the blocks of the stores are finished in turns, but stand one store after the other in the
// file. What does not fit into memory goes to a temporary file. It needs no sync: after a crash it
// is removed. The rows of the footer wait for the end of the file in the same way.
//
// Invariant: a block at a position below size is in the file, any other is in mem.
type spill struct {
	fs    vfs.FS
	path  string
	limit int
	f     vfs.File // nil: there is no file
	size  uint64   // of the file
	mem   []*[pieceBytes]byte
	used  int // bytes in mem
	out   []byte
}

// put keeps a block and returns its position.
func (s *spill) put(b []byte) (uint64, error) {
	if s.used+len(b) > s.limit && s.used > 0 {
		if err := s.flush(); err != nil {
			return 0, err
		}
	}
	at := s.size + uint64(s.used)
	for len(b) > 0 {
		if s.used == len(s.mem)*pieceBytes {
			s.mem = append(s.mem, pieces.Get().(*[pieceBytes]byte))
		}
		n := copy(s.from(s.used), b)
		b, s.used = b[n:], s.used+n
	}
	return at, nil
}

// from returns the bytes from an offset in mem to the end of their piece.
func (s *spill) from(at int) []byte { return s.mem[at/pieceBytes][at%pieceBytes:] }

// writeMem calls write with the bytes in mem, in order.
func (s *spill) writeMem(write func([]byte) error) error {
	for at := 0; at < s.used; at += pieceBytes {
		if err := write(s.from(at)[:min(pieceBytes, s.used-at)]); err != nil {
			return err
		}
	}
	return nil
}

func (s *spill) flush() error {
	if s.f == nil {
		f, err := s.fs.Create(s.path)
		if err != nil {
			return err
		}
		s.f = f
	}
	err := s.writeMem(func(b []byte) error {
		_, err := s.f.Write(b)
		return err
	})
	s.size, s.used = s.size+uint64(s.used), 0
	return err
}

// get returns a block, which is valid until the next call.
func (s *spill) get(at uint64, size uint32) ([]byte, error) {
	s.out = slices.Grow(s.out[:0], int(size))[:size]
	if at < s.size {
		_, err := s.f.ReadAt(s.out, int64(at))
		return s.out, err
	}
	first := int(at - s.size)
	if b := s.from(first); len(b) >= int(size) {
		return b[:size], nil
	}
	for n := 0; n < len(s.out); {
		n += copy(s.out[n:], s.from(first+n))
	}
	return s.out, nil
}

// copyTo calls write with all bytes that were put, in order.
func (s *spill) copyTo(write func([]byte) error) error {
	for at := uint64(0); at < s.size; at += blockBytes {
		b, err := s.get(at, uint32(min(blockBytes, s.size-at)))
		if err != nil {
			return err
		}
		if err := write(b); err != nil {
			return err
		}
	}
	return s.writeMem(write)
}

// reset removes all blocks, and gives up the memory and the file.
func (s *spill) reset() {
	for _, piece := range s.mem {
		pieces.Put(piece)
	}
	s.mem, s.used, s.size = nil, 0, 0
	if s.f != nil {
		_ = s.f.Close()
		_ = s.fs.Remove(s.path)
		s.f = nil
	}
}
