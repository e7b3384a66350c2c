package histfile

import (
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Merge reads records of one file in seq order. Its sources are sections, which it decodes block by
// block. To use it, add partitions or topics of a file, call Begin, and then Head and Consume in
// turn until Head returns no records. Reset prepares it for other partitions or another file. The
// file must be open during each call. It may be closed and opened again in between.
//
// Invariant: held is the sum of the capacities of the sources' buffers. Apart from one large
// record, each is at most share.
type Merge struct {
	Reader
	Budget int  // decoded bytes to hold at most; see minShare
	Brief  bool // few records will be read: no blocks are prefetched
	// Topics must have all topics that were added. Only these are shown to the matcher.
	Topics Sieve
	// Seqs must have all seqs that were added by AddRefs. Other records may be left out.
	Seqs Sieve

	file     *File          // nil: Begin was not called
	matcher  *topic.Matcher // nil: every topic is wanted
	next     uint64         // records below this seq are not wanted
	consumed uint64         // seq of the last record consumed
	sources  []source
	small    smallSections
	queue    queue // of the sources, by the next record that is not in the calendar
	calendar calendar
	held     int
	share    int
	spare    [][]byte // free buffers of blockBytes
}

// Begin prepares to read a file, whose partitions or topics were added, from seq next on. matcher
// must accept the records of partitions that were added whole; it may be nil if no topics were
// added.
func (m *Merge) Begin(f *File, matcher *topic.Matcher, next uint64) {
	m.file, m.matcher, m.next, m.consumed = f, matcher, next, 0
	m.queue.items = slices.Grow(m.queue.items[:0], len(m.sources)+len(m.small.list))
	m.share = m.fairShare()
	for i := range m.sources {
		s := &m.sources[i].sec
		m.queue.items = append(m.queue.items, queued{max(s.first, next), uint32(i)})
	}
	m.beginSmall()
	m.queue.init()
	m.calendar.begin(len(m.small.list) == 0 && m.interleaved())
	m.prefetchFirst()
}

// SetMatcher replaces the matcher by one with the same filters. A matcher belongs to one goroutine,
// so this is necessary when another goroutine takes over the merge.
func (m *Merge) SetMatcher(matcher *topic.Matcher) { m.matcher = matcher }

// File returns the file that the merge reads, or nil before Begin and after Reset.
func (m *Merge) File() *File { return m.file }

// MemoryBytes returns about how much memory the merge holds.
func (m *Merge) MemoryBytes() int {
	return m.held + len(m.spare)*blockBytes + len(m.sources)*sourceBytes +
		len(m.small.list)*(8+decodedRowBytes) + cap(m.queue.items)*16 + len(m.Seqs)*8
}

// fairShare returns how much each source may hold so that all of them stay within the budget. Small
// sections need less than their share and leave the rest to others.
func (m *Merge) fairShare() int {
	n := len(m.sources)
	if n*blockBytes <= m.Budget {
		return blockBytes
	}
	sizes := make([]int, n)
	for i := range m.sources {
		sizes[i] = int(min(m.sources[i].sec.bytes, blockBytes))
	}
	slices.Sort(sizes)
	left := m.Budget
	for i, size := range sizes {
		if share := left / (n - i); size > share {
			return max(minShare, share)
		}
		left -= size
	}
	return blockBytes
}

// Reset removes all sources and gives up their buffers, apart from a few spare ones.
func (m *Merge) Reset() {
	for i := range m.sources {
		m.freeBuffer(&m.sources[i])
	}
	m.calendar.begin(false)
	clear(m.sources)
	m.sources = m.sources[:0]
	m.queue.items = m.queue.items[:0]
	m.small = smallSections{raw: m.small.raw}
	m.file = nil
}

// Head returns the next records, all of one section, and a bound: the caller may consume those with
// seqs up to the bound, at least the first, before it calls Head again. Seqs ascend, also from call
// to call. Head returns no records at the end. The records are valid until the next call of Head or
// Reset.
func (m *Merge) Head() (records []byte, bound uint64, err error) {
	for {
		key, slot := m.key(), m.calendar.lowest()
		if slot < key {
			if slot <= m.consumed {
				return nil, 0, m.outOfOrder(slot)
			}
			return m.slotted(slot), slot, nil
		}
		if key == end {
			return nil, 0, nil
		}
		if m.smallIsFirst() {
			if records, err = m.smallHead(); err != nil || len(records) > 0 {
				return records, m.queue.second(), err
			}
			continue
		}
		s := &m.sources[m.queue.items[0].src]
		switch {
		case s.pos == len(s.buf):
			// The source's records in the calendar are below its key: they were consumed.
			if err := m.load(s); err != nil {
				return nil, 0, err
			}
		case m.calendar.slots == nil || cap(s.buf) > blockBytes:
			records = s.buf[s.pos:]
			if seq := seqOf(records); seq <= m.consumed {
				return nil, 0, m.outOfOrder(seq)
			}
			// The next record of any other source has at least the second key. So this source's
			// records up to that key come first. One may be equal to the key: seqs are unique.
			return records, min(m.queue.second(), slot), nil
		default:
			if err := m.enterRecords(s); err != nil {
				return nil, 0, err
			}
		}
	}
}

// key returns the key of the first source, or end.
func (m *Merge) key() uint64 {
	if m.queue.empty() {
		return end
	}
	return m.queue.items[0].key
}

// Low returns a lower bound for the seqs of the records that are left, or the highest uint64 if
// there are none.
func (m *Merge) Low() uint64 { return min(m.key(), m.calendar.lowest()) }

// Consume removes the first n bytes of what Head returned: whole records, at least one. last is the
// seq of the last one.
func (m *Merge) Consume(n int, last uint64) {
	m.consumed = last
	if m.calendar.lowest() < m.key() {
		m.calendar.pop()
		return
	}
	if m.smallIsFirst() {
		m.skipSmall(last + 1)
		return
	}
	s := &m.sources[m.queue.items[0].src]
	s.pos += n
	if s.pos < len(s.buf) {
		m.queue.replace(seqOf(s.buf[s.pos:]))
		return
	}
	if cap(s.buf) > blockBytes {
		m.freeBuffer(s) // it held one large record
	}
	m.queue.replace(last + 1)
}
