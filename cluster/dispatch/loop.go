package dispatch

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/publish"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/task"
)

const (
	// maxFetches is the number of fetches in one command.
	maxFetches = 1024
	// progressInterval is how often a group's cursor follows a stream that has no jobs for it, so
	// that the group does not hold retention up.
	progressInterval = 2 * time.Second
	// buryPause is the pause after dead letters could not be published.
	buryPause = time.Second
	// minTick is the shortest pause between two commands that only let time pass.
	minTick = 5 * time.Millisecond
)

// waiter is a fetch that waits for jobs.
type waiter struct {
	group.Fetch
	ctx   context.Context
	until time.Time

	done  chan struct{} // closed when token and jobs are set
	token uint64
	jobs  []groups.JobInfo
}

// loop serves one group. It has one command on its way at a time, with all fetches that wait.
type loop struct {
	o        *Options
	group    *groups.Group
	ctx      context.Context
	stop     context.CancelFunc
	arrivals chan *waiter
	wake     chan struct{} // capacity 1: the group has changed, or the stream has a new match
	messages *messages

	// Owned by run.

	scanner scanner
	waiters []*waiter // oldest first
	fed     time.Time // when the last Feed was committed
	tick    time.Time // when the next lease or delay ends; zero if there is none
	// unreadable has the seqs of the dead jobs that could not be read. They wait behind the others.
	unreadable map[uint64]bool
}

func newLoop(ctx context.Context, o *Options, g *groups.Group) *loop {
	l := &loop{o: o, group: g, arrivals: make(chan *waiter, maxFetches),
		wake: make(chan struct{}, 1), messages: &messages{stream: o.Stream},
		unreadable: map[uint64]bool{}}
	l.ctx, l.stop = context.WithCancel(ctx)
	l.scanner = scanner{stream: o.Stream, group: g, messages: l.messages, maxJobs: o.maxJobs,
		wake: func() { task.Kick(l.wake) }}
	return l
}

func (l *loop) run() {
	defer l.scanner.close()
	retry := task.NewRetry(l.o.Log, "handing out the jobs of group "+l.group.Name(),
		20*time.Millisecond, time.Second)
	var buryErr error
	var buryFailed time.Time
	for l.ctx.Err() == nil {
		for len(l.arrivals) > 0 {
			l.waiters = append(l.waiters, <-l.arrivals)
		}
		l.answer(false)
		buried := false
		if buryErr == nil || time.Since(buryFailed) >= buryPause { // the other jobs go on meanwhile
			if buried, buryErr = l.bury(); buryErr != nil {
				buryFailed = time.Now()
			}
		}
		busy, err := l.feed()
		l.answer(true)
		if l.ctx.Err() != nil {
			return
		}
		retry.Note(errors.Join(err, buryErr))
		switch {
		case err != nil:
			l.scanner.close()
			retry.Pause(l.ctx)
		case !busy && !buried:
			l.sleep()
		}
	}
}

// answer ends the fetches that have a lease, or whose callers are gone. If timeouts is true, it
// also ends those whose time is over.
func (l *loop) answer(timeouts bool) {
	now := time.Now()
	l.waiters = slices.DeleteFunc(l.waiters, func(w *waiter) (served bool) {
		w.token, w.jobs, served = l.group.Lease(w.Fetch)
		if served = served || timeouts && !now.Before(w.until); served {
			close(w.done)
		}
		return served || w.ctx.Err() != nil
	})
}

// lease returns the lease of a waiter that is done. It leaves out the jobs that cannot be read, so
// that the others do not lose a delivery with them. It is safe for concurrent use.
func (l *loop) lease(w *waiter) (group.Lease, error) {
	jobs, err := l.messages.deliveries(w.ctx, w.jobs)
	if err != nil {
		if len(jobs) == 0 || w.ctx.Err() != nil {
			return group.Lease{}, err
		}
		l.o.Log.Warn("jobs that cannot be read lose a delivery", "group", l.group.Name(), "jobs",
			len(w.jobs)-len(jobs), "error", err)
	}
	return group.Lease{Token: w.token, Jobs: jobs}, nil
}

// feed commits new jobs, fetches and the passing of time, if there is any of them. It reports
// whether there may be more to do.
func (l *loop) feed() (busy bool, err error) {
	s := l.group.Summary()
	c := group.Command{Op: group.Feed, Name: l.group.Name(), Version: s.Version, To: s.Cursor}
	wanted := 0
	for _, w := range l.waiters {
		if room := l.group.Room(w.Fetch); room > 0 && len(c.Fetches) < maxFetches {
			c.Fetches, wanted = append(c.Fetches, w.Fetch), wanted+room
		}
	}
	if err := l.scanner.fill(&c, &s, max(wanted, 1)-s.Ready); err != nil {
		return false, err
	}
	switch {
	case len(c.Jobs) > 0 || len(c.Refills) > 0 || wanted > 0 && s.Ready > 0:
	case l.timeIsUp(s.NextDue):
	case c.To > s.Cursor && time.Since(l.fed) >= progressInterval:
	default:
		return l.scanner.more, nil
	}
	if err := l.commit(&c, new(record.BatchBuilder)); err != nil {
		return false, err
	}
	l.scanner.committed(&c, l.group.Summary().Version)
	l.fed, l.tick = time.Now(), time.Time{}
	return true, nil
}

// timeIsUp reports whether the log's time has probably reached due. The log may be far ahead of the
// clock. Then its time passes only with entries, so the wait is measured from when it was first
// seen.
func (l *loop) timeIsUp(due int64) bool {
	if due == math.MaxInt64 {
		l.tick = time.Time{}
		return false
	}
	now := time.Now()
	left := time.Duration(due - max(l.o.Clock().UnixNano(), l.o.Stream.Machine().LastTime()))
	if at := now.Add(max(left, minTick-now.Sub(l.fed))); l.tick.IsZero() || at.Before(l.tick) {
		l.tick = at
	}
	return !now.Before(l.tick)
}

// sleep waits until there may be something to do.
func (l *loop) sleep() {
	wait := progressInterval
	if !l.tick.IsZero() {
		wait = min(wait, time.Until(l.tick))
	}
	for _, w := range l.waiters {
		wait = min(wait, time.Until(w.until))
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case w := <-l.arrivals:
		l.waiters = append(l.waiters, w)
	case <-l.wake:
	case <-timer.C:
	case <-l.ctx.Done():
	}
}

// commit commits a command with the records that b has. If it has any, b must have begun with this
// command, and their topic number record.NewTopic stands for topics[0].
func (l *loop) commit(c *group.Command, b *record.BatchBuilder, topics ...string) error {
	if b.Count() == 0 {
		b.ResetCommand(nil, c.Append(nil))
	}
	r, err := publish.Await(l.ctx, l.o.Submit, b.Finish(record.ProducerID{}, 0, 0, true), topics)
	if err == nil && r.Code != fsm.OK {
		return &stream.Refusal{Code: r.Code}
	}
	return err
}
