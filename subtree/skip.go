package subtree

import (
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// maxSieved limits the sieve of a window to 16 KiB.
const maxSieved = 8191

// NoteTopics notes in memory which topics each window of a range has. Then readers of other topics
// skip these windows without opening them. NoteTopics leaves out windows that are noted already,
// damaged, or rewritten.
func (s *Store) NoteTopics(first, last uint64) error {
	for _, f := range s.snapshot() {
		if f.Meta.Kind != KindWindow || f.Meta.Number < first || f.Meta.Number > last ||
			f.nodes.Load() != nil || s.isDamaged(f) {
			continue
		}
		if err := s.noteTopics(f); err != nil {
			return fmt.Errorf("subtree: list the topics of window %d: %w", f.Meta.Number, err)
		}
	}
	return nil
}

func (s *Store) noteTopics(f *file) error {
	if open, err := s.acquire(f); open == nil {
		return err
	}
	defer s.release(f)
	// A place in the sieve is a bit, and NewSieve makes at least 16 for each number.
	nodes := histfile.NewSieve(min(int(f.Meta.MaxTopic)/16, maxSieved))
	r := histfile.Reader{Op: "read", Cache: histfile.NewCache(0)}
	err := r.EachPartition(f.File, 0, f.Meta.LastSeq, func(p *histfile.Partition) error {
		nodes.Add(uint64(p.Node()))
		return r.EachTopic(f.File, p, func(id topic.ID, _, _ uint64) { nodes.Add(uint64(id)) })
	})
	if err == nil {
		f.nodes.Store(&nodes)
	}
	return s.noteDamage(f, err)
}

// mayHave reports whether the file may have messages of a topic or partition.
func (f *file) mayHave(node topic.ID) bool {
	nodes := f.nodes.Load()
	return node <= f.Meta.MaxTopic && (nodes == nil || nodes.Has(uint64(node)))
}

// skip moves the cursor past the file with its next seq, but not past upTo, if that file is known
// to have no match. It reports whether it did.
func (c *Cursor) skip(upTo uint64) bool {
	if c.group != nil {
		return false
	}
	f := holding(c.s.snapshot(), c.scanned+1)
	if f == nil || f.nodes.Load() == nil || c.aim(f) != nil || c.targets.mayBeIn(f) {
		return false
	}
	c.scanned = min(f.Meta.LastSeq, upTo)
	return true
}

// mayBeIn reports whether a file may have one of the targets.
func (t *targets) mayBeIn(f *file) bool {
	return t.wide || slices.ContainsFunc(t.whole, f.mayHave) ||
		slices.ContainsFunc(t.partial, func(p partialTarget) bool {
			return f.mayHave(p.node) && (p.tooMany || slices.ContainsFunc(p.ids, f.mayHave))
		})
}
