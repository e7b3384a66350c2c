package groups

import "slices"

// rewind replaces a group by one that has no jobs and continues after a seq. As after Remove and
// Configure, no earlier token or version fits it, and whoever has the old Group sees that it is no
// longer the table's. Members are kept without their jobs, so that no fetch is served twice.
func (t *Table) rewind(old *Group, to uint64, s *Stream) (v Verdict, detail uint64) {
	switch {
	case to > s.Last:
		return Mismatch, 0
	case to+1 < s.First:
		return NotRetained, s.First
	}
	g := newGroup(old.name)
	g.config, g.cursor, g.version = old.config, to, t.next()
	g.acked, g.letters = old.acked, old.lettersWithRedriven()
	for name, m := range old.members {
		g.members[name] = &member{name: name, fetch: m.fetch, token: m.token, time: m.time,
			jobs: map[uint64]*job{}}
	}
	t.byName.Store(g.name, g)
	return Done, uint64(len(old.jobs))
}

// lettersWithRedriven returns a copy of the dead letters, together with those that are unfinished
// jobs. The message of such a job may lie before the new position, so a rewind would lose it.
func (g *Group) lettersWithRedriven() []letter {
	letters := slices.Clone(g.letters)
	for _, j := range g.all.jobs {
		if j.redriven {
			letters = append(letters, letter{j.Seq, j.Key, j.Size})
		}
	}
	slices.SortFunc(letters, letter.compare)
	return letters[max(len(letters)-g.maxLetters, 0):]
}
