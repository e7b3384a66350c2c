package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	trace "github.com/cantus-bus/cantus/jepsen/history"
)

const (
	simLease  = 300 * time.Millisecond
	simPoison = 23 // each member gives back the jobs whose ids are multiples of this
)

// simGroup has two keys.
var simGroup = trace.Group{Name: "workers", Filters: []string{"app/a", "app/b/c"}, OrderBy: 2,
	Deliveries: 3, DeadLetters: "dead/workers"}

// simGroups returns the groups of a run. One of 35 seeds has one, and none of these a processor.
func simGroups(seed uint64) []trace.Group {
	if seed%35 != 3 {
		return nil
	}
	return []trace.Group{simGroup}
}

// simWorker is a client that joins the group again and again, each time as a new member.
type simWorker struct {
	simCommander
	group   string
	careful bool // it neither oversleeps, nor leaves, nor vanishes
	lives   int
	fetch   group.Fetch // the next one
}

// simJob is a job that was leased.
type simJob struct{ id, seq, token uint64 }

// startGroups starts three workers that run until ctx ends, if the seed has a group. finish waits
// for them, and then ends the remaining jobs.
func (c *simCluster) startGroups(ctx context.Context, seed uint64) (finish func()) {
	if len(simGroups(seed)) == 0 {
		return func() {}
	}
	var workers sync.WaitGroup
	workers.Go(func() { c.newPublisher(34, seed).burst(ctx) })
	for i := range 3 {
		w := &simWorker{simCommander: simCommander{c.newPublisher(30+i, seed), i > 0},
			group: simGroup.Name}
		workers.Go(func() { w.work(ctx) })
	}
	return func() {
		workers.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), simPatience)
		defer cancel()
		last := &simWorker{simCommander: simCommander{c.newPublisher(33, seed), true},
			group: simGroup.Name, careful: true}
		last.catchUp(ctx)
	}
}

// burst publishes so many jobs of one key in a row that the key is parked.
func (p *simPublisher) burst(ctx context.Context) {
	const batch = 17 // fits into a chunk of the tip
	for sent := 0; sent <= groups.MaxQueued && ctx.Err() == nil; {
		if p.epoch == 0 && !p.open(ctx) {
			continue
		}
		e := &trace.Publish{}
		for range batch {
			e.Messages = append(e.Messages,
				trace.Sent{ID: p.c.nextID(), Topic: simGroup.Filters[0]})
		}
		p.publish(ctx, e)
		sent += batch
	}
}

// work joins and handles jobs until ctx ends.
func (w *simWorker) work(ctx context.Context) {
	for w.join(ctx) {
		for ctx.Err() == nil && w.step(ctx) {
		}
	}
}

// catchUp handles jobs until the group needs none of the messages so far, or until ctx ends.
func (w *simWorker) catchUp(ctx context.Context) {
	if !w.join(ctx) {
		return
	}
	head, known := uint64(0), false
	for ; ctx.Err() == nil; w.step(ctx) {
		if !known {
			w.inspect(ctx, func(m *fsm.Machine) { head, known = m.LastSeq(), true })
		}
		if p := w.target(); p != nil && known {
			g := p.node.Stream().Machine().Groups().Get(simGroup.Name)
			if g != nil && g.Needs() >= head {
				return
			}
		}
	}
}

// join configures the group and takes a new name. It tries until ctx ends.
func (w *simWorker) join(ctx context.Context) bool {
	w.lives++
	w.fetch = group.Fetch{Member: fmt.Sprint(w.name, "-", w.lives), Number: 1, Count: 2}
	configure := group.Command{Op: group.Configure, Config: group.Config{Filters: simGroup.Filters,
		OrderBy: simGroup.OrderBy, Lease: simLease, Deliveries: simGroup.Deliveries,
		Backoff: time.Millisecond, MaxBackoff: simPause, MaxInFlight: 2, MaxPerMember: 2,
		DeadLetters: simGroup.DeadLetters}}
	for ; ctx.Err() == nil; w.pause(ctx, simPause) {
		if outcome, _ := w.command(ctx, configure, nil); outcome == trace.OK {
			return true
		}
	}
	return false
}

// command executes a command for the group. It first opens the producer, if that is necessary.
func (w *simWorker) command(ctx context.Context, c group.Command,
	outputs []trace.Output) (trace.Outcome, fsm.Code) {
	if w.numbered && w.epoch == 0 {
		w.open(ctx) // if this fails, execute refuses the command
	}
	c.Name = w.group
	return w.execute(ctx, &c, outputs)
}

// step fetches jobs and handles them. It returns false if the member has left or vanished.
func (w *simWorker) step(ctx context.Context) bool {
	for _, j := range w.lease(ctx) {
		switch n := w.rng.IntN(50); {
		case j.id%simPoison == 0:
			w.settle(ctx, j, trace.Nak)
		case w.careful || n >= 10:
			w.settle(ctx, j, trace.Ack)
		case n == 0:
			return false
		case n == 1:
			w.c.record(&trace.Leave{At: w.c.now(), Group: simGroup.Name, Member: w.fetch.Member})
			w.command(ctx, group.Command{Op: group.Leave, Member: w.fetch.Member}, nil)
			return false
		case n < 5:
			w.pause(ctx, 2*simLease)
			w.settle(ctx, j, trace.Ack)
		default: // the ack is late, except after Extend
			w.settle(ctx, j, []trace.Action{trace.Nak, trace.Nak, trace.Extend, trace.Term}[n%4])
			w.pause(ctx, simPause/10)
			w.settle(ctx, j, trace.Ack)
		}
	}
	return true
}

// lease sends the next fetch once, and records its jobs. Sometimes it drops the answer.
func (w *simWorker) lease(ctx context.Context) (jobs []simJob) {
	l, err := w.ask(ctx)
	if err != nil || l.Token == 0 || !w.careful && w.rng.IntN(16) == 0 {
		w.pause(ctx, simPause)
		return nil
	}
	w.fetch.Number++
	e := &trace.Lease{At: w.c.now(), Group: simGroup.Name, Member: w.fetch.Member, Token: l.Token}
	for _, d := range l.Jobs {
		id, _, _ := trace.ParsePayload(d.Record.Payload())
		e.Jobs = append(e.Jobs, trace.Job{Attempt: d.Attempt,
			Found: trace.Found{Seq: d.Record.Seq(), Topic: d.Topic, ID: id}})
		jobs = append(jobs, simJob{id, d.Seq, l.Token})
	}
	if len(jobs) > 0 {
		w.c.record(e)
	}
	return jobs
}

// ask sends the next fetch to the leader. The lease has no token if there is no answer.
func (w *simWorker) ask(ctx context.Context) (group.Lease, error) {
	n := w.c.leader()
	if n == nil {
		return group.Lease{}, nil
	}
	proc := n.acquire()
	if proc == nil {
		return group.Lease{}, nil
	}
	defer proc.readers.Done()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	l, err := proc.node.Fetch(ctx, w.group, w.fetch, simLease)
	select {
	case <-proc.dead:
		return group.Lease{}, nil
	default:
	}
	if g := proc.node.Stream().Machine().Groups().Get(simGroup.Name); g != nil {
		w.c.countIf(simSeenParked, g.Summary().Parked > 0)
	}
	return l, err
}

var simActions = map[trace.Action]group.Action{trace.Ack: group.Ack, trace.Nak: group.Nak,
	trace.Extend: group.Extend, trace.Term: group.Term}

// settle carries out an action and records it. Three of four acks have an output.
func (w *simWorker) settle(ctx context.Context, j simJob, action trace.Action) {
	e := &trace.Settle{Group: simGroup.Name, Action: action, Job: j.id, Token: j.token,
		Invoke: w.c.now()}
	if action == trace.Ack && w.rng.IntN(4) > 0 {
		e.Outputs = []trace.Output{{Input: j.id,
			Sent: trace.Sent{ID: w.c.nextID(), Topic: simOutputs}}}
	}
	var code fsm.Code
	e.Outcome, code = w.command(ctx, group.Command{Op: group.Settle,
		Items: []group.Item{{Action: simActions[action], Seq: j.seq, Token: j.token}}}, e.Outputs)
	if e.Return = w.c.now(); e.Outcome != trace.OK {
		e.Code = code.String()
	}
	w.c.record(e)
	w.c.countIf(simSeenLate, code == fsm.Late)
}
