package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/units"
)

func (a *app) benchProcessorCmd() *cobra.Command {
	var o load.ProcessOptions
	cmd := &cobra.Command{
		Use:   "processor",
		Short: "Measure how many messages one processor handles",
		Long: `Publish generated messages to a running cluster. Then run them through one
processor, which publishes an output for each hundred, and check that every
output is in the stream once. Only the processing is timed, up to the
acknowledgement of its last commit.

The messages stay in bench/** and bench-outputs. The processor is removed at the
end. Nothing else may publish to these topics meanwhile.`,
		Example: "  cantus bench processor --msgs 100000 --size 128",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Connect, err = a.clientOptions(cmd.Context(), "cantus bench"); err != nil {
				return err
			}
			bar := a.Progress(2*o.Messages, "publishing, then processing")
			o.Name, o.Progress, o.Note = benchName(), bar.Add, a.note
			r, err := load.Process(cmd.Context(), o)
			bar.Finish()
			if err == nil {
				err = a.printProcessed(r)
			}
			return a.endBenchProcessor(cmd.Context(), o.Name, err)
		},
	}
	f := cmd.Flags()
	f.Int64Var(&o.Messages, "msgs", 1_000_000, "number of messages")
	f.IntVar(&o.Size, "size", 128, "payload size in bytes")
	f.IntVar(&o.Topics, "topics", 1000, "number of topics")
	bound(f, "msgs", &o.Messages, 1, 1e15)
	bound(f, "size", &o.Size, 1, client.MaxPayload)
	bound(f, "topics", &o.Topics, 1, load.MaxTopics)
	return cmd
}

// endBenchProcessor removes the processor of a benchmark that has ended with err.
func (a *app) endBenchProcessor(ctx context.Context, name string, err error) error {
	_, removal := a.removeProcessor(context.WithoutCancel(ctx), name, 0)
	return errors.Join(err, leftBehind("processor", name, removal))
}

func (a *app) printProcessed(r load.ProcessResult) error {
	if a.JSON {
		return a.Object(r)
	}
	a.Fields(
		[2]string{"messages", fmt.Sprintf("%d (%d from history)", r.Messages, r.FromHistory)},
		[2]string{"outputs", fmt.Sprintf("%d, each once and in order", r.Outputs)},
		[2]string{"commits", fmt.Sprint(r.Commits)},
		[2]string{"elapsed", units.Millis(msDuration(r.ElapsedMS))},
		[2]string{"rate", units.Rate(r.PerSecond)},
	)
	return nil
}
