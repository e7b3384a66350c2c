package subtree

import (
	"fmt"
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// Picker reads the messages of one list of refs, in seq order. It decodes the blocks that hold
// them, and few others. It belongs to one goroutine. It holds no file between reads, so it need not
// be closed.
type Picker struct {
	s *Store
	// Invariant: if merge is in a file, it has all refs of that file that were not read yet.
	merge histfile.Merge
}

// NewPicker returns a Picker.
func (s *Store) NewPicker() *Picker {
	return &Picker{s, histfile.Merge{Reader: s.newReader(), Budget: s.options.CursorBytes}}
}

// MemoryBytes returns about how much memory the Picker holds.
func (p *Picker) MemoryBytes() int { return p.merge.MemoryBytes() }

// Read calls take with the padded records of the first refs, until take returns false or their file
// ends. It returns how many were taken. A record is valid during the call.
//
// refs must not be empty, their seqs must ascend and their topics differ. In the next call, refs
// must be an end of the same list, without those that were taken. Read returns ErrNotFound if the
// first seq is not in history.
func (p *Picker) Read(refs []Ref, take func(rec []byte) bool) (n int, err error) {
	f, err := p.s.acquireAt(refs[0].Seq)
	if err != nil {
		return 0, err
	}
	if f == nil {
		return 0, fmt.Errorf("subtree: read seq %d: %w", refs[0].Seq, ErrNotFound)
	}
	defer p.s.release(f)
	refs = refs[:sort.Search(len(refs), func(i int) bool { return refs[i].Seq > f.Meta.LastSeq })]
	if p.merge.File() != f.File {
		err = p.enter(f, refs)
	}
	if err == nil {
		n, err = p.pull(refs, take)
	}
	if err != nil || n == len(refs) {
		p.merge.Reset()
	}
	if err != nil && p.s.isRetired(f) {
		return n, nil // it may have been replaced because it was damaged: read the new one next
	}
	return n, p.s.noteDamage(f, err)
}

// enter prepares the merge to read refs, which are all in one file.
func (p *Picker) enter(f *file, refs []Ref) error {
	m := &p.merge
	m.Reset()
	m.Seqs = histfile.NewSieve(len(refs))
	for _, r := range refs {
		m.Seqs.Add(r.Seq)
	}
	placed := slices.Clone(refs)
	sortByPlace(placed)
	err := byPartition(&m.Reader, f, placed, func(part *histfile.Partition, refs []Ref) error {
		return m.AddRefs(f.File, part, refs)
	})
	if err == nil {
		m.Begin(f.File, nil, refs[0].Seq)
	}
	return err
}

// pull gives take the records of refs, and skips the other records of the merge.
func (p *Picker) pull(refs []Ref, take func(rec []byte) bool) (n int, err error) {
	for m := &p.merge; n < len(refs); {
		records, _, err := m.Head()
		if err != nil {
			return n, err
		}
		rec, want := record.Record(records), refs[n]
		if len(rec) == 0 || rec.Seq() > want.Seq ||
			rec.Seq() == want.Seq && topic.ID(rec.Topic()) != want.Topic {
			return n, &CorruptError{Op: "read", File: m.File().Name,
				Rule: fmt.Sprintf("seq %d of topic %d is missing", want.Seq, want.Topic)}
		}
		size := record.Scan(rec)
		if rec.Seq() == want.Seq {
			if !take(rec[:size]) {
				break
			}
			n++
		}
		m.Consume(size, rec.Seq())
	}
	return n, nil
}
