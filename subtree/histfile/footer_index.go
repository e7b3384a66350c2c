package histfile

import (
	"hash/crc32"
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

const (
	// footerPageRows is the number of partitions whose rows are read together.
	footerPageRows = 64
	// heldPages is the number of footer pages that stay decoded while a file is open.
	heldPages = 32
	// decodedRowBytes is the size of a Partition, and of a section.
	decodedRowBytes = 64
)

// footer is what an open file keeps of its footer. A file may have millions of partitions, so this
// is an index of pages, which are read when they are needed. It does not change after Open.
type footer struct {
	footerHead
	format Format       // from the header
	offset uint64       // in the file
	pages  []footerPage // in order of their nodes
}

// footerPage describes the rows of some adjacent partitions, and those of their sections. Pages are
// not part of the format. Their checksums are computed while that of the whole footer is checked.
type footerPage struct {
	node                 topic.ID // of the first partition
	partitions, sections rowRange
	first, last          uint64      // the seqs of all sections lie within these
	held                 []Partition // nil from page heldPages on
}

// rowRange is the rows from one index up to another, which is excluded, and their CRC-32C.
type rowRange struct{ from, to, crc uint32 }

// footerReader reads the footer of a file. It reuses its memory.
type footerReader struct {
	*footer
	f      *File
	op     string
	handle vfs.File
	meta   *Meta  // has the file's ranges
	sum    uint32 // CRC-32C of what next has returned

	buf   []byte
	parts []Partition // of the page that was decoded last
	secs  []section   // the sections of parts are slices of it
}

// indexFooter reads and checks the footer that t names. m has the file's ranges.
func (f *File) indexFooter(op string, h vfs.File, t tail, m *Meta) (*footer, error) {
	prefetchRange(h, t.offset, t.offset+t.size)
	x := footerReader{footer: &footer{offset: t.offset}, f: f, op: op, handle: h, meta: m}
	b, err := x.next(0, min(t.size, footerHeadSize))
	if err != nil {
		return nil, err
	}
	if wrong := x.decode(b, t.size); wrong != nil {
		return nil, f.fault(op, t.offset, wrong)
	}
	if err := x.indexPartitions(); err != nil {
		return nil, err
	}
	if err := x.indexSections(); err != nil {
		return nil, err
	}
	samplesAt := x.sectionAt(x.sections)
	if b, err = x.next(samplesAt, t.size); err != nil {
		return nil, err
	}
	if x.sum != t.footerCRC {
		return nil, x.corrupt(0, wrongFooterSum)
	}
	if wrong := x.times.decodeSamples(b, m); wrong != nil {
		return nil, f.fault(op, t.offset+samplesAt, wrong)
	}
	return x.footer, nil
}

// read returns the bytes between two offsets of the footer. They are valid until the next read.
func (x *footerReader) read(from, to uint64) ([]byte, error) {
	x.buf = slices.Grow(x.buf[:0], int(to-from))[:to-from]
	return x.buf, x.f.read(x.op, x.handle, x.buf, int64(x.offset+from))
}

// next is read for the one pass from the footer's beginning to its end.
func (x *footerReader) next(from, to uint64) ([]byte, error) {
	b, err := x.read(from, to)
	x.sum = crc32.Update(x.sum, castagnoli, b)
	return b, err
}

// reread is read for bytes whose checksum is known.
func (x *footerReader) reread(from, to uint64, crc uint32) ([]byte, error) {
	b, err := x.read(from, to)
	if err == nil && checksum(b) != crc {
		return nil, x.corrupt(from, wrongFooterSum)
	}
	return b, err
}

func (x *footerReader) corrupt(at uint64, rule string) error {
	return x.f.corrupt(x.op, int64(x.offset+at), rule, nil)
}

// indexPartitions cuts the partition rows into pages, and checks their order and their counts.
func (x *footerReader) indexPartitions() error {
	x.pages = make([]footerPage, 0, x.partitions/footerPageRows+1)
	var row, sections, before uint32
	for row < x.partitions {
		to := row + min(footerPageRows, x.partitions-row)
		b, err := x.next(partitionAt(row), partitionAt(to))
		if err != nil {
			return err
		}
		p := footerPage{node: topic.ID(le.Uint32(b)), partitions: rowRange{row, to, checksum(b)}}
		p.sections.from = sections
		for ; row < to; row, b = row+1, b[partitionRowSize:] {
			node, n := le.Uint32(b), le.Uint32(b[4:])
			if n == 0 || n > x.sections-sections {
				return x.corrupt(partitionAt(row), "a partition's count of sections is wrong")
			}
			if row > 0 && node <= before {
				return x.corrupt(partitionAt(row), "partitions are not in order")
			}
			before, sections = node, sections+n
		}
		p.sections.to = sections
		x.pages = append(x.pages, p)
	}
	if sections != x.sections {
		return x.corrupt(footerHeadSize, "sections without a partition")
	}
	return nil
}

// indexSections completes the pages, and checks all rows.
func (x *footerReader) indexSections() error {
	var messages, bytes uint64
	for i := range x.pages {
		p := &x.pages[i]
		b, err := x.next(x.sectionAt(p.sections.from), x.sectionAt(p.sections.to))
		if err != nil {
			return err
		}
		p.sections.crc, p.first = checksum(b), end
		if err := x.decodePage(p, b); err != nil {
			return err
		}
		for j := range x.secs {
			s := &x.secs[j]
			p.first, p.last = min(p.first, s.first), max(p.last, s.last)
			messages, bytes = messages+s.messages, bytes+s.bytes
		}
		if i < heldPages {
			p.held, x.parts, x.secs = x.parts, nil, nil
		}
	}
	if messages != x.meta.Messages() || bytes != x.bytes {
		return x.corrupt(0, "the sections do not add up to the file's messages and bytes")
	}
	return nil
}

// decodePage checks a page and decodes it into parts and secs. b holds its section rows.
func (x *footerReader) decodePage(p *footerPage, b []byte) error {
	x.secs = slices.Grow(x.secs[:0], len(b)/sectionRowSize)
	for row := p.sections.from; len(b) > 0; row, b = row+1, b[sectionRowSize:] {
		s := decodeSection(b)
		if rule := s.validate(x.meta, x.offset); rule != "" {
			return x.corrupt(x.sectionAt(row), rule)
		}
		x.secs = append(x.secs, s)
	}
	rows, rest := p.partitions, x.secs
	b, err := x.reread(partitionAt(rows.from), partitionAt(rows.to), rows.crc)
	if err != nil {
		return err
	}
	x.parts = slices.Grow(x.parts[:0], len(b)/partitionRowSize)
	for row := rows.from; len(b) > 0; row, b = row+1, b[partitionRowSize:] {
		part := decodePartition(b, rest, x.maxTopic)
		if rule := part.validate(x.offset); rule != "" {
			return x.corrupt(partitionAt(row), rule)
		}
		x.parts, rest = append(x.parts, part), rest[len(part.sections):]
	}
	return nil
}

// readFooterPage returns the partitions of a page. It may return none if they have no seq from
// first to last. It does not use the cache.
func (r *Reader) readFooterPage(f *File, p *footerPage, first, last uint64) ([]Partition, error) {
	if p.held != nil {
		return p.held, nil
	}
	buf := getScratch()
	defer scratch.Put(buf)
	x := footerReader{footer: f.foot, f: f, op: r.Op, handle: f.handle, meta: &f.Meta, buf: buf[:]}
	b, err := x.reread(x.sectionAt(p.sections.from), x.sectionAt(p.sections.to), p.sections.crc)
	if err != nil {
		return nil, err
	}
	r.count(uint64(len(b)), 0)
	if !anySectionSpans(b, first, last) {
		return nil, nil
	}
	if err := x.decodePage(p, b); err != nil {
		return nil, err
	}
	r.count(uint64(len(x.parts)*partitionRowSize), 0)
	return x.parts, nil
}

// anySectionSpans reports whether one of some section rows may have a seq from first to last.
func anySectionSpans(rows []byte, first, last uint64) bool {
	for ; len(rows) > 0; rows = rows[sectionRowSize:] {
		if s := decodeSection(rows); max(s.first, first) <= min(s.last, last) {
			return true
		}
	}
	return false
}

// footerPage is readFooterPage with the cache.
func (r *Reader) footerPage(f *File, p *footerPage) ([]Partition, error) {
	if p.held != nil {
		return p.held, nil
	}
	at := f.foot.offset + partitionAt(p.partitions.from)
	if x, ok := r.Cache.get(f, at); ok {
		return x.([]Partition), nil
	}
	parts, err := r.readFooterPage(f, p, 0, end)
	if err == nil {
		r.Cache.put(f, at, parts, (len(parts)+int(p.sections.to-p.sections.from))*decodedRowBytes)
	}
	return parts, err
}

// Partition returns the partition with a node, or nil if the file has no messages of it.
func (r *Reader) Partition(f *File, node topic.ID) (*Partition, error) {
	pages := f.foot.pages
	i := sort.Search(len(pages), func(i int) bool { return pages[i].node > node })
	if i == 0 || node > f.foot.maxTopic {
		return nil, nil
	}
	parts, err := r.footerPage(f, &pages[i-1])
	i = sort.Search(len(parts), func(i int) bool { return parts[i].node >= node })
	if i == len(parts) || parts[i].node != node {
		return nil, err
	}
	return &parts[i], nil
}

// EachPartition calls fn with the partitions of a file in order of their nodes, until fn returns an
// error. It may leave out those that have no seq from first to last.
func (r *Reader) EachPartition(f *File, first, last uint64, fn func(*Partition) error) error {
	for i := range f.foot.pages {
		p := &f.foot.pages[i]
		if p.last < first || p.first > last {
			continue
		}
		parts, err := r.readFooterPage(f, p, first, last)
		for j := 0; err == nil && j < len(parts); j++ {
			err = fn(&parts[j])
		}
		if err != nil {
			return err
		}
	}
	return nil
}
