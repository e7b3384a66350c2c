package histfile

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Totals add up what many readers have read.
type Totals struct {
	Stored  atomic.Uint64 // bytes read from files
	Decoded atomic.Uint64 // bytes of records decompressed from them
}

// Reader reads parts of files. It belongs to one goroutine. Files that are given to its methods
// must be open and stay open during the call.
type Reader struct {
	Op     string // for CorruptError.Op
	Cache  *Cache
	Totals *Totals // nil: this reader does not count there
	Bytes  uint64  // read from files, not from the cache, plus decompressed from blocks
}

// scratch holds buffers for one block. They are borrowed for one call, so a reader that reads
// little allocates none.
var scratch = sync.Pool{New: func() any { return new([blockBytes]byte) }}

func getScratch() *[blockBytes]byte { return scratch.Get().(*[blockBytes]byte) }

// count adds bytes that were read and bytes that were decoded to the counters.
func (r *Reader) count(stored, decoded uint64) {
	r.Bytes += stored + decoded
	if r.Totals != nil {
		r.Totals.Stored.Add(stored)
		r.Totals.Decoded.Add(decoded)
	}
}

// bytes reads into newly allocated memory.
func (r *Reader) bytes(f *File, at uint64, size int) ([]byte, error) {
	b := make([]byte, size)
	if err := f.read(r.Op, f.handle, b, int64(at)); err != nil {
		return nil, err
	}
	r.count(uint64(size), 0)
	return b, nil
}

// row returns a row of a section's block table.
func (r *Reader) row(f *File, sec *section, block uint32) (*blockRow, error) {
	rows, err := r.tablePage(f, sec, block/tablePage)
	if err != nil {
		return nil, err
	}
	return &rows[block%tablePage], nil
}

// tablePage returns a page of a section's block table.
func (r *Reader) tablePage(f *File, sec *section, page uint32) ([]blockRow, error) {
	at, size := sec.tablePageAt(page)
	if x, ok := r.Cache.get(f, at); ok {
		return x.([]blockRow), nil
	}
	rows, err := r.readTablePage(f, sec, page)
	if err != nil {
		return nil, err
	}
	r.Cache.put(f, at, rows, size)
	return rows, nil
}

// readTablePage is tablePage without the cache.
func (r *Reader) readTablePage(f *File, sec *section, page uint32) ([]blockRow, error) {
	at, size := sec.tablePageAt(page)
	b, err := r.bytes(f, at, size)
	if err != nil {
		return nil, err
	}
	rows, wrong := decodeTablePage(b, sec)
	if wrong != nil {
		return nil, f.fault(r.Op, at, wrong)
	}
	return rows, nil
}

// seek returns the first block of a section that ends at seq or later. If there is none it returns
// the number of blocks.
func (r *Reader) seek(f *File, sec *section, seq uint64) (uint32, error) {
	// Invariant: blocks below low end before seq, blocks from high on do not.
	low, high := uint32(0), sec.blocks
	for low < high {
		middle := low + (high-low)/2
		row, err := r.row(f, sec, middle)
		if err != nil {
			return 0, err
		}
		if row.last < seq {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, nil
}

// block reads a block, decodes it into raw, which grows if necessary, and returns it. It checks the
// records unless they were checked before: then the checksum is enough.
func (r *Reader) block(f *File, row *blockRow, raw []byte, checked bool) ([]byte, error) {
	buf := getScratch()
	defer scratch.Put(buf)
	stored := slices.Grow(buf[:0], int(row.stored))[:row.stored]
	if err := f.read(r.Op, f.handle, stored, int64(row.offset)); err != nil {
		return raw, err
	}
	return r.decode(f, row, stored, raw, checked)
}

// decode is block for stored bytes that were read already.
func (r *Reader) decode(f *File, row *blockRow, stored, raw []byte, checked bool) ([]byte, error) {
	if cap(raw) < int(row.raw) {
		raw = make([]byte, row.raw)
	}
	raw = raw[:row.raw]
	r.count(uint64(row.stored), uint64(row.raw))
	wrong := decodeBlock(raw, stored, row)
	if wrong == nil && !checked {
		wrong = checkRecords(raw, row, f.foot.maxTopic)
	}
	if wrong != nil {
		return raw[:0], f.fault(r.Op, row.offset, wrong)
	}
	return raw, nil
}

// directory is the part of a partition's directory that is in memory: the page table, and all pages
// if the directory is small.
type directory struct {
	rows  []pageRow
	pages []*indexedPage // nil: pages are read one by one
}

func (r *Reader) directory(f *File, p *Partition) (*directory, error) {
	if x, ok := r.Cache.get(f, p.directory); ok {
		return x.(*directory), nil
	}
	tableAt, tableSize := p.directory+p.size, int(p.pages)*pageRowSize
	at, size := tableAt, tableSize
	if p.size <= wholeDirectory {
		at, size = p.directory, size+int(p.size)
	}
	b, err := r.bytes(f, at, size)
	if err != nil {
		return nil, err
	}
	rows, wrong := decodePageTable(b[tableAt-at:], p)
	if wrong != nil {
		return nil, f.fault(r.Op, tableAt, wrong)
	}
	d := &directory{rows: rows}
	for i := 0; p.size <= wholeDirectory && i < len(rows); i++ {
		row := &rows[i]
		page, wrong := indexPage(b[row.offset-at:][:row.size], row)
		if wrong != nil {
			return nil, f.fault(r.Op, row.offset, wrong)
		}
		d.pages, size = append(d.pages, page), size+page.indexBytes()
	}
	r.Cache.put(f, p.directory, d, size)
	return d, nil
}

// page returns page i of a directory.
func (r *Reader) page(f *File, p *Partition, d *directory, i int) (*indexedPage, error) {
	row := &d.rows[i]
	if d.pages != nil {
		return d.pages[i], nil
	}
	// The cache key is the offset of the page's table row, because the offset of the first page is
	// the key of the directory itself.
	key := p.directory + p.size + uint64(i)*pageRowSize
	if x, ok := r.Cache.get(f, key); ok {
		return x.(*indexedPage), nil
	}
	b, err := r.bytes(f, row.offset, int(row.size))
	if err != nil {
		return nil, err
	}
	page, wrong := indexPage(b, row)
	if wrong != nil {
		return nil, f.fault(r.Op, row.offset, wrong)
	}
	r.Cache.put(f, key, page, len(b)+page.indexBytes())
	return page, nil
}

// EachTopic calls fn with what a partition holds of each of its topics, in order of their ids.
// bytes counts records with padding.
func (r *Reader) EachTopic(f *File, p *Partition,
	fn func(id topic.ID, messages, bytes uint64)) error {
	return r.eachEntry(f, p, func(e entry) { fn(e.topic, e.messages, e.bytes) })
}

// eachEntry calls fn with the directory's entries in order of their topics.
func (r *Reader) eachEntry(f *File, p *Partition, fn func(entry)) error {
	d, err := r.directory(f, p)
	if err != nil {
		return err
	}
	for i := range d.rows {
		page, err := r.page(f, p, d, i)
		if err != nil {
			return err
		}
		if wrong := page.each(p, fn); wrong != nil {
			return f.fault(r.Op, d.rows[i].offset, wrong)
		}
	}
	return nil
}

// eachEntryOf calls fn with the entries of some topics. ids must ascend. Topics that the partition
// does not hold are skipped.
func (r *Reader) eachEntryOf(f *File, p *Partition, ids []topic.ID, fn func(entry)) error {
	d, err := r.directory(f, p)
	if err != nil {
		return err
	}
	for len(ids) > 0 {
		i := pageOf(d.rows, ids[0])
		if i < 0 {
			ids = ids[1:]
			continue
		}
		n := 1 // ids that page i can hold
		for n < len(ids) && (i+1 == len(d.rows) || ids[n] < d.rows[i+1].first) {
			n++
		}
		page, err := r.page(f, p, d, i)
		if err != nil {
			return err
		}
		if wrong := page.eachOf(p, ids[:n], fn); wrong != nil {
			return f.fault(r.Op, d.rows[i].offset, wrong)
		}
		ids = ids[n:]
	}
	return nil
}
