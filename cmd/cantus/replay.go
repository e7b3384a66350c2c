package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/units"
)

func (a *app) replayCmd() *cobra.Command {
	var speed, payload string
	var producers, inflight int
	cmd := &cobra.Command{
		Use:   "replay [FILE]",
		Short: "Publish a recorded stream",
		Long: `Publish a recorded stream. FILE has one header line and then a line for each
message: unix_seconds TAB topic TAB bytes. It may be compressed with gzip.
Without FILE, publish the built-in sample: 19,200 changes of files in public
repositories.

Payloads are generated from the row number, so they are the same every time. One
producer publishes in the order of the file. Several keep only the order within
each topic.`,
		Example: `  cantus replay
  cantus replay stream.tsv.gz --producers 4`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := load.ReplayOptions{
				Producers: producers,
				Inflight:  inflight,
				Note:      a.note,
			}
			var err error
			if o.Speed, err = load.ParseSpeed(speed); err != nil {
				return usageError{err}
			}
			if o.Payload, err = dataset.ParsePayloadKind(payload); err != nil {
				return usageError{err}
			}
			if o.Rows, err = openRecording(args); err != nil {
				return err
			}
			defer o.Rows.Close()
			if o.Connect, err = a.clientOptions(cmd.Context(), "cantus replay"); err != nil {
				return err
			}
			bar := a.Progress(-1, "replaying")
			o.Progress = bar.Add
			r, err := load.Replay(cmd.Context(), o)
			bar.Finish()
			if err != nil {
				return err
			}
			return a.printLoad(r, r)
		},
	}
	f := cmd.Flags()
	f.StringVar(&speed, "speed", "max", "max, original, or a factor such as 20x")
	f.IntVar(&producers, "producers", 1, "number of producers, which share the topics")
	f.StringVar(&payload, "payload", "text", "text (compressible) or random (incompressible)")
	f.IntVar(&inflight, "inflight", 0,
		"messages in flight per producer; 0: the client's default, 1: one at a time")
	bound(f, "producers", &producers, 1, load.MaxProducers)
	bound(f, "inflight", &inflight, 0, 1<<30)
	return cmd
}

// openRecording opens the file that args names, or else the built-in sample.
func openRecording(args []string) (*dataset.Reader, error) {
	if len(args) == 0 {
		return dataset.OpenSample()
	}
	return dataset.Open(args[0])
}

// printLoad prints the result of a load, as text or as the JSON of object. It returns an error if
// messages were refused.
func (a *app) printLoad(r load.Result, object any) error {
	if a.JSON {
		if err := a.Object(object); err != nil {
			return err
		}
	} else {
		a.Fields(
			[2]string{"published", units.Count(r.Published)},
			[2]string{"acked", units.Count(r.Acked)},
			[2]string{"refused", units.Count(r.Refused)},
			[2]string{"elapsed", units.Millis(msDuration(r.ElapsedMS))},
			[2]string{"rate", fmt.Sprintf("%s, %s/s", units.Rate(r.PerSecond),
				units.Size(int64(r.MBPerS*1e6)))},
			[2]string{"seq", units.Span(r.FirstSeq, r.LastSeq)},
			[2]string{"ack p50", units.Millis(msDuration(r.P50MS))},
			[2]string{"ack p99", units.Millis(msDuration(r.P99MS))},
			[2]string{"ack p99.9", units.Millis(msDuration(r.P999MS))},
			[2]string{"ack max", units.Millis(msDuration(r.MaxMS))},
		)
	}
	if r.FirstError != nil {
		a.Note("%d refused; the first: %v", r.Refused, r.FirstError)
		return errQuiet
	}
	return nil
}
