package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/units"
)

func (a *app) benchCheckpointCmd() *cobra.Command {
	var o load.CheckpointOptions
	cmd := &cobra.Command{
		Use:   "checkpoint",
		Short: "Measure how much a large checkpoint delays a publisher",
		Long: `Publish to a running cluster at a steady rate, and measure the latency: while a
processor saves a checkpoint of random bytes, and as long again without one.

The messages stay in bench/**. The processor and its checkpoints are removed at
the end.`,
		Example: "  cantus bench checkpoint --size 1000000 --rounds 2",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Connect, err = a.clientOptions(cmd.Context(), "cantus bench"); err != nil {
				return err
			}
			bar := a.Progress(int64(o.Rounds), "saving checkpoints")
			o.Name, o.Progress = benchName(), bar.Add
			r, err := load.Checkpoint(cmd.Context(), o)
			bar.Finish()
			if err == nil {
				err = a.printCheckpointed(r)
			}
			return a.endBenchProcessor(cmd.Context(), o.Name, err)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.State, "size", 160_000_000, "size of a checkpoint in bytes")
	f.IntVar(&o.Rounds, "rounds", 4, "number of checkpoints")
	f.Float64Var(&o.Rate, "rate", 50_000, "messages per second, of 128 bytes")
	bound(f, "size", &o.State, 1, 1<<30)
	bound(f, "rounds", &o.Rounds, 1, 1000)
	bound(f, "rate", &o.Rate, 1, 1e9)
	return cmd
}

func (a *app) printCheckpointed(r load.CheckpointResult) error {
	if a.JSON {
		return a.Object(r)
	}
	latency := func(r load.Result) string {
		return fmt.Sprintf("ack p50 %s, p99 %s, at %s", units.Millis(msDuration(r.P50MS)),
			units.Millis(msDuration(r.P99MS)), units.Rate(r.PerSecond))
	}
	a.Fields(
		[2]string{"a checkpoint", units.Millis(msDuration(r.SaveMS))},
		[2]string{"meanwhile", latency(r.Saving)},
		[2]string{"without", latency(r.Quiet)},
		[2]string{"ratio of p99", fmt.Sprintf("%.2f", r.P99Ratio)},
	)
	return nil
}
