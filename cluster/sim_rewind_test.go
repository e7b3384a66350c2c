package cluster

import (
	"context"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/group"
	trace "github.com/cantus-bus/cantus/jepsen/history"
)

// rewindGroup rewinds a group again and again until ctx ends, with one of 35 seeds. Package check
// wants each job to end once, so this client judges for itself: every message is a job, and it is
// the only member, so it knows which seq comes next.
func (c *simCluster) rewindGroup(ctx context.Context, seed uint64) {
	if seed%35 != 8 {
		return
	}
	w := &simWorker{simCommander: simCommander{c.newPublisher(35, seed), true}, group: "rewound",
		fetch: group.Fetch{Member: "m", Number: 1, Count: 1}}
	configure := group.Command{Op: group.Configure, Config: group.Config{Filters: []string{"**"},
		Lease: time.Minute, Deliveries: group.MaxJobs, MaxInFlight: 1, MaxPerMember: 1,
		DeadLetters: "dead/rewound"}}
	for ctx.Err() == nil && !w.succeeds(ctx, configure) {
		w.pause(ctx, simPause)
	}
	held := group.Item{Seq: 1} // the last job that the member got
	for ; ctx.Err() == nil; w.pause(ctx, simPause) {
		var head uint64
		w.inspect(ctx, func(m *fsm.Machine) { head = m.LastSeq() })
		to := w.rng.Uint64N(head + 1)
		if w.rng.IntN(2) == 0 {
			to = held.Seq - 1
		}
		if w.succeeds(ctx, group.Command{Op: group.Rewind, To: to}) {
			held = w.workAfter(ctx, to, held)
		}
	}
}

// workAfter checks the first jobs after a rewind to a seq, and that the lease old is over. It
// returns the last job, for which it has sent no ack if all went well.
func (w *simWorker) workAfter(ctx context.Context, to uint64, old group.Item) (held group.Item) {
	ack := func(j group.Item) bool {
		return w.succeeds(ctx, group.Command{Op: group.Settle, Items: []group.Item{j}})
	}
	held = old
	for seq := to + 1; seq <= to+3 && ctx.Err() == nil; {
		l, err := w.ask(ctx)
		if err == nil && l.Token != 0 {
			w.fetch.Number++
		}
		if len(l.Jobs) == 0 {
			w.pause(ctx, simPause)
			continue
		}
		held = group.Item{Seq: l.Jobs[0].Seq, Token: l.Token}
		w.c.countIf(simSeenRewound, true)
		if held.Seq != seq {
			w.c.t.Errorf("after a rewind to %d: job %d, want %d", to, held.Seq, seq)
		}
		if seq == to+1 && ack(old) {
			w.c.t.Errorf("after a rewind to %d: the old lease %+v still holds", to, old)
		}
		if seq++; seq <= to+3 && !ack(held) {
			break
		}
	}
	return held
}

func (w *simWorker) succeeds(ctx context.Context, c group.Command) bool {
	outcome, _ := w.command(ctx, c, nil)
	return outcome == trace.OK
}
