package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// epochFlag defines --epoch.
func epochFlag(f *pflag.FlagSet, to *uint64) {
	f.Uint64Var(to, "epoch", 0, "fail unless it has this epoch; 0: the one that it has now")
	bound(f, "epoch", to, 0, 1e15)
}

// changeAtEpoch runs a request that ends an epoch of what is at path. If epoch is 0, it looks up
// the current one first. If the request may have been executed, the error says how to repeat it
// without harm.
func (a *app) changeAtEpoch(ctx context.Context, path string, epoch uint64,
	request func(ctx context.Context, c *control.Client, epoch uint64) error) (answeredBy, error) {
	var by answeredBy
	sent := false
	err := a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		if epoch == 0 {
			var now struct{ Epoch uint64 }
			if err := c.Get(ctx, path, &now); err != nil {
				return err
			}
			epoch = now.Epoch
		}
		err := request(ctx, c, epoch)
		by, sent = a.answeredBy(c), true
		return err
	})
	if sent && mayBeExecuted(err) {
		err = fmt.Errorf("%w\nTo try again, add --epoch %d: then it cannot happen twice", err, epoch)
	}
	return by, err
}

// mayBeExecuted reports whether a request that was sent has failed, but may have had its effect.
func mayBeExecuted(err error) bool {
	var refused *control.Refused
	return err != nil && !(errors.As(err, &refused) && refused.Status < 500)
}

// rewound is what processor rewind prints.
type rewound struct {
	httpapi.Rewound
	answeredBy
}

func (a *app) processorRewindCmd() *cobra.Command {
	var req httpapi.RewindRequest
	cmd := &cobra.Command{
		Use:   "rewind NAME",
		Short: "Set the position of a processor, to process messages again",
		Long: `Set the position of a processor to --to. It continues after that position or
seq, or with the first message that is not older than that time. A later
position skips messages.

The instance that runs is fenced: start it again. Outputs that were published
stay in the stream, and the processor publishes new ones for the same messages.
Checkpoints after the new position are dropped for good. --dry-run shows which.`,
		Example: `  cantus processor rewind balances --to -5m --dry-run
  cantus processor rewind balances --to first`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := namedPath("processor", args[0])
			if err != nil {
				return err
			}
			if err := checkRewindTo(req.To); err != nil {
				return err
			}
			var r rewound
			r.answeredBy, err = a.changeAtEpoch(cmd.Context(), path, req.Epoch,
				func(ctx context.Context, c *control.Client, epoch uint64) error {
					req.Epoch = epoch
					return c.Post(ctx, path+"/rewind", req, &r.Rewound)
				})
			if err != nil {
				return err
			}
			return a.printRewound(r)
		},
	}
	rewindFlags(cmd.Flags(), &req.To, &req.DryRun)
	epochFlag(cmd.Flags(), &req.Epoch)
	return cmd
}

// rewindFlags defines --to and --dry-run.
func rewindFlags(f *pflag.FlagSet, to *string, dryRun *bool) {
	f.StringVar(to, "to", "", "a position or seq to continue after, first, now, "+
		"an RFC 3339 time, or how long before the newest message, such as -5m")
	f.BoolVar(dryRun, "dry-run", false, "only show what would change")
}

// checkRewindTo returns a usage error if text cannot be the new position of a processor or group.
func checkRewindTo(text string) error {
	if text == "" {
		return usagef("rewind: give the new position with --to, such as --to first")
	}
	if _, err := branch.Parse(text); err == nil {
		return nil
	}
	if _, _, err := wire.ParseStart(text); err != nil {
		return usagef("--to: %v", err)
	}
	return nil
}

func (a *app) printRewound(r rewound) error {
	if a.JSON {
		return a.Object(r)
	}
	place := func(p httpapi.ProcessorPlace) string {
		return fmt.Sprintf("%s (seq %d), epoch %d", p.Position, p.Seq, p.Epoch)
	}
	if r.Old == r.New {
		a.Printf("%s was already rewound to %s (answered by %s)", r.Name, place(r.New), r.answeredBy)
		return nil
	}
	did, dropped := rewindVerbs(r.Executed)
	a.Printf("%s %s (answered by %s)", did, r.Name, r.answeredBy)
	a.Fields(
		[2]string{"from", place(r.Old)},
		[2]string{"to", place(r.New)},
		[2]string{"checkpoints", fmt.Sprintf("%d %s", len(r.Dropped), dropped)},
	)
	a.printCheckpoints(r.Dropped)
	return nil
}

// rewindVerbs returns the words for a rewind, or for its dry run.
func rewindVerbs(executed bool) (did, dropped string) {
	if executed {
		return "rewound", "dropped"
	}
	return "would rewind", "would be dropped"
}

// removedProcessor is what processor remove prints.
type removedProcessor struct {
	httpapi.Processor
	answeredBy
}

func (a *app) processorRemoveCmd() *cobra.Command {
	var epoch uint64
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a processor with its position and its checkpoints",
		Long: `Remove a processor with its position and its checkpoints, for good. Its outputs
stay in the stream, and retention no longer waits for it.

Stop its program first. If that runs again, it creates a new processor, which
may process all messages a second time.`,
		Example: "  cantus processor remove old-balances",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.removeProcessor(cmd.Context(), args[0], epoch)
			if err != nil {
				return err
			}
			if a.JSON {
				return a.Object(r)
			}
			a.Printf("removed %s, which was at %s (seq %d) (answered by %s)", r.Name, r.Position,
				r.Seq, r.answeredBy)
			return nil
		},
	}
	epochFlag(cmd.Flags(), &epoch)
	return cmd
}

func (a *app) removeProcessor(ctx context.Context, name string,
	epoch uint64) (r removedProcessor, err error) {
	path, err := namedPath("processor", name)
	if err != nil {
		return r, err
	}
	r.answeredBy, err = a.changeAtEpoch(ctx, path, epoch,
		func(ctx context.Context, c *control.Client, epoch uint64) error {
			return c.Delete(ctx, fmt.Sprintf("%s?epoch=%d", path, epoch), &r.Processor)
		})
	return r, err
}
