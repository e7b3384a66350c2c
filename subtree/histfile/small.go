package histfile

// sourceBytes is about what a source with a few records takes.
const sourceBytes = 512

// smallSections are the sections that a merge reads without a source. If each topic is a partition,
// there may be millions, and their sources would hold the whole file. A small section has no state
// but its key in the queue, and is read again whenever its turn comes.
//
// Invariant: a section's records below its key were consumed or are not wanted.
type smallSections struct {
	list   []*section
	loaded *section // the one in raw; nil: none
	raw    []byte
	rest   []byte // the end of raw, with all wanted records from the key of loaded on
}

// add keeps a copy of a section. The list holds pointers, so that it is cheap to grow.
func (s *smallSections) add(sec section) { s.list = append(s.list, &sec) }

// isSmall reports whether one short read gets all of a section and its block table.
func (s *section) isSmall() bool {
	return s.blocks == 1 && max(s.bytes, s.dataSize) <= minShare && s.table == s.data+s.dataSize
}

// needsNoSource reports whether a section should be read as a small one. That may cost a read for
// each message. So a section with several messages gets a source until there are far more sources
// than the budget is meant for.
func (m *Merge) needsNoSource(s *section) bool {
	most := m.Budget / sourceBytes
	if s.messages > 2 {
		most *= 4
	}
	return len(m.sources) >= most && s.isSmall()
}

// beginSmall adds the small sections to the queue and prefetches them, near ones together.
func (m *Merge) beginSmall() {
	var from, to uint64
	for i, s := range m.small.list {
		m.queue.items = append(m.queue.items,
			queued{max(s.first, m.next), uint32(len(m.sources) + i)})
		if s.data < to || s.data > to+minShare {
			prefetchRange(m.file.handle, from, to)
			from = s.data
		}
		to = s.table + tableSize(1)
	}
	prefetchRange(m.file.handle, from, to)
}

// smallIsFirst reports whether the first item of the queue is a small section.
func (m *Merge) smallIsFirst() bool { return int(m.queue.items[0].src) >= len(m.sources) }

// smallHead returns the next records of the small section that is first in the queue. If its key
// was too low, it corrects the queue and returns none.
func (m *Merge) smallHead() ([]byte, error) {
	top, s := m.queue.items[0], &m.small
	if sec := s.list[int(top.src)-len(m.sources)]; sec != s.loaded {
		if err := m.loadSmall(sec); err != nil {
			return nil, err
		}
	}
	m.skipSmall(top.key)
	if len(s.rest) == 0 || seqOf(s.rest) != top.key {
		return nil, nil
	}
	if top.key <= m.consumed {
		return nil, m.outOfOrder(top.key)
	}
	return s.rest, nil
}

// skipSmall moves the loaded section, which is first in the queue, to its first wanted record
// from a seq on.
func (m *Merge) skipSmall(next uint64) {
	for s := &m.small; len(s.rest) > 0; s.rest = s.rest[sizeOf(s.rest):] {
		if seq := seqOf(s.rest); seq >= next && m.Seqs.Has(seq) {
			m.queue.replace(seq)
			return
		}
	}
	m.queue.pop()
}

// loadSmall reads, checks and decodes a small section.
func (m *Merge) loadSmall(sec *section) (err error) {
	f, s, buf := m.file, &m.small, getScratch()
	defer scratch.Put(buf)
	s.loaded = nil
	b := buf[:sec.dataSize+tableSize(1)]
	if err := f.read(m.Op, f.handle, b, int64(sec.data)); err != nil {
		return err
	}
	m.count(tableSize(1), 0)
	rows, wrong := decodeTablePage(b[sec.dataSize:], sec)
	if wrong != nil {
		return f.fault(m.Op, sec.table, wrong)
	}
	row := &rows[0]
	s.raw, err = m.decode(f, row, b[row.offset-sec.data:][:row.stored], s.raw, false)
	if err == nil {
		s.loaded, s.rest = sec, s.raw
	}
	return err
}
