package subtree

import (
	"cmp"
	"context"
	"math/bits"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// Ref names a message and its topic.
type Ref = histfile.Ref

// NewRef returns the Ref of a topic's message.
func NewRef(t *topic.Table, id topic.ID, seq uint64) Ref {
	return Ref{Seq: seq, Topic: id, Partition: t.PartitionNode(t.Partition(id))}
}

// SortBySeq sorts refs by their seqs.
func SortBySeq(refs []Ref) { sortRefs(refs, func(r Ref) uint64 { return r.Seq }) }

// sortByPlace sorts refs as a file's directories are sorted: by partition, and then by topic.
func sortByPlace(refs []Ref) {
	sortRefs(refs, func(r Ref) uint64 { return uint64(r.Partition)<<32 | uint64(r.Topic) })
}

// sortRefs sorts refs by a key. Sorting a million by comparisons takes about as long as reading
// their messages, so this is a radix sort, from the lowest digit up.
func sortRefs(refs []Ref, key func(Ref) uint64) {
	const digitBits, digits = 11, 1 << 11
	compare := func(a, b Ref) int { return cmp.Compare(key(a), key(b)) }
	if slices.IsSortedFunc(refs, compare) {
		return
	}
	var differ uint64 // the bits that are not the same in all keys, and are not sorted yet
	for i, first := 1, key(refs[0]); i < len(refs); i++ {
		differ |= key(refs[i]) ^ first
	}
	from, to := refs, make([]Ref, len(refs))
	for ; differ != 0; from, to = to, from {
		shift := bits.TrailingZeros64(differ)
		differ &^= (digits - 1) << shift
		var next [digits + 1]uint32 // where the next ref with each digit goes
		for _, r := range from {
			next[key(r)>>shift%digits+1]++
		}
		for d := range digits {
			next[d+1] += next[d]
		}
		for _, r := range from {
			d := key(r) >> shift % digits
			to[next[d]] = r
			next[d]++
		}
	}
	copy(refs, from)
}

// byPartition calls fn with each partition of a file that refs name, and with its part of refs.
// These must be sorted by place.
func byPartition(r *histfile.Reader, f *file, refs []Ref,
	fn func(*histfile.Partition, []Ref) error) error {
	for len(refs) > 0 {
		n := 1
		for n < len(refs) && refs[n].Partition == refs[0].Partition {
			n++
		}
		p, err := r.Partition(f.File, refs[0].Partition)
		if p != nil {
			err = fn(p, refs[:n])
		}
		if err != nil {
			return err
		}
		refs = refs[n:]
	}
	return nil
}

// LastSeqs returns the last message up to a seq of each of some topics, in any order. The topics
// must differ. Those without such a message in history are left out.
//
// It makes one pass over the directories of each file, from upTo back until all topics are found.
func (s *Store) LastSeqs(ctx context.Context, ids []topic.ID, upTo uint64) ([]Ref, error) {
	open, found := make([]Ref, len(ids)), make([]Ref, 0, len(ids))
	for i, id := range ids {
		open[i] = NewRef(s.table, id, 0)
	}
	sortByPlace(open)
	r := s.newReader()
	_, last := s.Bounds()
	for upTo = min(upTo, last); len(open) > 0 && ctx.Err() == nil; {
		f := holding(s.snapshot(), upTo)
		if f != nil && !slices.ContainsFunc(open, func(r Ref) bool { return f.mayHave(r.Topic) }) {
			upTo = f.Meta.FirstSeq - 1
			continue
		}
		f, err := s.acquireAt(upTo)
		if f == nil {
			return found, err
		}
		err = s.noteDamage(f, byPartition(&r, f, open, func(p *histfile.Partition, l []Ref) error {
			return r.LastSeqs(f.File, p, l, upTo)
		}))
		s.release(f)
		if err != nil {
			return nil, err
		}
		rest := open[:0]
		for _, ref := range open {
			if ref.Seq == 0 {
				rest = append(rest, ref)
			} else {
				found = append(found, ref)
			}
		}
		open, upTo = rest, f.Meta.FirstSeq-1
	}
	return found, ctx.Err()
}
