package groups

import (
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/internal/bugs"
	"github.com/cantus-bus/cantus/internal/group"
)

// settle carries out the items whose leases still hold. With records, it carries out all or none.
func (g *Group) settle(items []group.Item, s *Stream) (v Verdict, late uint64) {
	if len(s.Records) > 0 {
		for i, item := range items {
			twice := slices.ContainsFunc(items[:i], func(o group.Item) bool {
				return o.Seq == item.Seq
			})
			if twice || g.held(item) == nil {
				late |= 1 << i
			}
		}
		if late != 0 {
			return Late, late
		}
		if !s.Prepare() {
			return NoOutputs, 0
		}
	}
	for i, item := range items {
		switch j := g.held(item); {
		case j == nil:
			v, late = Late, late|1<<i
		case item.Action == group.Ack:
			g.finish(j, s.Now)
			g.acked++
		case item.Action == group.Nak:
			g.retry(j, s.Now, item.Delay, "the last delivery ended with Nak", s.Now)
		case item.Action == group.Extend:
			g.hold(j, j.member, j.token, s.Now+int64(g.config.Lease))
		default:
			g.kill(j, item.Reason)
		}
	}
	return v, late
}

// held returns the job of an item, or nil if it is no longer leased with the item's token.
func (g *Group) held(item group.Item) *job {
	j := g.jobs[item.Seq]
	if j != nil && j.stage == leased && (j.token == item.Token || bugs.AnyToken) {
		return j
	}
	return nil
}

// leave makes the jobs of a member ready. Their deliveries do not count. The member is remembered
// for a while, so that a fetch of it that still waits gets nothing.
func (g *Group) leave(name string, now int64) {
	m := g.member(name, now)
	for _, j := range m.jobs {
		g.move(j, ready, 0)
		j.attempts--
	}
	m.fetch, m.time, m.seqs = left, now, nil
}

// bury finishes dead jobs, all or none. The records of the batch are their dead letters.
func (g *Group) bury(c *group.Command, s *Stream) Verdict {
	if c.Version != g.version || len(c.Seqs) != len(s.Records) || len(c.Seqs) == 0 {
		return Mismatch
	}
	for i, seq := range c.Seqs {
		if j := g.jobs[seq]; j == nil || j.stage != dead || i > 0 && seq <= c.Seqs[i-1] {
			return Mismatch
		}
	}
	if !s.Prepare() {
		return NoOutputs
	}
	for i, seq := range c.Seqs {
		j := g.jobs[seq]
		g.letters = append(g.letters, letter{s.Last + 1 + uint64(i), j.Key, uint32(s.Records[i])})
		g.finish(j, s.Now)
	}
	g.letters = g.letters[max(len(g.letters)-g.maxLetters, 0):]
	return Done
}

// lettersBefore returns the number of dead letters below a seq.
func (g *Group) lettersBefore(seq uint64) int {
	return sort.Search(len(g.letters), func(i int) bool { return g.letters[i].seq >= seq })
}

// forgetLetters forgets the dead letters that retention has dropped.
func (g *Group) forgetLetters(first uint64) { g.letters = g.letters[g.lettersBefore(first):] }

// redrive makes a job of each of the dead letters, or of all if seqs is empty, as far as there is
// room. It returns their number.
func (g *Group) redrive(seqs []uint64, now int64) (n uint64) {
	seqs = slices.Sorted(slices.Values(seqs))
	kept := g.letters[:0]
	for _, l := range g.letters {
		_, named := slices.BinarySearch(seqs, l.seq)
		if !named && len(seqs) > 0 || len(g.jobs) >= g.maxJobs || g.jobs[l.seq] != nil {
			kept = append(kept, l)
			continue
		}
		g.add(&job{Job: group.Job{Seq: l.seq, Key: l.key, Size: l.size}, redriven: true}, now)
		n++
	}
	g.letters = kept
	return n
}
