package histfile

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// maxReusedTopics is the size up to which a Writer reuses its map of topics. Clearing a map takes
// as long as its largest size did, for each of the small partitions that may follow.
const maxReusedTopics = 256

// Splitter assigns the topics of a partition to stores. It must be a pure function, the same on
// every node.
type Splitter interface {
	// Stores returns the number of stores, at least 1.
	Stores() int
	// StoreOf returns the number of a topic's store, in [0, Stores()), for every topic of the
	// partition.
	StoreOf(topic string) int
}

// Writer writes one file under a temporary name: the final path with vfs.TempSuffix. For each
// partition, in order of the nodes, call BeginPartition, then Add for its records in seq order,
// then EndPartition. Call Finish at the end, or Abort at any time before. A Writer reuses its
// memory from partition to partition.
type Writer struct {
	fs    vfs.FS
	path  string // final
	out   output
	meta  Meta
	table *topic.Table

	footer footerHead
	// The encoded rows of the footer, for the partitions that have ended.
	partitionRows, sectionRows spill

	// The open partition.
	node   topic.ID
	split  Splitter // nil: one store
	stores []sectionWriter
	spill  spill
	codec  blockCodec

	topics  []topicWriter
	byTopic map[topic.ID]int32 // index in topics
	recent  int32              // index of the topic of the last record; -1: none
	scratch []byte
}

// Create begins a file. m must have kind, number and ranges. spillBytes bounds the compressed
// blocks that wait in memory, and each kind of rows of the footer; 0 means 8 MiB.
func Create(fsys vfs.FS, path string, m Meta, t *topic.Table, spillBytes int) (*Writer, error) {
	f, err := fsys.Create(path + vfs.TempSuffix)
	if err != nil {
		return nil, err
	}
	if spillBytes == 0 {
		spillBytes = defaultSpillBytes
	}
	newSpill := func(suffix string) spill {
		return spill{fs: fsys, path: path + suffix + vfs.TempSuffix, limit: spillBytes}
	}
	w := &Writer{
		fs:            fsys,
		path:          path,
		out:           newOutput(f),
		meta:          m,
		table:         t,
		spill:         newSpill(".spill"),
		partitionRows: newSpill(".partitions"),
		sectionRows:   newSpill(".sections"),
		byTopic:       make(map[topic.ID]int32),
	}
	if err := w.out.write(encodeHeader(&m)); err != nil {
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
	w.spill.close()
	w.partitionRows.close()
	w.sectionRows.close()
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
	w.node, w.split, w.recent = node, s, -1
	w.stores = slices.Grow(w.stores[:0], n)[:n]
	for i := range w.stores {
		w.stores[i].reset()
	}
	if len(w.byTopic) > maxReusedTopics {
		w.byTopic = make(map[topic.ID]int32)
	}
	clear(w.byTopic)
	w.topics = w.topics[:0]
	w.spill.reset()
	return nil
}

// Add adds the partition's next record, with its padding.
func (w *Writer) Add(rec []byte) error {
	id, seq := topicOf(rec), seqOf(rec)
	t, err := w.topic(id)
	if err != nil {
		return err
	}
	s := &w.stores[t.store]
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

// topic returns the directory entry of a topic. When it sees a topic for the first time, it creates
// the entry and assigns the topic to a store.
func (w *Writer) topic(id topic.ID) (*topicWriter, error) {
	if w.recent >= 0 && w.topics[w.recent].topic == id {
		return &w.topics[w.recent], nil
	}
	i, ok := w.byTopic[id]
	if !ok {
		store := 0
		if w.split != nil {
			store = w.split.StoreOf(w.table.Name(id))
		}
		if store < 0 || store >= len(w.stores) {
			return nil, fmt.Errorf("the plan of partition %q puts topic %q into store %d of %d",
				w.table.Name(w.node), w.table.Name(id), store, len(w.stores))
		}
		i = int32(len(w.topics))
		w.byTopic[id] = i
		w.topics = append(w.topics, topicWriter{topic: id, store: uint32(store)})
		w.footer.maxTopic = max(w.footer.maxTopic, id)
	}
	w.recent = i
	return &w.topics[i], nil
}

// endBlock writes the open block of a store, or spills it if the partition has several stores.
func (w *Writer) endBlock(s *sectionWriter) error {
	stored := s.endBlock(&w.codec)
	row := &s.rows[len(s.rows)-1]
	var err error
	if len(w.stores) == 1 {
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
		sec := s.section(uint32(i))
		if err := w.unspill(s, &sec); err != nil {
			return err
		}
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

// unspill writes the blocks of a section to the file, if they are not there already, and sets the
// section's place.
func (w *Writer) unspill(s *sectionWriter, sec *section) error {
	for i := range s.rows {
		row := &s.rows[i]
		if len(w.stores) > 1 {
			b, err := w.spill.get(row.offset, row.stored)
			if err != nil {
				return err
			}
			row.offset = w.out.off
			if err := w.out.write(b); err != nil {
				return err
			}
		}
		sec.dataSize += uint64(row.stored)
	}
	sec.data = s.rows[0].offset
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
	slices.SortFunc(w.topics, func(a, b topicWriter) int { return cmp.Compare(a.topic, b.topic) })
	part.directory = w.out.off
	var table []byte
	for rest := w.topics; len(rest) > 0; {
		page, row := appendPage(w.scratch[:0], rest, part, sectionOf)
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
