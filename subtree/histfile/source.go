package histfile

import "slices"

const (
	// minShare is how many bytes of decoded records a source may always hold, whatever the budget.
	minShare = 4 << 10
	// readAhead bounds the stored bytes that all sources of a merge together prefetch. One source
	// prefetches minAhead to maxAhead at a time.
	readAhead = 16 << 20
	minAhead  = 32 << 10
	maxAhead  = 2 << 20
	// maxSpare bounds the free buffers of blockBytes that a merge keeps.
	maxSpare = 16
)

// source is one section that a merge reads.
//
// Invariant: buf[pos:] are the source's next records. None is left out except those in the
// calendar, which lie before pos. If buf[pos:] is empty, the next record is the first wanted one of
// block from off on, or in a later block. The source's key in the queue is at most the seq of its
// next record.
type source struct {
	sec    section  // a copy: a pointer would keep its whole footer page in memory
	want   blockSet // nil: every block is wanted
	filter bool     // only records for which Merge.wants is true are kept
	placed bool     // block was set
	block  uint32
	off    uint32 // in the decoded block
	ahead  uint32 // blocks below this one were prefetched
	table  []tableRows
	buf    []byte
	pos    int
}

// tableRows is a page of a section's block table.
type tableRows struct {
	page uint32
	rows []blockRow
}

// sourceRow returns a row of a source's block table. A source that is read from end to end keeps
// the one or two pages that it is at. It does not use the cache: it would evict what readers of
// single topics need.
func (m *Merge) sourceRow(s *source, block uint32) (*blockRow, error) {
	if s.want != nil {
		return m.row(m.file, &s.sec, block)
	}
	page := block / tablePage
	for i := range s.table {
		if s.table[i].page == page {
			return &s.table[i].rows[block%tablePage], nil
		}
	}
	rows, err := m.readTablePage(m.file, &s.sec, page)
	if err != nil {
		return nil, err
	}
	s.table = slices.DeleteFunc(s.table, func(t tableRows) bool {
		return t.page < s.block/tablePage
	})
	s.table = append(s.table, tableRows{page, rows})
	return &rows[block%tablePage], nil
}

// load fills the buffer of the first source, or raises the source's key, or removes the source when
// nothing is left.
func (m *Merge) load(s *source) error {
	row, err := m.locate(s)
	if err != nil {
		return err
	}
	if row == nil {
		m.freeBuffer(s)
		s.table = nil
		m.queue.pop()
		return nil
	}
	if row.first > m.queue.second() {
		m.freeBuffer(s)
		m.queue.replace(row.first)
		return nil
	}
	if err := m.prefetch(s); err != nil {
		return err
	}
	return m.fill(s, row)
}

// locate returns the row of the block that the source reads next, or nil.
func (m *Merge) locate(s *source) (*blockRow, error) {
	if !s.placed {
		if s.sec.first < m.next {
			block, err := m.seek(m.file, &s.sec, m.next)
			if err != nil {
				return nil, err
			}
			s.block = block
		}
		s.placed = true
	}
	if s.want != nil {
		s.block = s.want.next(s.block)
	}
	if s.block >= s.sec.blocks {
		return nil, nil
	}
	return m.sourceRow(s, s.block)
}

// fill decodes a block and keeps the records that are wanted.
func (m *Merge) fill(s *source, row *blockRow) error {
	if !s.filter && s.off == 0 && row.first >= m.next && int(row.raw) <= m.share {
		return m.fillWhole(s, row)
	}
	buf := getScratch()
	defer scratch.Put(buf)
	raw, err := m.Reader.block(m.file, row, buf[:], s.off > 0)
	if err != nil {
		return err
	}
	m.take(s, raw, m.share)
	return nil
}

// wants reports whether a record passes the filters of the merge.
func (m *Merge) wants(rec []byte) bool {
	id := topicOf(rec)
	return m.Seqs.Has(seqOf(rec)) && m.Topics.Has(uint64(id)) &&
		(m.matcher == nil || m.matcher.Match(id))
}

// fillWhole decodes a block right into the source's buffer.
func (m *Merge) fillWhole(s *source, row *blockRow) error {
	m.grow(s, int(row.raw))
	raw, err := m.Reader.block(m.file, row, s.buf, false)
	if err != nil {
		s.buf = s.buf[:0]
		return err
	}
	s.buf, s.pos = raw, 0
	s.block++
	m.queue.replace(row.first)
	return nil
}

// take copies wanted records from raw into the source's empty buffer, up to room bytes. A larger
// record is copied alone, if it is the merge's next record.
func (m *Merge) take(s *source, raw []byte, room int) {
	second := m.queue.second()
	s.buf, s.pos = s.buf[:0], 0
	off := int(s.off)
	for off < len(raw) {
		rec := raw[off:]
		size, seq := sizeOf(rec), seqOf(rec)
		if seq < m.next || s.filter && !m.wants(rec) {
			off += size
			continue
		}
		if len(s.buf)+size > room {
			if len(s.buf) > 0 {
				break
			}
			if seq > second {
				s.off = uint32(off)
				m.queue.replace(seq)
				return
			}
		}
		if len(s.buf)+size > cap(s.buf) {
			more := len(raw) - off
			if s.filter && len(m.spare) == 0 {
				more = min(more, 4*(len(s.buf)+size)) // often few records match
			}
			m.grow(s, max(size, min(room, len(s.buf)+more)))
		}
		s.buf = append(s.buf, rec[:size]...)
		off += size
		if len(s.buf) > room {
			break
		}
	}
	s.off = uint32(off)
	if off == len(raw) {
		s.block, s.off = s.block+1, 0
	}
	if len(s.buf) > 0 {
		m.queue.replace(seqOf(s.buf))
	}
}

// grow gives the source's buffer a capacity of at least size and keeps its content.
func (m *Merge) grow(s *source, size int) {
	if cap(s.buf) >= size {
		return
	}
	old := s.buf
	m.freeBuffer(s)
	if n := len(m.spare); size > blockBytes/2 && size <= blockBytes && n > 0 {
		s.buf, m.spare = m.spare[n-1], m.spare[:n-1]
	} else if size > blockBytes/2 && size <= blockBytes {
		s.buf = make([]byte, 0, blockBytes)
	} else {
		s.buf = make([]byte, 0, size)
	}
	s.buf = append(s.buf, old...)
	m.held += cap(s.buf)
}

// freeBuffer takes the buffer from a source and keeps it for others if it has the usual size.
func (m *Merge) freeBuffer(s *source) {
	m.held -= cap(s.buf)
	if cap(s.buf) == blockBytes && len(m.spare) < maxSpare {
		m.spare = append(m.spare, s.buf[:0])
	}
	s.buf, s.pos = nil, 0
}

// prefetchFirst prefetches what each source reads first.
func (m *Merge) prefetchFirst() {
	for i := range m.sources {
		s := &m.sources[i]
		m.file.handle.Prefetch(int64(s.sec.table),
			int64(min(tableSize(s.sec.blocks), tablePageSize)))
		if s.want == nil && s.sec.first >= m.next {
			m.file.handle.Prefetch(int64(s.sec.data), int64(min(s.sec.dataSize, blockBytes)))
		}
	}
}

// prefetch prefetches the blocks that the source wants next. It makes one call for blocks that are
// adjacent in the file.
func (m *Merge) prefetch(s *source) error {
	if m.Brief {
		return nil
	}
	limit := min(maxAhead, max(minAhead, readAhead/len(m.sources)))
	if s.ahead > s.block+1 && s.ahead < s.sec.blocks {
		// Do nothing until half of what was prefetched is used up.
		here, err := m.sourceRow(s, s.block)
		if err != nil {
			return err
		}
		there, err := m.sourceRow(s, s.ahead)
		if err != nil || there.offset-here.offset > uint64(limit/2) {
			return err
		}
	}
	asked, block := 0, max(s.ahead, s.block)
	var from, to uint64
	for asked < limit {
		if s.want != nil {
			block = s.want.next(block)
		}
		if block >= s.sec.blocks {
			break
		}
		row, err := m.sourceRow(s, block)
		if err != nil {
			return err
		}
		if row.offset != to {
			if to > from {
				m.file.handle.Prefetch(int64(from), int64(to-from))
			}
			from = row.offset
		}
		to = row.offset + uint64(row.stored)
		asked += int(row.stored)
		block++
	}
	if to > from {
		m.file.handle.Prefetch(int64(from), int64(to-from))
	}
	s.ahead = block
	return nil
}
