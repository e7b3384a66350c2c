package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

func (a *app) planCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Show or plan how history is split into stores",
		Long: `Show or plan how history is split into stores. On disk, the messages of a large
partition are split by topic into several stores, so that a reader of a few
topics reads little else. A partition is all topics with the same first two
segments. A plan says which topics share a store.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	run := &cobra.Command{
		Use:   "run",
		Short: "Ask the leader to plan the sealed windows that have no plan yet",
		Long: `Ask the leader to plan the sealed windows that have no plan yet. A window is a
range of the stream that becomes one file. It is sealed when it is complete.
The leader also does this by itself.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runPlan(cmd.Context()) },
	}
	cmd.AddCommand(a.planShowCmd(), run)
	return cmd
}

func (a *app) planShowCmd() *cobra.Command {
	var q httpapi.PlanQuery
	var limit int
	cmd := &cobra.Command{
		Use:   "show [PARTITION]",
		Short: "Show the stores of the split partitions",
		Long: `Show the stores of one partition, such as shop/berlin, in all generations. Each
plan begins a generation. Without PARTITION, show the stores of the split
partitions in the newest generation, sorted by name.

A long list is shown in pages. With --json it is complete, unless --limit is
given.`,
		Example: "  cantus plan show shop/berlin",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				q.Topic = args[0]
			}
			if !a.JSON || cmd.Flags().Changed("limit") {
				q.Limit = limit
			}
			list, err := httpapi.GetPlans(q, func(path string, v any) error {
				return a.get(cmd.Context(), a.timeout, path, v)
			})
			if err != nil {
				return err
			}
			return a.printPlans(list, q)
		},
	}
	cmd.Flags().IntVar(&limit, "limit", 100, "partitions or generations to show; 0: all")
	bound(cmd.Flags(), "limit", &limit, 0, 1_000_000)
	cmd.Flags().StringVar(&q.After, "after", "", "continue where the page before ended")
	return cmd
}

func (a *app) printPlans(list httpapi.PlanList, q httpapi.PlanQuery) error {
	if a.JSON {
		return a.Object(list)
	}
	var rows [][]any
	for _, p := range list.Partitions {
		for _, s := range p.Stores {
			rows = append(rows,
				[]any{p.Partition, p.Generation, s.Store, units.Count(int64(s.Messages)),
					units.Size(int64(s.Bytes)), shortened(s.Prefixes)})
		}
	}
	if len(rows) == 0 && q.After == "" {
		if q.Topic == "" {
			a.Note("no partition is split yet")
		} else {
			a.Note("no plan has messages of the partition of %s: "+
				`"cantus plan show" lists those that are split`, q.Topic)
		}
		return nil
	}
	a.Table([]string{"partition", "generation", "store", "messages", "bytes", "prefixes"},
		[]int{1, 2, 3, 4}, rows)
	if list.Next != "" {
		a.Note("there is more: continue with --after %q", list.Next)
	}
	return nil
}

// shortened returns the first few prefixes of a store as text.
func shortened(prefixes []string) string {
	const most = 3
	if len(prefixes) <= most {
		return strings.Join(prefixes, ", ")
	}
	return strings.Join(prefixes[:most], ", ") + " and " + units.Count(int64(len(prefixes)-most)) +
		" more"
}

func (a *app) runPlan(ctx context.Context) error {
	var run httpapi.PlanRun
	err := a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		return c.Post(ctx, "/v1/plan", struct{}{}, &run)
	})
	if err != nil {
		return err
	}
	return a.printRun(run)
}

func (a *app) printRun(run httpapi.PlanRun) error {
	if a.JSON {
		return a.Object(run)
	}
	if len(run.Generations) == 0 {
		a.Note("nothing to plan: no window was sealed since the last plan")
		return nil
	}
	rows := make([][]any, len(run.Generations))
	for i, g := range run.Generations {
		rows[i] = []any{g.Generation, g.FirstWindow, g.LastWindow, g.Split}
	}
	a.Table([]string{"generation", "first window", "last window", "split partitions"},
		[]int{0, 1, 2, 3}, rows)
	return nil
}
