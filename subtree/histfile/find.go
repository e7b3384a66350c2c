package histfile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// errFound ends a pass over the partitions early.
var errFound = errors.New("found")

// MessageAt returns a copy of the record with the given seq, which must be in the file's range. It
// decodes up to one block of every section.
func (r *Reader) MessageAt(f *File, seq uint64) (record.Record, error) {
	var rec record.Record
	err := r.EachPartition(f, seq, seq, func(p *Partition) (err error) {
		for i := 0; i < len(p.sections) && rec == nil && err == nil; i++ {
			rec, err = r.messageIn(f, &p.sections[i], seq)
		}
		if rec != nil {
			return errFound
		}
		return err
	})
	if rec != nil {
		return rec, nil
	}
	if err != nil {
		return nil, err
	}
	return nil, f.corrupt(r.Op, 0, fmt.Sprintf("seq %d is missing", seq), nil)
}

// messageIn returns a copy of the record with the given seq, or nil if the section does not hold
// it.
func (r *Reader) messageIn(f *File, sec *section, seq uint64) (record.Record, error) {
	if seq < sec.first || seq > sec.last {
		return nil, nil
	}
	block, err := r.seek(f, sec, seq)
	if err != nil || block == sec.blocks {
		return nil, err
	}
	row, err := r.row(f, sec, block)
	if err != nil || row.first > seq {
		return nil, err
	}
	return r.lastMatch(f, row, func(rec []byte) bool { return seqOf(rec) == seq })
}

// lastMatch returns a copy of the last record of a block for which match returns true, or nil.
func (r *Reader) lastMatch(
	f *File, row *blockRow, match func(rec []byte) bool,
) (record.Record, error) {
	buf := getScratch()
	defer scratch.Put(buf)
	raw, err := r.block(f, row, buf[:], false)
	if err != nil {
		return nil, err
	}
	var found []byte
	for ; len(raw) > 0; raw = raw[sizeOf(raw):] {
		if match(raw) {
			found = raw
		}
	}
	if found == nil {
		return nil, nil
	}
	return record.First(slices.Clone(found[:sizeOf(found)])), nil
}

// LastOf returns a copy of the last record of a topic with a seq of at most upTo, or nil if there
// is none in the partition.
func (r *Reader) LastOf(f *File, p *Partition, id topic.ID, upTo uint64) (record.Record, error) {
	var sec *section
	var runs [][2]uint32 // first and last block
	err := r.eachEntryOf(f, p, []topic.ID{id}, func(e entry) {
		sec = &p.sections[e.section]
		e.eachRun(func(first, last uint32) { runs = append(runs, [2]uint32{first, last}) })
	})
	if err != nil {
		return nil, err
	}
	for _, run := range slices.Backward(runs) {
		for block := int64(run[1]); block >= int64(run[0]); block-- {
			row, err := r.row(f, sec, uint32(block))
			if err != nil {
				return nil, err
			}
			if row.first > upTo {
				continue
			}
			rec, err := r.lastMatch(f, row, func(rec []byte) bool {
				return topicOf(rec) == id && seqOf(rec) <= upTo
			})
			if rec != nil || err != nil {
				return rec, err
			}
		}
	}
	return nil, nil
}
