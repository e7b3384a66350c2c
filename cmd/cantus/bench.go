package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/dataset"
)

func (a *app) benchCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure performance",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.benchPublishCmd(), a.benchTipCmd(), a.benchSplitCmd(), a.benchRecoverCmd(),
		a.benchProcessorCmd(), a.benchCheckpointCmd(), a.benchGroupCmd())
	return cmd
}

// benchResult is what bench publish prints as JSON. Errors is the same number as Refused.
type benchResult struct {
	load.Result
	Errors int64 `json:"errors"`
}

func (a *app) benchPublishCmd() *cobra.Command {
	var o load.PublishOptions
	var payload string
	var linger time.Duration
	cmd := &cobra.Command{
		Use:   "publish",
		Short: "Publish to a running cluster and measure throughput and latency",
		Long: `Publish generated messages to a running cluster, and measure throughput and
latency. Latency is the time from the call to the acknowledgement.`,
		Example: `  cantus bench publish --clients 4 --msgs 100000 --size 128
  cantus bench publish --clients 1 --msgs 2000 --inflight 1   # one at a time`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if o.Payload, err = dataset.ParsePayloadKind(payload); err != nil {
				return usageError{err}
			}
			o.Linger = linger
			if o.Connect, err = a.clientOptions(cmd.Context(), "cantus bench"); err != nil {
				return err
			}
			bar := a.Progress(o.Messages, "publishing")
			o.Progress = bar.Add
			o.Note = a.note
			r, err := load.Publish(cmd.Context(), o)
			bar.Finish()
			if err != nil {
				return err
			}
			return a.printLoad(r, benchResult{r, r.Refused})
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Clients, "clients", 4, "number of connections, each with its own producer")
	f.Int64Var(&o.Messages, "msgs", 1_000_000, "total number of messages")
	f.IntVar(&o.Size, "size", 128, "payload size in bytes")
	f.IntVar(&o.Topics, "topics", 1000,
		"number of topics; each client cycles through its share of them")
	f.StringVar(&payload, "payload", "text",
		"text (JSON events, compressible) or random (incompressible)")
	f.IntVar(&o.Inflight, "inflight", 4000,
		"messages in flight per client; 0: the client's default, 1: one at a time")
	f.IntVar(&o.Batch, "batch", 0, "batch size in bytes; 0: the client's default")
	f.DurationVar(&linger, "linger", 0,
		"how long the client waits to fill a batch; 0: the client's default")
	f.Float64Var(&o.Rate, "rate", 0, "total messages per second; 0: as fast as possible")
	bound(f, "clients", &o.Clients, 1, load.MaxClients)
	bound(f, "msgs", &o.Messages, 1, 1e15)
	bound(f, "size", &o.Size, 1, client.MaxPayload)
	bound(f, "topics", &o.Topics, 1, load.MaxTopics)
	bound(f, "inflight", &o.Inflight, 0, 1<<30)
	bound(f, "batch", &o.Batch, 0, 1<<30)
	bound(f, "linger", &linger, 0, maxWait)
	bound(f, "rate", &o.Rate, 0, 1e9)
	return cmd
}
