package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/faults"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// archiver writes sealed windows to disk, in order. history starts its goroutine.
//
// Invariant: the tip holds every message above its floor, and the floor is never above what the
// folder holds without gaps or damage.
type archiver struct {
	h    *history
	kick chan struct{} // capacity 1: a window was sealed, or retention has advanced
	// oldFiles are the files that the folder had when it was opened. After a restart, the log seals
	// the same windows again.
	oldFiles []subtree.Meta
	layouts  layouts
	// oldest is the number of the oldest retained window at the last look, 0 before the first look.
	// Owned by the run goroutine.
	oldest uint64
	// done is the number of the newest window that is archived or no longer retained. So are all
	// windows before it.
	done      atomic.Uint64
	progress  Progress      // of done
	ended     chan struct{} // closed when run has returned
	retry     *task.Retry
	brake     brake
	ringBytes float64 // size of the tip
}

// open loads what the folder holds, and sets the floor of the tip accordingly.
func (a *archiver) open() {
	a.oldFiles = a.h.store.Files()
	a.h.tip.SetFloor(a.archived())
}

// archived returns the last seq before the first damaged window. If no window is damaged, it
// returns the last seq of history.
func (a *archiver) archived() uint64 {
	_, last := a.h.store.Bounds()
	damaged := a.h.store.Damaged()
	if len(damaged) == 0 {
		return last
	}
	for _, m := range a.h.store.Files() {
		hit := slices.ContainsFunc(damaged, func(e *subtree.CorruptError) bool {
			return e.File == m.Name()
		})
		if hit && m.Kind == subtree.KindWindow {
			return m.FirstSeq - 1
		}
	}
	return last
}

// run archives the windows of the state machine until ctx ends.
func (a *archiver) run(ctx context.Context) {
	defer close(a.ended)
	for ctx.Err() == nil {
		w, ok := a.next(ctx)
		if !ok {
			a.brake.caughtUp()
			select {
			case <-ctx.Done():
			case <-a.kick:
			}
			continue
		}
		if !a.dropped(w) && !a.archive(ctx, w) {
			return
		}
		faults.Pass(faults.Sealed)
		a.done.Store(w.Number)
		a.h.tip.SetFloor(max(w.LastSeq, a.archived()))
		a.progress.Tell()
		task.Kick(a.h.rewriter.kick)
	}
}

// next returns the next window to archive. Before that, it drops what is no longer
// retained, however long that takes. If windows are dropped that were never archived,
// history has a gap and begins again after it.
func (a *archiver) next(ctx context.Context) (w fsm.Window, ok bool) {
	windows := a.h.machine.Windows()
	if len(windows) == 0 || !a.drop(ctx, windows[0]) {
		return w, false
	}
	pending := windowsAfter(windows, a.done.Load())
	if len(pending) == 0 {
		return w, false
	}
	return pending[0], true
}

// drop removes the files of all windows before the oldest retained one. It repeats that until it
// succeeds, and returns false if ctx ends first.
func (a *archiver) drop(ctx context.Context, oldest fsm.Window) bool {
	if oldest.Number == 1 || oldest.Number == a.oldest {
		return true
	}
	for ctx.Err() == nil {
		err := a.h.store.Drop(oldest.Number - 1)
		a.retry.Note(err)
		if err == nil {
			a.oldest = oldest.Number
			a.done.Store(max(a.done.Load(), oldest.Number-1))
			a.h.tip.SetFloor(max(oldest.FirstSeq-1, a.archived()))
			a.progress.Tell()
			return true
		}
		a.retry.Pause(ctx)
	}
	return false
}

// backlog returns the share of the tip that windows take while they wait to be archived.
func (a *archiver) backlog() float64 {
	waiting := uint64(0)
	for _, w := range windowsAfter(a.h.machine.Windows(), a.done.Load()) {
		waiting += w.Bytes
	}
	return float64(waiting) / a.ringBytes
}

// windowsAfter returns the windows with a higher number.
func windowsAfter(windows []fsm.Window, number uint64) []fsm.Window {
	i, _ := slices.BinarySearchFunc(windows, number+1, func(w fsm.Window, n uint64) int {
		return cmp.Compare(w.Number, n)
	})
	return windows[i:]
}

// archive writes one window to disk. It repeats that until it succeeds. It returns false if the
// archiver must stop, because ctx has ended or because history cannot be used.
func (a *archiver) archive(ctx context.Context, w fsm.Window) bool {
	if err := a.checkOldFiles(w); err != nil {
		a.h.fail(err)
		return false
	}
	for ctx.Err() == nil {
		err := a.brake.do(func() error { return a.seal(ctx, w) })
		switch {
		case err == nil:
			a.retry.Note(nil)
			return true
		case isGone(err) && a.has(w):
			// The window is damaged, and the tip no longer has it. The store lists it as damaged,
			// and the following windows can be archived.
			a.h.log.Error("a damaged window of history cannot be written again from the tip",
				"window", w.Number, "error", err)
			return true
		case isGone(err) || errors.Is(err, subtree.ErrOutOfOrder):
			a.h.fail(fmt.Errorf("archive window %d: %w", w.Number, err))
			return false
		}
		a.retry.Note(err)
		a.retry.Pause(ctx)
	}
	return false
}

// checkOldFiles returns an error if the folder had a window with this number and other bounds. Then
// its files belong to another stream.
func (a *archiver) checkOldFiles(w fsm.Window) error {
	i := sort.Search(len(a.oldFiles), func(i int) bool {
		return a.oldFiles[i].LastWindow >= w.Number
	})
	if i == len(a.oldFiles) || a.oldFiles[i].FirstWindow > w.Number {
		return nil
	}
	m := &a.oldFiles[i]
	within := m.FirstSeq <= w.FirstSeq && w.LastSeq <= m.LastSeq
	firstFits := w.Number != m.FirstWindow || w.FirstSeq == m.FirstSeq
	lastFits := w.Number != m.LastWindow || w.LastSeq == m.LastSeq
	if within && firstFits && lastFits {
		return nil
	}
	return fmt.Errorf("the history in %s belongs to another stream: window %d of the log has seqs %d to %d, but %s has seqs %d to %d in windows %d to %d: "+
		"move the folder away, or put back the one that belongs here", a.h.o.Dir, w.Number,
		w.FirstSeq, w.LastSeq, m.Name(), m.FirstSeq, m.LastSeq, m.FirstWindow, m.LastWindow)
}

// has reports whether the folder holds the window, whole or damaged, or held it before it was
// dropped.
func (a *archiver) has(w fsm.Window) bool {
	_, last := a.h.store.Windows()
	return w.Number <= last
}

// dropped reports whether the folder has dropped the window. A log that is replayed seals such a
// window again, and will drop it again.
func (a *archiver) dropped(w fsm.Window) bool {
	first, _ := a.h.store.Windows()
	return w.Number < first
}

// seal reads the window from the tip in one pass, and writes it to the folder.
func (a *archiver) seal(ctx context.Context, w fsm.Window) error {
	layout, known := a.layouts.advance(w.Number)
	plans, err := splitters(layout.Plans, a.h.table)
	if err != nil {
		return err
	}
	c := a.h.tip.NewCursor(topic.NewMatcher(a.h.table, allTopics), w.FirstSeq)
	defer c.Close()
	var views []*tipstore.View // they hold the window until it is written
	defer func() {
		for _, v := range views {
			v.Release()
		}
	}()
	var parts [][]byte // of the last view, not yet returned by next
	next := func() (run []byte, err error) {
		if !known { // only another node has the same bytes
			return nil, &tipstore.GoneError{Wanted: w.FirstSeq, Oldest: w.LastSeq + 1}
		}
		for len(parts) == 0 {
			v := new(tipstore.View)
			views = append(views, v)
			all := tipstore.Limit{UpTo: w.LastSeq, Bytes: 1 << 30, Scan: 1 << 30, Archiving: true}
			if err := c.Read(v, all); err != nil {
				return nil, err
			}
			if v.Count == 0 && v.Scanned >= w.LastSeq {
				return nil, fmt.Errorf("the tip ended before seq %d", w.LastSeq)
			}
			parts = v.Parts
		}
		run, parts = parts[0], parts[1:]
		return run, nil
	}
	sw := subtree.Window{Number: w.Number, FirstSeq: w.FirstSeq, LastSeq: w.LastSeq,
		Format: formatOf(layout.Aligned), Plans: plans, Uncached: a.brake.swamped()}
	sw.Pace = func(bytes int) error { return a.brake.wait(ctx, bytes) }
	return a.h.store.Seal(sw, next)
}
