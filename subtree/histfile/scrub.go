package histfile

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"hash/crc32"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// scanBytes is how much CheckCopy reads at a time. Scanners ask the system to read four times as
// much ahead.
const scanBytes = 256 << 10

// scanner reads a file from its beginning to its end.
//
// Invariant: hash has seen the bytes below at.
type scanner struct {
	f      *File
	op     string
	handle vfs.File
	pace   func(bytes int) error // called after each read; nil: not called
	hash   hash.Hash
	at     int64
	ahead  int64 // the system was asked to read up to here
	buf    []byte
}

func newScanner(f *File, op string, h vfs.File, pace func(bytes int) error) *scanner {
	return &scanner{f: f, op: op, handle: h, pace: pace, hash: sha256.New()}
}

// next returns the next bytes, which are valid until the next call.
func (x *scanner) next(size int64) ([]byte, error) {
	if size < 0 {
		return nil, x.misplaced()
	}
	if x.at+size+scanBytes > x.ahead {
		x.ahead = max(x.ahead, x.at)
		x.handle.Prefetch(x.ahead, 4*scanBytes)
		x.ahead += 4 * scanBytes
	}
	if int64(cap(x.buf)) < size {
		x.buf = make([]byte, max(size, blockBytes))
	}
	b := x.buf[:size]
	if err := x.f.read(x.op, x.handle, b, x.at); err != nil {
		return nil, err
	}
	x.hash.Write(b)
	x.at += size
	if x.pace == nil {
		return b, nil
	}
	return b, x.pace(len(b))
}

// nextAt is next for bytes that must stand at an offset.
func (x *scanner) nextAt(at, size uint64) ([]byte, error) {
	if int64(at) != x.at {
		return nil, x.misplaced()
	}
	return x.next(int64(size))
}

func (x *scanner) misplaced() error {
	return x.f.corrupt(x.op, x.at, "the file's parts are not adjacent", nil)
}

// checkSum compares the SHA-256 of the bytes read, which must be the whole file.
func (x *scanner) checkSum() error {
	if Sum(x.hash.Sum(nil)) != x.f.Meta.SHA256 {
		return x.f.corrupt(x.op, 0, fmt.Sprintf("the file's SHA-256 is not %x", x.f.Meta.SHA256),
			nil)
	}
	return nil
}

// Scrub reads every byte of the file once and compares all checksums and the SHA-256. It calls pace
// after each read and returns its error. The file must be open.
//
// Scrub opens the file a second time: readers that have it open do not notice when its name is gone
// or belongs to another file, but a restart would. It uses no cache.
func (f *File) Scrub(pace func(bytes int) error) error {
	const op = "scrub"
	h, err := f.openHandle(op)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := f.checkSize(op, h); err != nil {
		return err
	}
	x := newScanner(f, op, h, pace)
	b, err := x.next(HeaderSize)
	if err != nil {
		return err
	}
	if _, wrong := decodeHeader(b); wrong != nil {
		return f.fault(op, 0, wrong)
	}
	r := Reader{Op: op}
	if err := r.EachPartition(f, 0, end, x.partition); err != nil {
		return err
	}
	if err := x.end(); err != nil {
		return err
	}
	return x.checkSum()
}

// end checks the footer and the tail.
func (x *scanner) end() error {
	at, sum := x.at, uint32(0)
	for tailAt := x.f.Meta.Size - tailSize; x.at != tailAt; {
		b, err := x.next(min(scanBytes, tailAt-x.at))
		if err != nil {
			return err
		}
		sum = crc32.Update(sum, castagnoli, b)
	}
	if sum != x.f.Meta.FooterCRC {
		return x.f.corrupt(x.op, at, wrongFooterSum, nil)
	}
	at = x.at
	b, err := x.next(tailSize)
	if err != nil {
		return err
	}
	if _, wrong := decodeTail(b, x.f.Meta.Size); wrong != nil {
		return x.f.fault(x.op, uint64(at), wrong)
	}
	return nil
}

func (x *scanner) partition(p *Partition) error {
	for i := range p.sections {
		if err := x.blocks(&p.sections[i]); err != nil {
			return err
		}
	}
	for i := range p.sections {
		if err := x.table(&p.sections[i]); err != nil {
			return err
		}
	}
	return x.directory(p)
}

// blocks checks the blocks of a section. Their checksums are in the block table, which stands after
// them, so it is read first, and again when its turn comes.
func (x *scanner) blocks(sec *section) error {
	for page := range tablePages(sec.blocks) {
		at, size := sec.tablePageAt(page)
		b := make([]byte, size)
		if err := x.f.read(x.op, x.f.handle, b, int64(at)); err != nil {
			return err
		}
		rows, wrong := decodeTablePage(b, sec)
		if wrong != nil {
			return x.f.fault(x.op, at, wrong)
		}
		for i := range rows {
			b, err := x.nextAt(rows[i].offset, uint64(rows[i].stored))
			if err != nil {
				return err
			}
			if checksum(b) != rows[i].crc {
				return x.f.corrupt(x.op, int64(rows[i].offset), wrongBlockSum, nil)
			}
		}
	}
	return nil
}

func (x *scanner) table(sec *section) error {
	for page := range tablePages(sec.blocks) {
		at, size := sec.tablePageAt(page)
		b, err := x.nextAt(at, uint64(size))
		if err != nil {
			return err
		}
		if _, wrong := decodeTablePage(b, sec); wrong != nil {
			return x.f.fault(x.op, at, wrong)
		}
	}
	return nil
}

// directory checks the pages of a directory and then their table, which stands after them.
func (x *scanner) directory(p *Partition) error {
	tableAt, size := p.directory+p.size, uint64(p.pages)*pageRowSize
	b := make([]byte, size)
	if err := x.f.read(x.op, x.f.handle, b, int64(tableAt)); err != nil {
		return err
	}
	rows, wrong := decodePageTable(b, p)
	if wrong != nil {
		return x.f.fault(x.op, tableAt, wrong)
	}
	for i := range rows {
		b, err := x.nextAt(rows[i].offset, uint64(rows[i].size))
		if err != nil {
			return err
		}
		if checksum(b) != rows[i].crc {
			return x.f.corrupt(x.op, int64(rows[i].offset), wrongPageSum, nil)
		}
	}
	b, err := x.nextAt(tableAt, size)
	if err != nil {
		return err
	}
	if checksum(b) != p.tableCRC {
		return x.f.corrupt(x.op, int64(tableAt), wrongPageTableSum, nil)
	}
	return nil
}
