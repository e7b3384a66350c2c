package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

func (a *app) benchSplitCmd() *cobra.Command {
	o := compare.Options{Budget: plan.DefaultBudget, MaxStores: plan.DefaultMaxStores}
	var names []string
	var least string
	cmd := &cobra.Command{
		Use:   "split [FILE]",
		Short: "Compare ways to split the topics of a recorded stream into stores",
		Long: `Split the topics of a recorded stream into stores with several algorithms, and
show what reads then cost. "adaptive" is the algorithm of the broker. Stores
belong to partitions. A partition is all topics with the same first two
segments. Without FILE, use the built-in sample.

Amplification is the size of all stores that are read, divided by the size of
the wanted messages. A store is always read whole. "amplification" is for one
read of every topic; "with subtrees" adds one read of every subtree.

Churn is the share of bytes whose store changes from one plan to the next: from
day to day over the last 7 days, and between eighths of the stream's duration.`,
		Example: `  cantus bench split
  cantus bench split stream.tsv.gz --budget 4 --algorithms adaptive,hash --json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(names) == 1 && names[0] == "all" {
				names = compare.Names()
			}
			if err := checkSplit(&o, names, least); err != nil {
				return usageError{err}
			}
			stream, err := a.readVolumes(cmd.Context(), recordings(args)[0])
			if err != nil {
				return err
			}
			bar := a.Progress(int64(compare.Steps(len(names))), "planning")
			rows, err := compare.Run(cmd.Context(), stream, names, o, func() { bar.Add(1) })
			bar.Finish()
			if err != nil {
				return err
			}
			return a.printSplit(rows)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Budget, "budget", o.Budget,
		"stores that each partition adds to the budget; at most one per topic")
	f.IntVar(&o.MaxStores, "max-stores", o.MaxStores,
		"maximum number of stores that one partition gets from a shared budget")
	f.StringVar(&least, "min-store", "0",
		"smallest size that is still split, such as 64KiB")
	f.StringSliceVar(&names, "algorithms", []string{"all"},
		"all, or some of "+strings.Join(compare.Names(), ", "))
	return cmd
}

// recordings returns the recordings in the files, or the built-in sample if there are none.
func recordings(files []string) (list []dataset.Recording) {
	if len(files) == 0 {
		return []dataset.Recording{dataset.Sample()}
	}
	for _, path := range files {
		list = append(list, dataset.File(path))
	}
	return list
}

// readVolumes reads a recording with a progress bar.
func (a *app) readVolumes(ctx context.Context, r dataset.Recording) (*compare.Volumes, error) {
	bar := a.Progress(-1, "reading "+r.Name)
	defer bar.Finish()
	return compare.Read(ctx, r, bar.Set)
}

// checkSplit parses the least size of a store into o, and validates o and the names.
func checkSplit(o *compare.Options, names []string, least string) error {
	size, err := units.ParseSize(least)
	if err != nil {
		return fmt.Errorf("--min-store: %w", err)
	}
	o.MinStoreBytes = uint64(size)
	if err := o.Validate(); err != nil {
		return err
	}
	return compare.CheckNames(names)
}

func (a *app) printSplit(rows []compare.Row) error {
	if a.JSON {
		return a.Object(map[string]any{"rows": rows})
	}
	header := []string{"algorithm", "stores", "read", "amplification", "with subtrees",
		"largest store", "fan-in", "max fan-in", "rules", "plan ms", "churn/day", "churn/eighth"}
	cells := make([][]any, len(rows))
	for i, r := range rows {
		cells[i] = []any{
			r.Algorithm, r.Stores, units.Size(int64(min(r.ReadCost, 1<<62))),
			fmt.Sprintf("%.1f", r.Amplification), fmt.Sprintf("%.1f", r.AllReads),
			units.Size(int64(r.MaxStoreBytes)), fmt.Sprintf("%.2f", r.FanInMean), r.FanInMax,
			r.Rules, fmt.Sprintf("%.1f", r.PlanMS), percent(r.Churn), percent(r.ChurnEighths),
		}
	}
	a.Table(header, []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, cells)
	return nil
}

func percent(share float64) string { return fmt.Sprintf("%.2f%%", share*100) }
