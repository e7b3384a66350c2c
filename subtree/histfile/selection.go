package histfile

import (
	"math/bits"

	"github.com/cantus-bus/cantus/internal/topic"
)

// AddPartition adds all records of a partition with seqs from next on.
func (m *Merge) AddPartition(p *Partition, next uint64) {
	for i := range p.sections {
		switch sec := &p.sections[i]; {
		case sec.last < next:
		case m.needsNoSource(sec):
			m.small.add(*sec)
		default:
			m.sources = append(m.sources, source{sec: *sec})
		}
	}
}

// AddTopics adds the records of some topics of a partition with seqs from next on. ids must ascend.
// It looks up each topic in the directory. The matcher for Begin must accept these topics and no
// other of the partition.
func (m *Merge) AddTopics(f *File, p *Partition, next uint64, ids []topic.ID) error {
	s := newSelection(p, next)
	if err := m.eachEntryOf(f, p, ids, s.add); err != nil {
		return err
	}
	m.addSelection(s)
	return nil
}

// AddMatches is AddTopics for all topics that matcher accepts. It reads the whole directory.
func (m *Merge) AddMatches(f *File, p *Partition, next uint64, matcher *topic.Matcher) error {
	s := newSelection(p, next)
	err := m.eachEntry(f, p, func(e entry) {
		if matcher.Match(e.topic) {
			s.add(e)
		}
	})
	if err != nil {
		return err
	}
	m.addSelection(s)
	return nil
}

// selection is the blocks of a partition that hold some topics.
type selection struct {
	part   *Partition
	next   uint64
	blocks []blockSet // by section; nil: none
}

func newSelection(p *Partition, next uint64) *selection {
	return &selection{part: p, next: next, blocks: make([]blockSet, len(p.sections))}
}

// add adds the blocks of a topic.
func (s *selection) add(e entry) {
	if e.last >= s.next {
		e.eachRun(s.of(e.section).add)
	}
}

// of returns the selected blocks of a section, for adding to them.
func (s *selection) of(section int) blockSet {
	if s.blocks[section] == nil {
		s.blocks[section] = newBlockSet(s.part.sections[section].blocks)
	}
	return s.blocks[section]
}

func (m *Merge) addSelection(s *selection) {
	for i, blocks := range s.blocks {
		if blocks != nil {
			m.sources = append(m.sources,
				source{sec: s.part.sections[i], want: blocks, filter: true})
		}
	}
}

// blockSet is a set of a section's blocks, with one bit each.
type blockSet []uint64

func newBlockSet(blocks uint32) blockSet { return make(blockSet, (uint64(blocks)+63)/64) }

// add adds the blocks from first to last.
func (b blockSet) add(first, last uint32) {
	for w := first / 64; w <= last/64; w++ {
		mask := ^uint64(0)
		if w == first/64 {
			mask <<= first % 64
		}
		if w == last/64 {
			mask &= ^uint64(0) >> (63 - last%64)
		}
		b[w] |= mask
	}
}

// next returns the first block of the set that is not below block. If there is none it returns the
// highest uint32.
func (b blockSet) next(block uint32) uint32 {
	for w := block / 64; int(w) < len(b); w++ {
		word := b[w]
		if w == block/64 {
			word &= ^uint64(0) << (block % 64)
		}
		if word != 0 {
			return w*64 + uint32(bits.TrailingZeros64(word))
		}
	}
	return ^uint32(0)
}
