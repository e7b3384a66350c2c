package seqlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// The head file says which log the segments belong to, and how far they are known to be synced. It
// has three pages. The first never changes.
//
//	    0 "CNTL"    4 u32 version    8 u32 id of the log    12 u32 checksum of these
//	   16 u32 bolt's magic, u32 0
//	 4096 the durable mark, which Open and Close write and sync
//	 8192 the recent mark, which is written after each batch and not synced
//	mark: 0 u32 checksum of the rest, seeded with the id    4 u32 segment    8 u32 offset
//	     12 u64 index after the last entry                     20 u32 cuts, as in a batch
//
// Programs that know only bolt take the file for one of a newer version, and leave it alone.
const (
	magic     = "CNTL"
	version   = 1
	boltMagic = 0xED0CDAED

	pageSize    = 4096
	durableMark = 1 * pageSize
	recentMark  = 2 * pageSize
	headSize    = 3 * pageSize
	markSize    = 24
)

// mark says that everything before a place was synced.
type mark struct {
	synced place
	next   uint64 // next and cuts say what a damaged log has lost
	cuts   uint32
	at     int64 // offset in the head file from which the mark was read
}

func (m mark) encode(b []byte, id uint32) []byte {
	le.PutUint32(b[4:], m.synced.segment)
	le.PutUint32(b[8:], m.synced.offset)
	le.PutUint64(b[12:], m.next)
	le.PutUint32(b[20:], m.cuts)
	le.PutUint32(b, checksum(id, b[4:markSize]))
	return b[:markSize]
}

// newHead returns the head file of an empty log.
func newHead() []byte {
	b, id := make([]byte, headSize), rand.Uint32()
	copy(b, magic)
	le.PutUint32(b[4:], version)
	le.PutUint32(b[8:], id)
	le.PutUint32(b[12:], checksum(0, b[:12]))
	binary.NativeEndian.PutUint32(b[16:], boltMagic)
	mark{}.encode(b[durableMark:], id)
	mark{}.encode(b[recentMark:], id)
	return b
}

// decodeHead returns the id of the log and its newest mark. One mark may be wrong, because the
// power may fail while it is written.
func decodeHead(b []byte) (id uint32, newest mark, err error) {
	switch {
	case len(b) < 16 || string(b[:4]) != magic || le.Uint32(b[12:]) != checksum(0, b[:12]):
		return 0, mark{}, fmt.Errorf("%w: the file's header is wrong", ErrDamaged)
	case le.Uint32(b[4:]) != version:
		return 0, mark{}, fmt.Errorf("%w: it has version %d, and this program knows version %d",
			ErrVersion, le.Uint32(b[4:]), version)
	case len(b) != headSize:
		return 0, mark{}, fmt.Errorf("%w: the file has %d bytes, not %d", ErrDamaged, len(b),
			headSize)
	}
	id, err = le.Uint32(b[8:]), fmt.Errorf("%w: both marks have wrong checksums", ErrDamaged)
	for _, at := range []int64{durableMark, recentMark} {
		b := b[at:]
		synced := place{le.Uint32(b[4:]), le.Uint32(b[8:])}
		m := mark{synced, le.Uint64(b[12:]), le.Uint32(b[20:]), at}
		if le.Uint32(b) == checksum(id, b[4:markSize]) && !m.synced.before(newest.synced) {
			newest, err = m, nil
		}
	}
	return id, newest, err
}

// readHead returns the first headSize bytes of a file, or fewer if it is shorter.
func readHead(fsys vfs.FS, path string) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, headSize)
	n, err := f.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

// IsHead reports whether the file at path exists and begins like the head file of a log.
func IsHead(fsys vfs.FS, path string) (bool, error) {
	b, err := readHead(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return bytes.HasPrefix(b, []byte(magic)), err
}

// writeMark notes that all batches are synced. The caller must hold writing.
func (l *Log) writeMark(at int64) error {
	m := mark{synced: l.last.end(), next: l.last.next(), cuts: l.last.cuts}
	_, err := l.head.WriteAt(m.encode(l.markBuf[:], l.id), at)
	return err
}

// syncMarks makes both marks durable, beginning with the given one. The other one must be whole and
// durable already, so that a power cut cannot leave both torn. The caller must hold writing.
func (l *Log) syncMarks(first int64) error {
	for _, at := range []int64{first, otherMark(first)} {
		if err := l.writeMark(at); err != nil {
			return err
		}
		if err := l.head.Sync(); err != nil {
			return err
		}
	}
	return nil
}

func otherMark(at int64) int64 { return durableMark + recentMark - at }
