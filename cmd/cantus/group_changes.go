package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// redriven is what group redrive prints.
type redriven struct {
	httpapi.Redriven
	answeredBy
}

func (a *app) groupRedriveCmd() *cobra.Command {
	var req httpapi.RedriveRequest
	cmd := &cobra.Command{
		Use:   "redrive NAME [LETTER...]",
		Short: "Offer dead letters to their group again",
		Long: `Make jobs of dead letters again. Name each by its seq or position, as "cantus
group show" lists them, or give --all. If one of them is no dead letter of the
group, nothing is redriven.

Members get the original message, with all its deliveries anew. It comes behind
the jobs of its key that the group has read. The dead letter stays in its topic,
but cannot be redriven a second time.`,
		Example: `  cantus group redrive mail 1042
  cantus group redrive mail --all`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Letters = args[1:]
			return a.redrive(cmd.Context(), args[0], req)
		},
	}
	cmd.Flags().BoolVar(&req.All, "all", false, "redrive all dead letters of the group")
	return cmd
}

func (a *app) redrive(ctx context.Context, name string, req httpapi.RedriveRequest) error {
	path, err := namedPath("group", name)
	if err != nil {
		return err
	}
	if req.All == (len(req.Letters) > 0) {
		return usagef("redrive: give either the seqs or positions of dead letters, or --all")
	}
	for _, text := range req.Letters {
		if _, err := branch.Parse(text); err != nil {
			return usagef("redrive: %q: want the seq or position of a dead letter", text)
		}
	}
	var r redriven
	err = a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		err := c.Post(ctx, path+"/redrive", req, &r.Redriven)
		r.answeredBy = a.answeredBy(c)
		return err
	})
	if err != nil {
		return err
	}
	if a.JSON {
		err = a.Object(r)
	} else {
		a.Printf("dead letters of %s that are jobs again: %d (answered by %s)", name,
			r.Redriven.Redriven, r.answeredBy)
	}
	if r.Skipped > 0 {
		return fmt.Errorf("skipped %s: the group is full, or somebody else was faster: "+
			"see \"cantus group show %s\"", units.Counted(r.Skipped, "dead letter"), name)
	}
	return err
}

// groupAndLetters offers the names of groups, and after one of them its oldest dead letters.
func (a *app) groupAndLetters(cmd *cobra.Command, args []string, text string) (values []string,
	_ cobra.ShellCompDirective) {
	if len(args) == 0 {
		return a.groupNames(cmd, args, text)
	}
	var g httpapi.GroupDetail
	if path, err := namedPath("group", args[0]); err == nil {
		a.quickly(cmd, path, &g)
	}
	for _, l := range g.DeadLetters {
		if seq := fmt.Sprint(l.Seq); !slices.Contains(args[1:], seq) {
			values = append(values, cobra.CompletionWithDesc(seq, l.Topic))
		}
	}
	return values, cobra.ShellCompDirectiveNoFileComp
}

// rewoundGroup is what group rewind prints.
type rewoundGroup struct {
	httpapi.GroupRewound
	answeredBy
}

func (a *app) groupRewindCmd() *cobra.Command {
	var req httpapi.GroupRewindRequest
	cmd := &cobra.Command{
		Use:   "rewind NAME",
		Short: "Set the position of a group, to do jobs again or to skip them",
		Long: `Set the position of a group to --to. It drops its unfinished jobs, and delivers
all matches after that position or seq, or from the first message that is not
older than that time. A later position skips messages.

Members keep running, but their leases are over. Outputs and dead letters stay
in the stream, and the same jobs publish new ones. A redriven job that is
unfinished becomes a dead letter again.`,
		Example: `  cantus group rewind mail --to -5m --dry-run
  cantus group rewind mail --to first`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.rewindGroup(cmd.Context(), args[0], req)
			if err != nil {
				return err
			}
			return a.printRewoundGroup(r)
		},
	}
	rewindFlags(cmd.Flags(), &req.To, &req.DryRun)
	return cmd
}

func (a *app) rewindGroup(ctx context.Context, name string,
	req httpapi.GroupRewindRequest) (r rewoundGroup, err error) {
	path, err := namedPath("group", name)
	if err != nil {
		return r, err
	}
	if err := checkRewindTo(req.To); err != nil {
		return r, err
	}
	sent := false
	err = a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		err := c.Post(ctx, path+"/rewind", req, &r.GroupRewound)
		r.answeredBy, sent = a.answeredBy(c), true
		return err
	})
	if sent && !req.DryRun && mayBeExecuted(err) {
		err = fmt.Errorf("%w\nIf it was executed, a repeat delivers the jobs once more: "+
			"see \"cantus group show %s\" first", err, name)
	}
	return r, err
}

func (a *app) printRewoundGroup(r rewoundGroup) error {
	if a.JSON {
		return a.Object(r)
	}
	did, dropped := rewindVerbs(r.Executed)
	a.Printf("%s %s (answered by %s)", did, r.Name, r.answeredBy)
	a.Fields(
		[2]string{"from", groupPlaceText(r.Old)},
		[2]string{"to", groupPlaceText(r.New)},
		[2]string{"unfinished jobs", fmt.Sprintf("%d %s", r.Dropped, dropped)},
	)
	return nil
}

// removedGroup is what group remove prints.
type removedGroup struct {
	httpapi.Group
	answeredBy
}

func (a *app) groupRemoveCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a group with its unfinished jobs",
		Long: `Remove a group, for good. Its messages and dead letters stay in the stream, but
retention no longer waits for it, and nothing can be redriven.

Stop its members first. If one joins again, it creates a new group, which may
deliver all messages a second time.`,
		Example: "  cantus group remove old-mail",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.removeGroup(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if a.JSON {
				return a.Object(r)
			}
			a.Printf("removed %s (unfinished jobs: %d, dead letters: %d) (answered by %s)", r.Name,
				r.Jobs, r.Dead, r.answeredBy)
			return nil
		},
	}
}

func (a *app) removeGroup(ctx context.Context, name string) (r removedGroup, err error) {
	path, err := namedPath("group", name)
	if err != nil {
		return r, err
	}
	err = a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		err := c.Delete(ctx, path, &r.Group)
		r.answeredBy = a.answeredBy(c)
		return err
	})
	return r, err
}
