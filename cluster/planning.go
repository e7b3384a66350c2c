package cluster

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/subtree/plan"
)

const (
	// planInterval is how often a leader checks whether there is something to plan. A check is
	// cheap: it reads two variables.
	planInterval = time.Second
	// planRetryMax is the longest pause after a plan that failed. A plan is expensive: it reads the
	// directories of many files.
	planRetryMax = time.Minute
)

// keepPlanning plans how history is split, whenever enough windows are archived, until ctx ends.
func (l *leadership) keepPlanning(ctx context.Context) {
	if l.stream.History() == nil || l.opts.History.PlanWindows < 0 {
		return
	}
	retry := task.NewRetry(l.log, "planning how history is split", 2*planInterval, planRetryMax)
	retry.Repeat(ctx, planInterval, func() error {
		_, err := l.plan(ctx, stream.PlanRequest{MinWindows: uint64(l.opts.History.PlanWindows),
			UpTo: math.MaxUint64})
		return err
	})
}

// PlanNow plans all sealed windows that are not planned yet, and merges generations if necessary.
// It first waits until these windows are archived here. It returns the new generations, if there
// are any; none of them is in place. If this node does not lead, PlanNow returns a stream.Refusal
// with fsm.NotLeader.
func (n *Node) PlanNow(ctx context.Context) ([]fsm.Generation, error) {
	switch {
	case n.stream.History() == nil:
		return nil, stream.Refuse(fsm.Invalid, "this node keeps no history: make another one lead")
	case !n.proposer.Leads():
		return nil, stream.Refuse(fsm.NotLeader, "this node does not lead")
	}
	defer n.stream.Hurry()()
	sealed := stream.LastWindow(n.stream.Machine()).Number
	if err := n.stream.AwaitArchived(ctx, sealed); err != nil {
		return nil, fmt.Errorf("cluster: plan: window %d is not archived yet: %w", sealed, err)
	}
	return n.plan(ctx, stream.PlanRequest{MinWindows: 1, UpTo: sealed, Rewrite: true})
}

// plan commits plans as long as the stream has one for r. It fills in the options of r.
func (n *Node) plan(ctx context.Context, r stream.PlanRequest) (made []fsm.Generation, err error) {
	if err := n.planLock.acquire(ctx); err != nil {
		return nil, err
	}
	defer n.planLock.release()
	r.InPlaceWindows = uint64(max(n.opts.History.InPlaceWindows, 0))
	r.Split = plan.Options{
		Budget:        n.opts.History.StoresPerPartition,
		MinStoreBytes: n.opts.History.MinStoreBytes,
	}
	r.OtherReads = func() []demand.Counts { return n.asker.ReadCounts(ctx, n.aliveIDs()) }
	for {
		start := time.Now()
		g, ok, err := n.stream.NextPlan(r)
		if !ok || err != nil {
			return made, err
		}
		if err := n.commitPlan(ctx, g); err != nil {
			return made, err
		}
		n.log.Info("planned how history is split", "generation", g.Number, "first_window",
			g.FirstWindow, "last_window", g.LastWindow, "split_partitions", len(g.Plans),
			"in_place", g.InPlace, "took", time.Since(start).Round(time.Millisecond))
		made = append(made, g)
	}
}

func (n *Node) commitPlan(ctx context.Context, g fsm.Generation) error {
	r, err := n.command(ctx, record.KindPlan, fsm.PlanBody(g))
	if err != nil {
		return err
	}
	if r.Code != fsm.OK {
		return stream.Refuse(r.Code, "the plan of generation %d was refused: %v", g.Number, r.Code)
	}
	return nil
}
