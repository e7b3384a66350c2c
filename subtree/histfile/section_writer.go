package histfile

// sectionWriter cuts the records of one section into blocks.
//
// Invariant: raw holds the count records of the open block, whose number in the section will be
// len(rows).
type sectionWriter struct {
	raw         []byte
	count       uint32
	first, last uint64 // seqs of raw
	rows        []blockRow
	messages    uint64
	bytes       uint64
	windowEnd   uint64       // last seq of the window that the section is in
	windowBytes uint64       // what add has added in that window
	copies      []blockRange // in order; the offsets of these rows are those in the other files
}

// blockRange is the blocks from one number up to another, which is excluded, and the file that they
// are copied from.
type blockRange struct {
	file     *File
	from, to int
}

func (s *sectionWriter) reset() {
	*s = sectionWriter{raw: s.raw[:0], rows: s.rows[:0]}
}

// fits reports whether a record of a size goes into the open block.
func (s *sectionWriter) fits(size int) bool { return s.count == 0 || len(s.raw)+size <= blockBytes }

func (s *sectionWriter) add(rec []byte, seq uint64) {
	if s.count == 0 {
		s.first = seq
	}
	s.raw = append(s.raw, rec...)
	s.count++
	s.last = seq
	s.messages++
	s.windowBytes += uint64(len(rec))
	s.bytes += uint64(len(rec))
}

// endBlock ends the open block. It adds the block's row, without the offset, and returns the stored
// bytes. The caller must write them and then call clearBlock.
func (s *sectionWriter) endBlock(codec *blockCodec) (stored []byte) {
	stored = codec.encode(s.raw)
	s.rows = append(s.rows, blockRow{
		stored: uint32(len(stored)),
		raw:    uint32(len(s.raw)),
		count:  s.count,
		crc:    checksum(stored),
		first:  s.first,
		last:   s.last,
	})
	s.count = 0
	return stored
}

// clearBlock empties the buffer. It gives up memory that only a large record needed.
func (s *sectionWriter) clearBlock() {
	if cap(s.raw) > 2*blockBytes {
		s.raw = nil
	}
	s.raw = s.raw[:0]
}

// section describes the written section, without the place of its table.
func (s *sectionWriter) section(store uint32) section {
	last := &s.rows[len(s.rows)-1]
	return section{
		store:    store,
		blocks:   uint32(len(s.rows)),
		messages: s.messages,
		bytes:    s.bytes,
		first:    s.rows[0].first,
		last:     last.last,
		data:     s.rows[0].offset,
		dataSize: last.offset + uint64(last.stored) - s.rows[0].offset,
	}
}
