package histfile

import "slices"

// copyBytes is how many stored bytes a Writer reads at a time when it copies blocks.
const copyBytes = 256 << 10

// Copy adds those sections of p, the open partition in file f, whose blocks it can take as they
// are. The bytes are the same as if their records were added. It returns the rest of p for
// Merge.AddPartition, and the caller must add these records next. f must hold whole windows and
// stay open until EndPartition, which may return a CorruptError of f.
func (w *Writer) Copy(f *File, p *Partition) (rest *Partition, err error) {
	if w.o.Format != Format2 || f.foot.format != Format2 || !w.oneStore() && p.unsplit() {
		return p, nil
	}
	rows, err := w.copyable(f, p)
	if err != nil || rows == nil {
		return p, err
	}
	for i := range w.entries {
		e := &w.entries[i]
		if t := &w.topics[w.byTopic[e.topic]]; rows[t.store] != nil {
			t.addEntry(e, uint32(len(w.stores[t.store].rows)))
		}
	}
	rest = &Partition{node: p.node}
	for _, sec := range p.sections {
		if int(sec.store) >= len(rows) || rows[sec.store] == nil {
			rest.sections = append(rest.sections, sec)
		} else if err := w.addBlocks(&w.stores[sec.store], f, rows[sec.store]); err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// copyable returns, by store, the block tables of the sections that can be copied: they begin and
// end where blocks of the store would, and hold all of its records in f and no others.
func (w *Writer) copyable(f *File, p *Partition) (rows [][]blockRow, err error) {
	for i := range p.sections {
		table, err := w.alignedBlocks(f, &p.sections[i])
		if err != nil {
			return nil, err
		}
		if table != nil {
			if rows == nil {
				rows = make([][]blockRow, len(w.stores))
			}
			rows[p.sections[i].store] = table
		}
	}
	if rows == nil {
		return nil, nil
	}
	return rows, w.dropChanged(f, p, rows)
}

// dropChanged removes the stores from rows that gain or lose a topic of p. It reads the directory
// into entries, and adds its topics to the Writer.
func (w *Writer) dropChanged(f *File, p *Partition, rows [][]blockRow) error {
	w.entries = w.entries[:0]
	err := w.reader.eachEntry(f, p, func(e entry) { w.entries = append(w.entries, e) })
	if err != nil {
		return err
	}
	for i := range w.entries {
		t, err := w.topic(w.entries[i].topic)
		if err != nil {
			return err
		}
		if was := p.sections[w.entries[i].section].store; was != t.store {
			rows[t.store] = nil
			if int(was) < len(rows) {
				rows[was] = nil
			}
		}
	}
	return nil
}

// alignedBlocks returns the block table of a section if the store with its number has no open
// block, and would certainly have none after the section. Otherwise it returns nil.
func (w *Writer) alignedBlocks(f *File, sec *section) (rows []blockRow, err error) {
	if int(sec.store) >= len(w.stores) || sec.bytes < alignBytes {
		return nil, nil
	}
	s := &w.stores[sec.store]
	if err := w.enterWindow(s, f.Meta.FirstSeq); err != nil || s.count > 0 {
		return nil, err
	}
	prefetchRange(f.handle, sec.table, sec.table+tableSize(sec.blocks))
	for page := range tablePages(sec.blocks) {
		more, err := w.reader.readTablePage(f, sec, page)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	last, bytes := w.windowEnd(sec.last), uint32(0)
	for i := len(rows) - 1; i >= 0 && w.windowEnd(rows[i].first) == last; i-- {
		if bytes += rows[i].raw; bytes >= alignBytes {
			return rows, nil
		}
	}
	return nil, nil
}

// addBlocks adds blocks of f to a store. If they have to wait for their turn, they wait in f.
func (w *Writer) addBlocks(s *sectionWriter, f *File, rows []blockRow) error {
	first := len(s.rows)
	s.rows = append(s.rows, rows...)
	for i := range rows {
		s.messages += uint64(rows[i].count)
		s.bytes += uint64(rows[i].raw)
	}
	if w.oneStore() {
		return w.copyBlocks(f, s.rows[first:])
	}
	s.copies = append(s.copies, blockRange{f, first, len(s.rows)})
	return nil
}

// copyBlocks checks adjacent blocks of f, writes them, and sets their new offsets.
func (w *Writer) copyBlocks(f *File, rows []blockRow) error {
	last := rows[len(rows)-1]
	for ahead := rows[0].offset; len(rows) > 0; {
		n, size := 0, 0
		for ; n < len(rows) && size < copyBytes; n++ {
			size += int(rows[n].stored)
		}
		to := min(rows[0].offset+maxAhead, last.offset+uint64(last.stored))
		prefetchRange(f.handle, ahead, to)
		w.scratch = slices.Grow(w.scratch[:0], size)[:size]
		if err := w.copyThrough(w.scratch, f, rows[:n]); err != nil {
			return err
		}
		ahead, rows = to, rows[n:]
	}
	return nil
}

// copyThrough is copyBlocks for blocks that have the size of buf together.
func (w *Writer) copyThrough(buf []byte, f *File, rows []blockRow) error {
	if err := f.read(w.reader.Op, f.handle, buf, int64(rows[0].offset)); err != nil {
		return err
	}
	at := uint64(0)
	for i := range rows {
		row := &rows[i]
		if checksum(buf[at:][:row.stored]) != row.crc {
			return f.corrupt(w.reader.Op, int64(row.offset), wrongBlockSum, nil)
		}
		row.offset = w.out.off + at
		at += uint64(row.stored)
	}
	if err := w.out.write(buf); err != nil {
		return err
	}
	return w.o.Copied(len(buf))
}
