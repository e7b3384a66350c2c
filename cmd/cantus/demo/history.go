package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// planOnce makes the leader plan the windows that were sealed since the last plan. The nodes then
// rewrite them into stores in the background.
func (r *run) planOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	made, err := r.requestPlan(ctx)
	if err != nil {
		return fmt.Errorf("plan history: %w", err)
	}
	for _, g := range made.Generations {
		r.o.Say("the leader planned windows %d to %d: it splits %d partitions into stores",
			g.FirstWindow, g.LastWindow, g.Split)
	}
	return nil
}

// requestPlan requests a plan, and repeats the request while the cluster is too busy to answer in
// time. A repeated request changes nothing.
func (r *run) requestPlan(ctx context.Context) (made httpapi.PlanRun, err error) {
	for {
		err = r.control.Post(ctx, "/v1/plan", struct{}{}, &made)
		var refused *control.Refused
		if !errors.As(err, &refused) || refused.Status != http.StatusServiceUnavailable {
			return made, err
		}
		if !pause.For(ctx, pollInterval) {
			return made, err
		}
	}
}

// planHistory plans the remaining windows, waits until all nodes have rewritten them, and records
// the size of history.
func (r *run) planHistory(ctx context.Context) error {
	if err := r.planOnce(ctx); err != nil {
		return err
	}
	for _, n := range r.nodes.list {
		h, err := waitForHistory(ctx, n)
		if err != nil {
			return err
		}
		r.result.HistoryFiles, r.result.HistoryBytes, r.result.Windows = h.Files, h.Bytes, h.Windows
	}
	plans, err := httpapi.GetPlans(httpapi.PlanQuery{}, func(path string, v any) error {
		return r.control.Get(ctx, path, v)
	})
	if err != nil {
		return fmt.Errorf("list plans: %w", err)
	}
	for _, p := range plans.Partitions {
		r.result.Stores += len(p.Stores)
	}
	r.o.Say("each node has %s of history in %d files: %d windows, %d stores of split partitions",
		units.Size(r.result.HistoryBytes), r.result.HistoryFiles, r.result.Windows,
		r.result.Stores)
	return nil
}

// waitForHistory waits until a node has written all sealed windows and all planned stores.
func waitForHistory(ctx context.Context, n *node) (*report.HistoryStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	c, err := control.New([]string{n.config.Listen.HTTP})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for {
		var s report.Status
		if err := c.Get(ctx, "/v1/status", &s); err != nil {
			return nil, fmt.Errorf("history of node %s: %w", n.name, err)
		}
		if h := s.History; h != nil && h.PendingWindows == 0 && h.PendingGenerations == 0 {
			return h, nil
		}
		if !pause.For(ctx, pollInterval) {
			return nil, fmt.Errorf("history of node %s: windows or generations are pending: %w",
				n.name, ctx.Err())
		}
	}
}
