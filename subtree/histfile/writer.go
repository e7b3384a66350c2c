package histfile

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// Splitter assigns the topics of a partition to stores. It must be a pure function, the same on
// every node.
type Splitter interface {
	// Stores returns the number of stores, at least 1.
	Stores() int
	// StoreOf returns the number of a topic's store, in [0, Stores()), for every topic of the
	// partition.
	StoreOf(topic string) int
}

// WriterOptions say how a file is written.
type WriterOptions struct {
	Format Format
	// WindowEnds are the last seqs of the windows of a generation, in order. Format2 needs them.
	WindowEnds []uint64
	// SpillBytes bounds the compressed blocks that wait in memory. 0 means 8 MiB. Each kind of rows
	// of the footer has the same bound, but at most 8 MiB.
	SpillBytes int
	// Copied is called with the stored bytes of blocks that were copied, from another file or
	// from the spill. Its error ends the writing. It may be nil.
	Copied func(bytes int) error
	// Uncached writes the file past the system's cache. See vfs.File.
	Uncached bool
}

// Writer writes one file under a temporary name: the final path with vfs.TempSuffix. For each
// partition, in order of the nodes, call BeginPartition, then Add for its records in seq order,
// then EndPartition. Call Finish at the end, or Abort at any time before. A Writer reuses its
// memory from partition to partition.
type Writer struct {
	fs     vfs.FS
	path   string // final
	out    output
	meta   Meta
	table  *topic.Table
	o      WriterOptions
	reader Reader // of the files that blocks are copied from

	footer footerHead
	// The encoded rows of the footer, for the partitions that have ended.
	partitionRows, sectionRows spill

	// The open partition.
	node   topic.ID
	split  Splitter // nil: one store
	stores []sectionWriter
	spill  spill
	codec  blockCodec

	topics []topicWriter
	// byTopic has the index in topics for each id. It is never cleared: an index counts only if the
	// entry there has that id.
	byTopic []uint32
	ids     []topic.ID // of topics, sorted for the directory
	entries []entry    // of the directory that Copy has read last
	scratch []byte
}

// Create begins a file. m must have kind, number and ranges.
func Create(fsys vfs.FS, path string, m Meta, t *topic.Table, o WriterOptions) (*Writer, error) {
	f, err := fsys.Create(path + vfs.TempSuffix)
	if err != nil {
		return nil, err
	}
	if o.Uncached {
		f.Uncached()
	}
	if o.Copied == nil {
		o.Copied = func(int) error { return nil }
	}
	spillBytes := cmp.Or(o.SpillBytes, defaultSpillBytes)
	newSpill := func(suffix string, limit int) spill {
		return spill{fs: fsys, path: path + suffix + vfs.TempSuffix, limit: limit}
	}
	w := &Writer{
		fs:            fsys,
		path:          path,
		out:           newOutput(f),
		meta:          m,
		table:         t,
		spill:         newSpill(".spill", spillBytes),
		partitionRows: newSpill(".partitions", min(spillBytes, defaultSpillBytes)),
		sectionRows:   newSpill(".sections", min(spillBytes, defaultSpillBytes)),
		byTopic:       make([]uint32, t.Nodes()),
		o:             o,
		reader:        Reader{Op: "rewrite", Cache: NewCache(0)},
		codec:         blockCodec{format: o.Format},
	}
	if err := w.out.write(encodeHeader(&m, o.Format)); err != nil {
		w.Abort()
		return nil, err
	}
	return w, nil
}

// Finish writes footer and tail and syncs the file, which keeps its temporary name. It returns the
// complete description. After an error the file is removed.
func (w *Writer) Finish(times Times) (Meta, error) {
	defer w.closeSpills()
	w.footer.times = times
	crc, err := w.writeEnd()
	if err != nil {
		w.Abort()
		return Meta{}, err
	}
	if err := w.out.f.Close(); err != nil {
		_ = w.fs.Remove(w.path + vfs.TempSuffix)
		return Meta{}, err
	}
	m := w.meta
	m.FirstTime, m.LastTime = times.first, times.last
	m.Bytes, m.MaxTopic = w.footer.bytes, w.footer.maxTopic
	m.Size, m.FooterCRC = int64(w.out.off), crc
	w.out.hash.Sum(m.SHA256[:0])
	return m, nil
}

// writeEnd writes footer and tail, syncs the file and returns the footer's checksum.
func (w *Writer) writeEnd() (crc uint32, err error) {
	t, err := w.writeFooter()
	if err != nil {
		return 0, err
	}
	if err := w.out.write(t.encode()); err != nil {
		return 0, err
	}
	if err := w.out.flush(); err != nil {
		return 0, err
	}
	return t.footerCRC, w.out.f.Sync()
}

// writeFooter writes the footer and returns the tail that names it.
func (w *Writer) writeFooter() (tail, error) {
	t := tail{offset: w.out.off}
	write := func(b []byte) error {
		t.size += uint64(len(b))
		t.footerCRC = crc32.Update(t.footerCRC, castagnoli, b)
		return w.out.write(b)
	}
	if err := write(w.footer.append(nil)); err != nil {
		return t, err
	}
	if err := w.partitionRows.copyTo(write); err != nil {
		return t, err
	}
	if err := w.sectionRows.copyTo(write); err != nil {
		return t, err
	}
	err := write(w.footer.times.appendSamples(nil))
	return t, err
}

// Abort closes and removes the file.
func (w *Writer) Abort() {
	w.closeSpills()
	_ = w.out.f.Close()
	_ = w.fs.Remove(w.path + vfs.TempSuffix)
}

func (w *Writer) closeSpills() {
	w.spill.reset()
	w.partitionRows.reset()
	w.sectionRows.reset()
}

// Partitions returns the number of partitions that were written.
func (w *Writer) Partitions() int { return int(w.footer.partitions) }

// BeginPartition begins the partition with a node. s splits it into stores; nil means one store.
func (w *Writer) BeginPartition(node topic.ID, s Splitter) error {
	n := 1
	if s != nil {
		n = s.Stores()
	}
	if n < 1 {
		return fmt.Errorf("the plan of partition %q has no stores", w.table.Name(node))
	}
	w.node, w.split = node, s
	w.stores = slices.Grow(w.stores[:0], n)[:n]
	for i := range w.stores {
		w.stores[i].reset()
	}
	w.topics = w.topics[:0]
	w.spill.reset()
	return nil
}

// oneStore reports whether the open partition has one store. Its blocks then need no spill.
func (w *Writer) oneStore() bool { return len(w.stores) == 1 }

// Add adds the partition's next record, with its padding.
func (w *Writer) Add(rec []byte) error {
	id, seq := topicOf(rec), seqOf(rec)
	t, err := w.topic(id)
	if err != nil {
		return err
	}
	s := &w.stores[t.store]
	if seq > s.windowEnd {
		if err := w.enterWindow(s, seq); err != nil {
			return err
		}
	}
	if !s.fits(len(rec)) {
		if err := w.endBlock(s); err != nil {
			return err
		}
	}
	t.addBlock(uint32(len(s.rows)))
	t.messages++
	t.bytes += uint64(len(rec))
	t.last = seq
	s.add(rec, seq)
	return nil
}

// enterWindow moves a store on to the later window that has a seq.
func (w *Writer) enterWindow(s *sectionWriter, seq uint64) error {
	aligned := w.o.Format == Format2 && s.windowBytes >= alignBytes
	s.windowEnd, s.windowBytes = w.windowEnd(seq), 0
	if aligned {
		return w.endBlock(s)
	}
	return nil
}

// windowEnd returns the last seq of the window that has a seq.
func (w *Writer) windowEnd(seq uint64) uint64 {
	if i, _ := slices.BinarySearch(w.o.WindowEnds, seq); i < len(w.o.WindowEnds) {
		return w.o.WindowEnds[i]
	}
	return w.meta.LastSeq
}

// endBlock writes or spills the open block of a store, if there is one.
func (w *Writer) endBlock(s *sectionWriter) error {
	if s.count == 0 {
		return nil
	}
	stored := s.endBlock(&w.codec)
	row := &s.rows[len(s.rows)-1]
	var err error
	if w.oneStore() {
		row.offset = w.out.off
		err = w.out.write(stored)
	} else {
		row.offset, err = w.spill.put(stored)
	}
	s.clearBlock()
	return err
}

// EndPartition writes what is left of the partition. A partition without records leaves no trace in
// the file.
func (w *Writer) EndPartition() error {
	if len(w.topics) == 0 {
		return nil
	}
	part := Partition{node: w.node, topics: uint32(len(w.topics))}
	sectionOf := make([]int, len(w.stores)) // index of each store's section
	for i := range w.stores {
		s := &w.stores[i]
		if s.messages == 0 {
			continue
		}
		if err := w.endBlock(s); err != nil {
			return err
		}
		if err := w.writeWaiting(s); err != nil {
			return err
		}
		sec := s.section(uint32(i))
		sectionOf[i] = len(part.sections)
		part.sections = append(part.sections, sec)
		w.footer.bytes += sec.bytes
	}
	if err := w.writeTables(&part); err != nil {
		return err
	}
	if err := w.writeDirectory(&part, sectionOf); err != nil {
		return err
	}
	return w.addRows(&part)
}

// addRows adds a partition and its sections to the footer.
func (w *Writer) addRows(part *Partition) error {
	w.footer.partitions++
	w.footer.sections += uint32(len(part.sections))
	w.scratch = part.append(w.scratch[:0])
	for i := range part.sections {
		w.scratch = part.sections[i].append(w.scratch)
	}
	if _, err := w.partitionRows.put(w.scratch[:partitionRowSize]); err != nil {
		return err
	}
	_, err := w.sectionRows.put(w.scratch[partitionRowSize:])
	return err
}

// writeWaiting writes the blocks of a section that wait in the spill or in other files.
func (w *Writer) writeWaiting(s *sectionWriter) error {
	if w.oneStore() {
		return nil
	}
	next := 0
	for _, c := range s.copies {
		if err := w.unspill(s.rows[next:c.from]); err != nil {
			return err
		}
		if err := w.copyBlocks(c.file, s.rows[c.from:c.to]); err != nil {
			return err
		}
		next = c.to
	}
	return w.unspill(s.rows[next:])
}

// unspill writes blocks of the spill and sets their new offsets.
func (w *Writer) unspill(rows []blockRow) error {
	for i := range rows {
		b, err := w.spill.get(rows[i].offset, rows[i].stored)
		if err != nil {
			return err
		}
		rows[i].offset = w.out.off
		if err := w.out.write(b); err != nil {
			return err
		}
		if err := w.o.Copied(len(b)); err != nil {
			return err
		}
	}
	return nil
}

func (w *Writer) writeTables(part *Partition) error {
	for i := range part.sections {
		sec := &part.sections[i]
		sec.table = w.out.off
		w.scratch = appendTable(w.scratch[:0], w.stores[sec.store].rows)
		if err := w.out.write(w.scratch); err != nil {
			return err
		}
	}
	return nil
}

func (w *Writer) writeDirectory(part *Partition, sectionOf []int) error {
	w.ids = w.ids[:0]
	for i := range w.topics {
		w.ids = append(w.ids, w.topics[i].topic)
	}
	slices.Sort(w.ids)
	part.directory = w.out.off
	var table []byte
	for rest := w.ids; len(rest) > 0; {
		page, row := w.appendPage(w.scratch[:0], rest, part, sectionOf)
		w.scratch = page
		row.offset = w.out.off
		rest = rest[row.entries:]
		if err := w.out.write(page); err != nil {
			return err
		}
		table = row.append(table)
		part.pages++
	}
	part.size = w.out.off - part.directory
	part.tableCRC = checksum(table)
	return w.out.write(table)
}
