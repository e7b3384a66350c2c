// Package dispatch hands out the jobs of groups. It runs on the leader. It reads the stream, tells
// the state machine about new jobs and waiting members, and publishes dead letters. All decisions
// are made by the state machine, so a dispatcher keeps nothing that another could not find again.
package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/cluster/publish"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/task"
)

// Options are what a Dispatcher needs. All exported fields are required.
type Options struct {
	Stream *stream.Stream
	Submit func(context.Context, *publish.Submission) error
	Clock  func() time.Time // that of the log's entries
	Log    hclog.Logger

	maxJobs int // group.MaxJobs; only tests lower it
}

// Dispatcher serves all groups while Run runs. All methods are safe for concurrent use.
type Dispatcher struct {
	o     Options
	table *groups.Table
	loops sync.WaitGroup

	mu struct {
		sync.Mutex
		ctx    context.Context  // of Run; nil while it does not run
		byName map[string]*loop // Invariant: empty while ctx is nil
	}
}

// New returns the dispatcher of a stream. A stream can have only one.
func New(o Options) *Dispatcher {
	o.maxJobs = group.MaxJobs
	d := &Dispatcher{o: o, table: o.Stream.Machine().Groups()}
	d.mu.byName = map[string]*loop{}
	d.table.Watch(func(name string) {
		if l := d.loopOf(name); l != nil {
			task.Kick(l.wake)
		}
	})
	return d
}

// Run serves the groups until ctx ends. The node must have applied everything that was committed
// before, and must be the leader. Only one Run may be active at a time.
func (d *Dispatcher) Run(ctx context.Context) {
	d.mu.Lock()
	d.mu.ctx = ctx
	d.mu.Unlock()
	for _, g := range d.table.All() {
		d.loopOf(g.Name())
	}
	<-ctx.Done()
	d.mu.Lock()
	d.mu.ctx = nil
	clear(d.mu.byName)
	d.mu.Unlock()
	d.loops.Wait()
}

// loopOf returns the loop of a group. It starts the loop of a new group, and stops that of one that
// was removed. A group that was rewound gets a new loop, so nothing that the old one has read is
// used. loopOf returns nil if there is no such group, or if Run does not run.
func (d *Dispatcher) loopOf(name string) *loop {
	d.mu.Lock()
	defer d.mu.Unlock()
	g, l := d.table.Get(name), d.mu.byName[name]
	if l != nil && l.group != g {
		l.stop()
		delete(d.mu.byName, name)
		l = nil
	}
	if l == nil && g != nil && d.mu.ctx != nil {
		l = newLoop(d.mu.ctx, &d.o, g)
		d.mu.byName[name] = l
		d.loops.Go(l.run)
	}
	return l
}

// Fetch returns the lease of a valid fetch. It has no jobs if none is ready within wait. If this
// fetch was served before, Fetch returns what is left of that lease. The error is that of ctx, a
// *stream.Refusal, or that no job of the lease can be read; the caller may then try again.
func (d *Dispatcher) Fetch(ctx context.Context, name string, f group.Fetch,
	wait time.Duration) (group.Lease, error) {
	until := time.Now().Add(wait)
	for l := d.loopOf(name); l != nil && l.ctx.Err() == nil; l = d.loopOf(name) {
		w := &waiter{Fetch: f, ctx: ctx, until: until, done: make(chan struct{})}
		select {
		case l.arrivals <- w:
		case <-l.ctx.Done():
		case <-ctx.Done():
		}
		select {
		case <-w.done:
			return l.lease(w)
		case <-l.ctx.Done(): // after a rewind, the fetch goes on in the next loop
		case <-ctx.Done():
			return group.Lease{}, ctx.Err()
		}
	}
	return group.Lease{}, d.notServed(name)
}

// notServed returns the error for a group that has no loop.
func (d *Dispatcher) notServed(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.ctx != nil && d.mu.ctx.Err() == nil && d.table.Get(name) == nil {
		return stream.Refuse(fsm.UnknownGroup, "there is no group %.140q", name)
	}
	return stream.Refuse(fsm.NotLeader, "only the leader hands out jobs")
}
