package histfile

import "github.com/cantus-bus/cantus/internal/topic"

// The footer:
//
//	 0 u64 bytes         of all records with padding
//	 8 i64 first time    of the first message
//	16 i64 last time     of the last message
//	24 u32 max topic     highest topic number
//	28 u32 partitions    P
//	32 u32 sections      S, of all partitions
//	36 u32 samples       T
//	40 partition rows    P of 40 bytes, in order of their nodes
//	.. section rows      S of 64 bytes: those of the first partition, of the second, ...; within
//	                     a partition in order of their stores
//	.. time samples      T of {u64 seq, i64 time}: the messages whose seq is a multiple of
//	                     sampleEvery
//
// Partition row:
//
//	 0 u32 node          of the topic tree
//	 4 u32 sections      at least 1
//	 8 u64 directory     offset of its pages; the page table follows them
//	16 u64 size          of the pages together
//	24 u32 pages
//	28 u32 table crc     CRC-32C of the page table
//	32 u32 topics
//	36 u32 reserved      0
//
// Section row:
//
//	 0 u32 store         number in the plan; 0 without a plan
//	 4 u32 blocks
//	 8 u64 messages
//	16 u64 bytes         of records with padding
//	24 u64 first seq
//	32 u64 last seq
//	40 u64 offset        of its first block
//	48 u64 stored        size of its blocks together
//	56 u64 table         offset of its block table
const (
	footerHeadSize   = 40
	partitionRowSize = 40
	sectionRowSize   = 64
	sampleSize       = 16

	wrongFooterSum = "wrong checksum of the footer"
)

// footerHead is the part of the footer that does not grow with the partitions.
type footerHead struct {
	bytes                uint64
	maxTopic             topic.ID
	partitions, sections uint32 // numbers of rows
	times                Times
}

// Partition describes what a file holds of one partition.
type Partition struct {
	node      topic.ID
	sections  []section
	directory uint64
	size      uint64
	pages     uint32
	tableCRC  uint32
	topics    uint32
	maxTopic  topic.ID // of the file
}

// Node returns the partition's node in the topic tree.
func (p *Partition) Node() topic.ID { return p.node }

// unsplit reports whether all records are in the first store, as they are without a plan.
func (p *Partition) unsplit() bool { return len(p.sections) == 1 && p.sections[0].store == 0 }

// volume returns the number of the partition's records, and their size with padding.
func (p *Partition) volume() (messages, bytes uint64) {
	for i := range p.sections {
		messages, bytes = messages+p.sections[i].messages, bytes+p.sections[i].bytes
	}
	return messages, bytes
}

// section describes the records of one store of a partition.
type section struct {
	store, blocks   uint32
	messages, bytes uint64
	first, last     uint64 // seqs
	data, dataSize  uint64 // place of the blocks
	table           uint64 // offset of the block table
}

// append appends the fields that stand before the rows.
func (f *footerHead) append(b []byte) []byte {
	b = le.AppendUint64(b, f.bytes)
	b = le.AppendUint64(b, uint64(f.times.first))
	b = le.AppendUint64(b, uint64(f.times.last))
	b = le.AppendUint32(b, uint32(f.maxTopic))
	b = le.AppendUint32(b, f.partitions)
	b = le.AppendUint32(b, f.sections)
	return le.AppendUint32(b, uint32(len(f.times.samples)))
}

func (t *Times) appendSamples(b []byte) []byte {
	for _, s := range t.samples {
		b = le.AppendUint64(b, s.seq)
		b = le.AppendUint64(b, uint64(s.time))
	}
	return b
}

func (p *Partition) append(b []byte) []byte {
	b = le.AppendUint32(b, uint32(p.node))
	b = le.AppendUint32(b, uint32(len(p.sections)))
	b = le.AppendUint64(b, p.directory)
	b = le.AppendUint64(b, p.size)
	b = le.AppendUint32(b, p.pages)
	b = le.AppendUint32(b, p.tableCRC)
	b = le.AppendUint32(b, p.topics)
	return le.AppendUint32(b, 0)
}

func (s *section) append(b []byte) []byte {
	b = le.AppendUint32(b, s.store)
	b = le.AppendUint32(b, s.blocks)
	for _, v := range [...]uint64{
		s.messages, s.bytes, s.first, s.last, s.data, s.dataSize, s.table,
	} {
		b = le.AppendUint64(b, v)
	}
	return b
}

// decode checks and decodes the fields before the rows, in a footer of size bytes.
func (f *footerHead) decode(b []byte, size uint64) *fault {
	if len(b) < footerHeadSize {
		return &fault{0, "the footer is cut short"}
	}
	f.bytes, f.maxTopic = le.Uint64(b), topic.ID(le.Uint32(b[24:]))
	f.times.first, f.times.last = int64(le.Uint64(b[8:])), int64(le.Uint64(b[16:]))
	f.partitions, f.sections = le.Uint32(b[28:]), le.Uint32(b[32:])
	if f.sectionAt(f.sections)+uint64(le.Uint32(b[36:]))*sampleSize != size {
		return &fault{28, "the footer's counts do not fit its size"}
	}
	return nil
}

// partitionAt returns the offset of a partition row in the footer.
func partitionAt(row uint32) uint64 { return footerHeadSize + uint64(row)*partitionRowSize }

// sectionAt returns the offset of a section row in the footer.
func (f *footerHead) sectionAt(row uint32) uint64 {
	return partitionAt(f.partitions) + uint64(row)*sectionRowSize
}

func decodeSection(b []byte) section {
	return section{
		store:    le.Uint32(b),
		blocks:   le.Uint32(b[4:]),
		messages: le.Uint64(b[8:]),
		bytes:    le.Uint64(b[16:]),
		first:    le.Uint64(b[24:]),
		last:     le.Uint64(b[32:]),
		data:     le.Uint64(b[40:]),
		dataSize: le.Uint64(b[48:]),
		table:    le.Uint64(b[56:]),
	}
}

// inside reports whether [offset, offset+size) lies between the header and the footer.
func inside(offset, size, footerAt uint64) bool {
	return offset >= HeaderSize && offset <= footerAt && size <= footerAt-offset
}

// validate returns the rule that the section breaks, or an empty string.
func (s *section) validate(m *Meta, footerAt uint64) string {
	switch {
	case s.blocks == 0 || s.messages < uint64(s.blocks) || s.bytes < s.messages:
		return "a section's counts contradict each other"
	case s.first < m.FirstSeq || s.last > m.LastSeq || s.first > s.last ||
		s.messages > s.last-s.first+1:
		return "a section's seqs are not the file's"
	case !inside(s.data, s.dataSize, footerAt) || !inside(s.table, tableSize(s.blocks), footerAt):
		return "a section lies outside the file"
	}
	return ""
}

// decodePartition decodes a partition row. Its sections are the first ones of rest.
func decodePartition(b []byte, rest []section, maxTopic topic.ID) Partition {
	n := le.Uint32(b[4:])
	return Partition{
		node:      topic.ID(le.Uint32(b)),
		sections:  rest[:n:n],
		directory: le.Uint64(b[8:]),
		size:      le.Uint64(b[16:]),
		pages:     le.Uint32(b[24:]),
		tableCRC:  le.Uint32(b[28:]),
		topics:    le.Uint32(b[32:]),
		maxTopic:  maxTopic,
	}
}

// validate returns the rule that the partition breaks, or an empty string.
func (p *Partition) validate(footerAt uint64) string {
	switch {
	case p.node > p.maxTopic:
		return "a partition's node is beyond the file's highest topic"
	case !inside(p.directory, p.size, footerAt) ||
		!inside(p.directory+p.size, uint64(p.pages)*pageRowSize, footerAt):
		return "a directory lies outside the file"
	case p.pages == 0 || p.topics < p.pages:
		return "a directory's counts contradict each other"
	}
	for i := 1; i < len(p.sections); i++ {
		if p.sections[i].store <= p.sections[i-1].store {
			return "stores are not in order"
		}
	}
	return ""
}
