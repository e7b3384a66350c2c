package histfile

import (
	"encoding/binary"
	"sort"

	"github.com/cantus-bus/cantus/internal/topic"
)

// The directory of a partition lists its topics in order of their ids, and for each the blocks that
// hold it. A reader finds the blocks of one topic without looking at those of others. The directory
// is cut into pages of about directoryPage bytes:
//
//	pages          entries back to back
//	page table     a row per page
//
// Page row:
//
//	 0 u32 first topic
//	 4 u32 entries
//	 8 u64 offset
//	16 u32 size
//	20 u32 crc     CRC-32C of the page
//
// Entry, unsigned varints:
//
//	topic          id minus the id of the previous entry of the page; 0 for the first entry
//	section        index among the partition's sections
//	messages
//	bytes          of records with padding
//	last seq       minus the section's first seq
//	runs           how many
//	run...         {gap<<1 | more, [more: blocks - 2]}: a run of adjacent blocks that each hold
//	               the topic. gap is the number of blocks between the previous run, or the
//	               section's first block, and this run. Without more the run is one block.
const (
	directoryPage = 16 << 10
	pageRowSize   = 24
	// wholeDirectory is the largest directory that is read in one piece, in bytes.
	wholeDirectory = 64 << 10

	wrongPageSum      = "wrong checksum of a directory's page"
	wrongPageTableSum = "wrong checksum of a directory's page table"
)

type pageRow struct {
	first   topic.ID
	entries uint32
	offset  uint64
	size    uint32
	crc     uint32
}

func (r *pageRow) append(b []byte) []byte {
	b = le.AppendUint32(b, uint32(r.first))
	b = le.AppendUint32(b, r.entries)
	b = le.AppendUint64(b, r.offset)
	b = le.AppendUint32(b, r.size)
	return le.AppendUint32(b, r.crc)
}

// decodePageTable checks and decodes the page table of a partition.
func decodePageTable(b []byte, p *Partition) ([]pageRow, *fault) {
	if uint64(len(b)) != uint64(p.pages)*pageRowSize {
		return nil, &fault{0, "a directory's page table has a wrong size"}
	}
	if checksum(b) != p.tableCRC {
		return nil, &fault{0, wrongPageTableSum}
	}
	rows := make([]pageRow, p.pages)
	offset, topics := p.directory, uint64(0)
	for i := range rows {
		r := b[i*pageRowSize:]
		row := pageRow{
			first:   topic.ID(le.Uint32(r)),
			entries: le.Uint32(r[4:]),
			offset:  le.Uint64(r[8:]),
			size:    le.Uint32(r[16:]),
			crc:     le.Uint32(r[20:]),
		}
		at := int64(i * pageRowSize)
		switch {
		case row.offset != offset || uint64(row.size) > p.size-(offset-p.directory):
			return nil, &fault{at, "a directory's page is not where its table says"}
		case i > 0 && row.first <= rows[i-1].first, row.entries == 0:
			return nil, &fault{at, "a directory's pages are not in order"}
		}
		offset += uint64(row.size)
		topics += uint64(row.entries)
		rows[i] = row
	}
	if offset != p.directory+p.size || topics != uint64(p.topics) {
		return nil, &fault{0, "a directory's pages do not add up"}
	}
	return rows, nil
}

// pageOf returns the index of the page that holds a topic if any page does. It returns -1 if the
// topic is below the first page.
func pageOf(rows []pageRow, id topic.ID) int {
	return sort.Search(len(rows), func(i int) bool { return rows[i].first > id }) - 1
}

// entry is a topic of a directory.
type entry struct {
	topic           topic.ID
	section         int
	messages, bytes uint64
	last            uint64 // seq
	runs            []byte // encoded and validated, see eachRun
	runCount        int
}

// entries decodes and checks the entries of a page whose checksum is right.
//
// Invariant: rest begins with an entry or is empty.
type entries struct {
	part    *Partition
	rest    []byte
	topic   topic.ID // of the last entry returned
	started bool     // an entry was returned
	fault   *fault
	size    int // of the page
}

// next decodes the next entry into x. It returns false at the end and after a fault.
func (e *entries) next(x *entry) bool {
	if len(e.rest) == 0 || e.fault != nil {
		return false
	}
	at := int64(e.size - len(e.rest))
	delta, sec := e.varint(), e.varint()
	x.messages, x.bytes = e.varint(), e.varint()
	lastDelta, runs := e.varint(), e.varint()
	id := uint64(e.topic) + delta
	switch {
	case e.fault != nil:
	case e.started == (delta == 0) || id > uint64(e.part.maxTopic):
		e.fail(at, "a directory's topics are not in order")
	case sec >= uint64(len(e.part.sections)):
		e.fail(at, "a directory names a section that is not there")
	case x.messages == 0 || runs == 0 || runs > uint64(len(e.rest)):
		e.fail(at, "a directory's counts contradict each other")
	case lastDelta > e.part.sections[sec].last-e.part.sections[sec].first:
		e.fail(at, "a directory names a seq beyond its section")
	default:
		x.runCount = int(runs)
		x.runs = e.skipRuns(x.runCount, uint64(e.part.sections[sec].blocks))
	}
	if e.fault != nil {
		if e.fault.at < 0 {
			e.fault.at = at
		}
		return false
	}
	e.topic, e.started = topic.ID(id), true
	x.topic, x.section, x.last = e.topic, int(sec), e.part.sections[sec].first+lastDelta
	return true
}

// fail sets the fault. at is negative for the beginning of the entry.
func (e *entries) fail(at int64, rule string) { e.fault = &fault{at, rule} }

func (e *entries) varint() uint64 {
	if b := e.rest; len(b) > 1 && b[0] < 0x80 {
		e.rest = b[1:]
		return uint64(b[0])
	}
	v, n := binary.Uvarint(e.rest)
	if n <= 0 {
		if e.fault == nil {
			e.fail(-1, "a directory's entry is cut short")
		}
		return 0
	}
	e.rest = e.rest[n:]
	return v
}

// skipRuns checks that the next runs stay below the number of blocks and returns their bytes.
func (e *entries) skipRuns(count int, blocks uint64) []byte {
	start, next := e.rest, uint64(0)
	for range count {
		word := e.varint()
		length := uint64(1)
		if word&1 != 0 {
			length = e.varint() + 2
		}
		if e.fault != nil {
			return nil
		}
		if word>>1 >= blocks || length > blocks || next+word>>1+length > blocks {
			e.fail(-1, "a directory names a block that is not there")
			return nil
		}
		next += word>>1 + length
	}
	return start[:len(start)-len(e.rest)]
}

// eachRun calls fn with the first and the last block of each run.
func (x *entry) eachRun(fn func(first, last uint32)) {
	b, next := x.runs, uint32(0)
	for range x.runCount {
		word, n := binary.Uvarint(b)
		b = b[n:]
		length := uint32(1)
		if word&1 != 0 {
			more, n := binary.Uvarint(b)
			b = b[n:]
			length = uint32(more) + 2
		}
		first := next + uint32(word>>1)
		next = first + length
		fn(first, next-1)
	}
}
