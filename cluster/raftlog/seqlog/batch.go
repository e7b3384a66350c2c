package seqlog

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// A segment is a sequence of batches. A batch says: the log keeps its entries from first to from-1,
// and my entries follow them. So a batch without entries cuts the beginning or the end of the log.
// Integers are little-endian, and checksums are CRC-32C.
//
//	header   0 u32 checksum of the rest of the header, XOR the id of the log
//	         4 u32 checksum of the previous batch's header, which may be in the previous segment
//	         8 u32 number of this segment     12 u32 offset of this batch in it
//	        16 u64 first                      24 u64 from
//	        32 u32 entries                    36 u32 bytes of the whole batch
//	        40 u32 checksum of the rows       44 u32 how often the end of the log was ever cut
//	rows     0 u32 checksum of the rest of the row and the body, seeded with the entry's index
//	         4 u32 offset of the body          8 u32 bytes of data
//	        12 u16 bytes of extensions        14 u8 type      15 u8 0
//	        16 u64 term                       24 i64 time of appending in unix nanoseconds, or 0
//	bodies  data and extensions of each entry, then zeros up to a multiple of 8 bytes, or up to
//	        the end of a page if the batch is large
const (
	headerSize = 48
	rowSize    = 32
	alignment  = 8

	maxData       = 64 << 20
	maxExtensions = 1<<16 - 1
	maxBatch      = 1 << 30 // keeps offsets within 31 bits
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func checksum(seed uint32, b []byte) uint32 { return crc32.Update(seed, castagnoli, b) }

// place is a position in the files of a log.
type place struct{ segment, offset uint32 }

func (p place) before(q place) bool {
	return p.segment < q.segment || p.segment == q.segment && p.offset < q.offset
}

// header is the header of a batch.
type header struct {
	sum, previous  uint32
	at             place
	first, from    uint64
	entries, bytes uint32
	rowsSum, cuts  uint32
}

func (h *header) end() place { return place{h.at.segment, h.at.offset + h.bytes} }

// next returns the index after the last entry of the log.
func (h *header) next() uint64 { return h.from + uint64(h.entries) }

// padToPage makes a large batch end with a page. If the next one is large too, it goes past the
// system's cache. The log is rarely read, and would only take the place of history there.
func (h *header) padToPage() {
	if h.bytes > vfs.LargeWrite {
		h.bytes += -h.end().offset % vfs.PageSize
	}
}

// batchSize returns the bytes of a batch with these entries.
func batchSize(entries []*raft.Log) int64 {
	size := int64(headerSize)
	for _, e := range entries {
		size += int64(rowSize + len(e.Data) + len(e.Extensions))
	}
	return (size + alignment - 1) &^ (alignment - 1)
}

// encode returns a batch in the memory of b, and sets the checksums in h. id is that of the log.
func (h *header) encode(b []byte, id uint32, entries []*raft.Log) []byte {
	b = slices.Grow(b[:0], int(h.bytes))[:headerSize+rowSize*len(entries)]
	rows := b[headerSize:]
	for i, e := range entries {
		body := len(b)
		b = append(append(b, e.Data...), e.Extensions...)
		row(rows[i*rowSize:][:rowSize]).encode(e, h.at.offset+uint32(body), b[body:])
	}
	clear(b[len(b):h.bytes])
	h.rowsSum = checksum(0, rows)
	le.PutUint32(b[4:], h.previous)
	le.PutUint32(b[8:], h.at.segment)
	le.PutUint32(b[12:], h.at.offset)
	le.PutUint64(b[16:], h.first)
	le.PutUint64(b[24:], h.from)
	le.PutUint32(b[32:], h.entries)
	le.PutUint32(b[36:], h.bytes)
	le.PutUint32(b[40:], h.rowsSum)
	le.PutUint32(b[44:], h.cuts)
	h.sum = checksum(0, b[4:headerSize]) ^ id
	le.PutUint32(b, h.sum)
	return b[:h.bytes]
}

// claims reports whether b begins like the header of a batch at p.
func claims(b []byte, p place) bool {
	return len(b) >= headerSize && le.Uint32(b[12:]) == p.offset && le.Uint32(b[8:]) == p.segment
}

// idOf returns the id of the log that has written an undamaged header.
func idOf(b []byte) uint32 { return le.Uint32(b) ^ checksum(0, b[4:headerSize]) }

// decodeHeader returns false unless b begins with a header that this log has written at p.
func decodeHeader(b []byte, id uint32, p place) (h header, ok bool) {
	if !claims(b, p) || idOf(b) != id {
		return h, false
	}
	h = header{
		sum: le.Uint32(b), previous: le.Uint32(b[4:]),
		at:    p,
		first: le.Uint64(b[16:]), from: le.Uint64(b[24:]),
		entries: le.Uint32(b[32:]), bytes: le.Uint32(b[36:]),
		rowsSum: le.Uint32(b[40:]), cuts: le.Uint32(b[44:]),
	}
	return h, 0 < h.first && h.first <= h.from && h.from <= h.next() && h.bytes <= maxBatch &&
		h.bytes%alignment == 0 && headerSize+rowSize*uint64(h.entries) <= uint64(h.bytes)
}

// row is the encoded row of an entry.
type row []byte

func (r row) encode(e *raft.Log, offset uint32, body []byte) {
	clear(r)
	le.PutUint32(r[4:], offset)
	le.PutUint32(r[8:], uint32(len(e.Data)))
	le.PutUint16(r[12:], uint16(len(e.Extensions)))
	r[14] = byte(e.Type)
	le.PutUint64(r[16:], e.Term)
	if !e.AppendedAt.IsZero() {
		le.PutUint64(r[24:], uint64(e.AppendedAt.UnixNano()))
	}
	le.PutUint32(r, r.sum(e.Index, body))
}

func (r row) sum(index uint64, body []byte) uint32 {
	return checksum(checksum(uint32(index), r[4:]), body)
}

// body returns the offset and the size of the entry's body.
func (r row) body() (offset, size int64) {
	return int64(le.Uint32(r[4:])), int64(le.Uint32(r[8:])) + int64(le.Uint16(r[12:]))
}

// decode sets e, which keeps body. It returns false if the checksum is wrong.
func (r row) decode(e *raft.Log, index uint64, body []byte) bool {
	if le.Uint32(r) != r.sum(index, body) {
		return false
	}
	*e = raft.Log{Index: index, Term: le.Uint64(r[16:]), Type: raft.LogType(r[14])}
	n := int(le.Uint32(r[8:]))
	if n > 0 {
		e.Data = body[:n:n]
	}
	if n < len(body) {
		e.Extensions = body[n:]
	}
	if t := int64(le.Uint64(r[24:])); t != 0 {
		e.AppendedAt = time.Unix(0, t)
	}
	return true
}
