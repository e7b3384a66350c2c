package subtree

import (
	"fmt"
	"sort"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// MessageAt returns a copy of the record with the given seq. It returns ErrNotFound if the seq is
// above history, and a *GoneError if it is below.
//
// It decodes up to one block of every section of the file that holds the seq.
func (s *Store) MessageAt(seq uint64) (record.Record, error) {
	first, last := s.Bounds()
	switch {
	case seq < first:
		return nil, &GoneError{Wanted: seq, Oldest: first}
	case seq > last:
		return nil, fmt.Errorf("subtree: read seq %d: history ends at %d: %w", seq, last,
			ErrNotFound)
	}
	f, err := s.acquireAt(seq)
	if err != nil {
		return nil, err
	}
	if f == nil {
		first, _ = s.Bounds()
		return nil, &GoneError{Wanted: seq, Oldest: first}
	}
	defer s.release(f)
	r := s.newReader()
	rec, err := r.MessageAt(f.File, seq)
	return rec, s.noteDamage(f, err)
}

// LastOf returns a copy of the last record of a topic with a seq of at most upTo. If upTo is 0 it
// returns the topic's last record in history. It returns ErrNotFound if there is none.
//
// It looks into the directories of the files from upTo back to the one with the message.
func (s *Store) LastOf(id topic.ID, upTo uint64) (record.Record, error) {
	if int(id) >= s.table.Nodes() || s.table.Partition(id) == topic.NoPartition {
		return nil, fmt.Errorf("subtree: last message of topic %d: %w", id, ErrNotFound)
	}
	if upTo == 0 {
		upTo = ^uint64(0)
	}
	for {
		first, last := s.Bounds()
		upTo = min(upTo, last)
		if upTo < first {
			return nil, fmt.Errorf("subtree: last message of %q: %w", s.table.Name(id), ErrNotFound)
		}
		rec, before, err := s.lastIn(id, upTo)
		if rec != nil || err != nil {
			return rec, err
		}
		upTo = before
	}
}

// lastIn is LastOf for the file that holds upTo. If it finds nothing, before is the seq to go on
// with.
func (s *Store) lastIn(id topic.ID, upTo uint64) (rec record.Record, before uint64, err error) {
	if f := holding(s.snapshot(), upTo); f != nil && !f.mayHave(id) {
		return nil, f.Meta.FirstSeq - 1, nil
	}
	f, err := s.acquireAt(upTo)
	if err != nil || f == nil {
		return nil, 0, err
	}
	defer s.release(f)
	before = f.Meta.FirstSeq - 1
	r := s.newReader()
	part, err := r.Partition(f.File, s.table.PartitionNode(s.table.Partition(id)))
	if part == nil {
		return nil, before, s.noteDamage(f, err)
	}
	rec, err = r.LastOf(f.File, part, id, upTo)
	return rec, before, s.noteDamage(f, err)
}

// SeqAtTime returns the first seq of history with a time at or after t, in unix nanoseconds. If
// there is none it returns the seq after the last.
func (s *Store) SeqAtTime(t int64) (uint64, error) {
	files := s.snapshot()
	i := sort.Search(len(files), func(i int) bool { return files[i].Meta.LastTime >= t })
	if i == len(files) {
		_, last := s.Bounds()
		return last + 1, nil
	}
	m := &files[i].Meta
	if m.FirstTime >= t {
		return m.FirstSeq, nil
	}
	from, err := s.seqBefore(m.FirstSeq, t)
	if err != nil {
		return 0, err
	}
	c := s.NewCursor(topic.NewMatcher(s.table, everything()), from)
	c.brief = true
	defer c.Close()
	var v View
	defer v.Release()
	for {
		if err := c.Read(&v, Limit{Count: 1024}); err != nil {
			return 0, err
		}
		for _, part := range v.Parts {
			for ; len(part) > 0; part = part[record.Scan(part):] {
				if rec := record.Record(part); rec.Time() >= t {
					return rec.Seq(), nil
				}
			}
		}
		if _, last := s.Bounds(); v.Scanned >= last {
			return last + 1, nil
		}
	}
}

// seqBefore returns a seq at or shortly before the first message with a time at or after t. That
// message must be in the file that holds seq.
func (s *Store) seqBefore(seq uint64, t int64) (uint64, error) {
	f, err := s.acquireAt(seq)
	if err != nil || f == nil {
		return seq, err
	}
	defer s.release(f)
	return max(seq, f.SeqBefore(t)), nil
}

// everything returns the filter that matches all topics.
func everything() topic.Filters {
	fs, err := topic.ParseFilters([]string{"**"})
	if err != nil {
		panic("subtree: the filter ** is refused: " + err.Error())
	}
	return fs
}
