package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

const (
	// patience is how long a call waits for a plan.
	patience = 500 * time.Millisecond
	// idleTime is how long after the last call a Lab keeps its copy of a live table.
	idleTime = 5 * time.Minute
)

// The errors of a Lab. Those about filters are of type *topic.Error.
var (
	ErrPending  = errors.New("not computed yet")
	ErrNotFound = errors.New("not found")
	ErrInvalid  = errors.New("not valid")
	ErrTooLarge = errors.New("too large")
	ErrClosed   = errors.New("the lab is closed")
)

// Source is a stream to study. It has either Volumes or Live.
type Source struct {
	Name    string
	Volumes *compare.Volumes
	// Live returns a table that may change. The lab works on a copy.
	Live func() *topic.Table
	// Budgets are the budgets to plan for, in ascending order, with plan.DefaultBudget. If it is
	// nil, the lab chooses them by the size of the source.
	Budgets []int
}

// Lab studies sources. It is safe for concurrent use. Its methods take a source by its index.
type Lab struct {
	sources []Source
	worker  sync.WaitGroup
	viewing chan struct{} // holds a token while a view is computed
	mu      struct {
		sync.Mutex
		studies  []*study // by source; nil if it is not open
		versions int      // studies opened so far
		newest   int      // the source of the last call, whose jobs come first
		wanted   *task    // a plan for which a call waits
		running  *task    // nil if there is no worker
		changed  chan struct{}
		idle     *time.Timer
		closed   bool
	}
}

// task is a job of a study.
type task struct {
	study *study
	job
	cancel context.CancelFunc
}

// New returns a lab. It starts no goroutine.
func New(sources ...Source) *Lab {
	l := &Lab{sources: sources, viewing: make(chan struct{}, 1)}
	l.mu.studies = make([]*study, len(sources))
	l.mu.changed = make(chan struct{})
	return l
}

// Close ends all work and waits for it.
func (l *Lab) Close() {
	l.mu.Lock()
	l.mu.closed = true
	if l.mu.idle != nil {
		l.mu.idle.Stop()
	}
	for i := range l.sources {
		l.dropLocked(i)
	}
	l.mu.Unlock()
	l.worker.Wait()
}

// Refresh forgets the copies of live tables and all that was computed from them.
func (l *Lab) Refresh() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, source := range l.sources {
		if source.Live != nil {
			l.dropLocked(i)
		}
	}
}

func (l *Lab) dropLocked(source int) {
	s := l.mu.studies[source]
	l.mu.studies[source], l.mu.wanted = nil, nil
	if l.mu.running != nil && l.mu.running.study == s {
		l.mu.running.cancel()
	}
	l.notifyLocked()
}

func (l *Lab) notifyLocked() {
	close(l.mu.changed)
	l.mu.changed = make(chan struct{})
}

// openLocked returns the study of a source, and begins it if there is none.
func (l *Lab) openLocked(source int) (*study, error) {
	if l.mu.closed {
		return nil, ErrClosed
	}
	if source < 0 || source >= len(l.sources) {
		return nil, fmt.Errorf("%w: source %d: want 0 to %d", ErrNotFound, source, len(l.sources)-1)
	}
	if l.mu.studies[source] == nil {
		l.mu.versions++
		l.mu.studies[source] = newStudy(l.sources[source], l.mu.versions)
	}
	if l.mu.idle == nil {
		l.mu.idle = time.AfterFunc(idleTime, l.Refresh)
	}
	l.mu.idle.Reset(idleTime)
	l.mu.newest = source
	return l.mu.studies[source], l.mu.studies[source].failed
}

// await calls ready with the lock held, again after each job, until it returns another error than
// ErrPending or the patience is over.
func (l *Lab) await(ctx context.Context, source int, ready func(*study) error) error {
	limit := time.NewTimer(patience)
	defer limit.Stop()
	for {
		l.mu.Lock()
		s, err := l.openLocked(source)
		if err == nil {
			err = ready(s)
			l.startLocked()
		}
		changed := l.mu.changed
		l.mu.Unlock()
		if err != ErrPending {
			return err
		}
		select {
		case <-changed:
		case <-limit.C:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// outcomeLocked returns a plan. If it does not exist yet, it is computed next.
func (l *Lab) outcomeLocked(s *study, c Choice) (outcome, error) {
	if s.tree == nil {
		return outcome{}, ErrPending
	}
	c = normal(c)
	if err := s.check(c); err != nil {
		return outcome{}, err
	}
	made, ok := s.outcomes[c]
	if ok && made.split == nil {
		return made, fmt.Errorf("%w: %s: %s", ErrTooLarge, c.Algorithm, made.row.Problem)
	} else if ok {
		return made, nil
	}
	l.mu.wanted = &task{study: s, job: job{Choice: c}}
	if l.mu.running != nil && l.mu.running.churn {
		l.mu.running.cancel() // it takes long, and stays in its queue
	}
	return made, ErrPending
}

// startLocked starts the worker for the next task, unless it is busy or there is none.
func (l *Lab) startLocked() {
	if l.mu.running != nil {
		return
	}
	t := l.nextLocked()
	if t == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	l.mu.running, t.cancel = t, cancel
	known := t.study.outcomes[t.Choice]
	l.worker.Go(func() {
		defer cancel()
		var record func()
		err := background.Do(func() (err error) {
			record, err = t.study.run(ctx, t.job, known)
			return err
		})
		l.mu.Lock()
		defer l.mu.Unlock()
		if err == nil {
			t.study.queue = slices.DeleteFunc(t.study.queue, func(j job) bool { return j == t.job })
			record()
		}
		l.mu.running = nil
		l.notifyLocked()
		l.startLocked()
	})
}

func (l *Lab) nextLocked() *task {
	if t := l.mu.wanted; t != nil {
		l.mu.wanted = nil
		if _, done := t.study.outcomes[t.Choice]; !done {
			return t
		}
	}
	for i := range l.sources {
		if s := l.mu.studies[(l.mu.newest+i)%len(l.sources)]; s != nil && len(s.queue) > 0 {
			return &task{study: s, job: s.queue[0]}
		}
	}
	return nil
}

// view calls compute at a low priority. One view is computed at a time.
func (l *Lab) view(ctx context.Context, compute func() error) error {
	select {
	case l.viewing <- struct{}{}:
		defer func() { <-l.viewing }()
		return background.Do(compute)
	case <-time.After(4 * patience):
		return ErrPending
	case <-ctx.Done():
		return ctx.Err()
	}
}
