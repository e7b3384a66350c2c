package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/faults"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// RewriteBacklog returns a HistoryOptions.RewriteBacklog for generations of so many windows. It is
// a little more than the windows of a merge. So a node without time to spare skips the small
// generations, and rewrites each window once instead of twice.
func RewriteBacklog(planWindows int) int { return (mergeFan + 2) * planWindows }

// errSuperseded ends the writing of a generation.
var errSuperseded = errors.New("a newer plan covers it")

// rewriter writes the files of the generations that are in force, one after the other. It compares
// the generations of the state machine with the files in the folder to find what is missing, so it
// keeps nothing on disk for itself. history starts its goroutine.
type rewriter struct {
	h     *history
	kick  chan struct{} // capacity 1: a plan came into force, or a window was archived
	pace  pace
	brake brake
	retry *task.Retry
	// caughtUp is the window after which the backlog begins. It moves to the newest archived one at
	// the start, after an error, and whenever no generation is missing.
	caughtUp uint64
}

// run writes missing generations until ctx ends.
func (r *rewriter) run(ctx context.Context) {
	_, r.caughtUp = r.h.store.Windows()
	for ctx.Err() == nil {
		if err := r.writeMissing(ctx); err != nil {
			_, r.caughtUp = r.h.store.Windows() // hurry does not help against errors
			r.retry.Note(err)
			r.retry.Pause(ctx)
			continue
		}
		r.retry.Note(nil)
		if !slices.ContainsFunc(r.h.machine.Generations(), r.missing) {
			_, r.caughtUp = r.h.store.Windows()
			r.brake.caughtUp()
		}
		select {
		case <-ctx.Done():
		case <-r.kick:
		}
	}
}

// writeMissing tries to write each missing generation once, and notes the topics of those in place.
// It goes on after an error, and returns the first one.
func (r *rewriter) writeMissing(ctx context.Context) (first error) {
	for _, g := range r.h.machine.Generations() {
		if ctx.Err() != nil {
			return nil
		}
		if g.InPlace {
			first = cmp.Or(first, r.h.store.NoteTopics(g.FirstWindow, g.LastWindow))
		}
		if !r.missing(g) {
			continue
		}
		err := r.brake.do(func() error { return r.write(ctx, g) })
		switch {
		case err == nil:
			r.h.log.Info("history rewritten into stores", "generation", g.Number, "windows",
				g.LastWindow-g.FirstWindow+1)
		case errors.Is(err, errSuperseded):
			task.Kick(r.kick)
		case ctx.Err() == nil && first == nil:
			first = err
		}
	}
	return first
}

// backlog returns the windows that were archived since the rewriter fell behind and do not stay in
// place, as a share of what may wait.
func (r *rewriter) backlog() float64 {
	_, archived := r.h.store.Windows()
	gs := r.h.machine.Generations()
	since := sort.Search(len(gs), func(i int) bool { return gs[i].FirstWindow > r.caughtUp })
	waiting := archived - min(archived, r.caughtUp+windowsInPlace(gs[since:]))
	return float64(waiting) / float64(r.h.o.RewriteBacklog)
}

// missing reports whether the generation can be written and is not written yet.
func (r *rewriter) missing(g fsm.Generation) bool {
	_, archived := r.h.store.Windows()
	return archived >= g.LastWindow && !r.h.written(g) && r.inForce(g)
}

// written reports whether the files of a generation, or of a later one that covers it, are on disk
// or were dropped. A log that is replayed names dropped generations again.
func (h *history) written(g fsm.Generation) bool {
	if first, last := h.store.Windows(); g.LastWindow < first || g.InPlace && g.LastWindow <= last {
		return true
	}
	return slices.ContainsFunc(h.store.Files(), func(m subtree.Meta) bool {
		return m.Kind == subtree.KindGeneration && m.Number >= g.Number &&
			m.FirstWindow <= g.FirstWindow && m.LastWindow >= g.LastWindow
	})
}

// inForce reports whether no newer generation has replaced g.
func (r *rewriter) inForce(g fsm.Generation) bool {
	return slices.ContainsFunc(r.h.machine.Generations(), func(f fsm.Generation) bool {
		return f.Number == g.Number
	})
}

// write writes the files of one generation.
func (r *rewriter) write(ctx context.Context, g fsm.Generation) error {
	plans, err := splitters(g.Plans, r.h.table)
	if err != nil {
		return fmt.Errorf("generation %d: %w", g.Number, err)
	}
	sg := subtree.Generation{Number: g.Number, FirstWindow: g.FirstWindow, LastWindow: g.LastWindow,
		Plans: plans, Format: formatOf(g.Aligned), Uncached: r.brake.swamped()}
	for n := g.FirstWindow; n <= g.LastWindow; n++ {
		w, ok := r.h.machine.Window(n)
		if !ok {
			return errSuperseded // retention has dropped it
		}
		sg.WindowEnds = append(sg.WindowEnds, w.LastSeq)
	}
	return r.h.store.Rewrite(ctx, sg, &limiter{r, g})
}

// decodePlan decodes the plan of a partition. It returns an error if the plan names another
// partition.
func decodePlan(p fsm.PartitionPlan, t *topic.Table) (*plan.Plan, error) {
	return decodePlanFor(t.Name(p.Partition), p.Plan)
}

func decodePlanFor(partition string, b []byte) (*plan.Plan, error) {
	pl, err := plan.Decode(b)
	if err != nil {
		return nil, err
	}
	if pl.Partition() != partition {
		return nil, fmt.Errorf("partition %q has the plan of partition %q", partition,
			pl.Partition())
	}
	return pl, nil
}

// checkPlan checks an encoded plan for the state machine.
func checkPlan(partition string, b []byte) error {
	_, err := decodePlanFor(partition, b)
	return err
}

// splitter makes a plan a subtree.Splitter.
type splitter struct{ *plan.Plan }

// Stores implements subtree.Splitter.
func (s splitter) Stores() int { return s.Len() }

// limiter limits the rate at which one generation is written, and ends the writing when the
// generation is no longer in force.
type limiter struct {
	r *rewriter
	g fsm.Generation
}

// Wait implements subtree.Limiter.
func (l *limiter) Wait(ctx context.Context, bytes int) error {
	faults.Pass(faults.Split)
	if err := l.r.brake.wait(ctx, bytes); err != nil {
		return err
	}
	if !l.r.inForce(l.g) {
		return errSuperseded
	}
	return l.r.pace.wait(ctx, bytes)
}
