package histfile

import (
	"cmp"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Ref names a message, with all that is needed to find its block.
type Ref struct {
	Seq       uint64
	Topic     topic.ID
	Partition topic.ID // the node of the topic's partition
}

func topicsOf(refs []Ref) []topic.ID {
	ids := make([]topic.ID, len(refs))
	for i := range refs {
		ids[i] = refs[i].Topic
	}
	return ids
}

// eachRefEntry calls fn with each ref whose topic the partition holds, and the topic's entry, until
// fn returns an error. The topics of refs must ascend.
func (r *Reader) eachRefEntry(f *File, p *Partition, refs []Ref, fn func(*Ref, entry) error) error {
	var failed error
	err := r.eachEntryOf(f, p, topicsOf(refs), func(e entry) {
		for refs[0].Topic != e.topic {
			refs = refs[1:]
		}
		if failed == nil {
			failed = fn(&refs[0], e)
		}
	})
	return cmp.Or(failed, err)
}

// denseBytes is how many bytes of records AddRefs would rather decode than look up one topic.
const denseBytes = 512

// AddRefs adds the blocks of a partition that hold some messages. Their topics must ascend.
func (m *Merge) AddRefs(f *File, p *Partition, refs []Ref) error {
	if len(p.sections) == 1 && p.sections[0].isSmall() {
		m.small.add(p.sections[0])
		return nil
	}
	if messages, bytes := p.volume(); bytes <= uint64(len(refs))*denseBytes {
		filter := messages > uint64(len(refs))*3/2 // filtering costs a copy
		for i := range p.sections {
			m.sources = append(m.sources, source{sec: p.sections[i], filter: filter})
		}
		return nil
	}
	s := newSelection(p, 0)
	err := m.eachRefEntry(f, p, refs, func(ref *Ref, e entry) error {
		return m.selectLast(f, s, e, ref.Seq)
	})
	m.addSelection(s)
	return err
}

// selectLast selects the one or two blocks that may hold a topic's last message up to a seq.
func (r *Reader) selectLast(f *File, s *selection, e entry, upTo uint64) (err error) {
	// Blocks below edge have no message of the topic above upTo, blocks above it have no other.
	sec := &s.part.sections[e.section]
	edge := sec.blocks
	if e.last > upTo {
		if edge, err = r.seek(f, sec, upTo+1); err != nil {
			return err
		}
	}
	below := edge // the topic's last block below edge, if there is one
	e.eachRun(func(first, last uint32) {
		if first < edge {
			below = min(last, edge-1)
		}
		if first <= edge && edge <= last {
			s.of(e.section).add(edge, edge)
		}
	})
	if below < edge {
		s.of(e.section).add(below, below)
	}
	return nil
}

// LastSeqs sets the Seq of each ref to that of its topic's last message up to a seq, if the
// partition holds one. The topics must ascend. It decodes blocks only for topics that have later
// messages in the file, and no block twice.
func (r *Reader) LastSeqs(f *File, p *Partition, refs []Ref, upTo uint64) error {
	s := newSelection(p, 0)
	open := make(map[topic.ID]*Ref)
	err := r.eachRefEntry(f, p, refs, func(ref *Ref, e entry) error {
		if e.last <= upTo {
			ref.Seq = e.last
			return nil
		}
		open[e.topic] = ref
		return r.selectLast(f, s, e, upTo)
	})
	if err != nil {
		return err
	}
	return r.eachSelected(f, s, func(rec []byte) {
		if ref := open[topicOf(rec)]; ref != nil && seqOf(rec) <= upTo {
			ref.Seq = seqOf(rec)
		}
	})
}

// eachSelected calls fn with all records of the selected blocks, section by section.
func (r *Reader) eachSelected(f *File, s *selection, fn func(rec []byte)) error {
	buf := getScratch()
	defer scratch.Put(buf)
	for i, blocks := range s.blocks {
		sec := &s.part.sections[i]
		for b := blocks.next(0); b < sec.blocks; b = blocks.next(b + 1) {
			row, err := r.row(f, sec, b)
			if err != nil {
				return err
			}
			raw, err := r.block(f, row, buf[:], false)
			if err != nil {
				return err
			}
			for ; len(raw) > 0; raw = raw[sizeOf(raw):] {
				fn(raw)
			}
		}
	}
	return nil
}
