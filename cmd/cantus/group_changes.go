package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/control"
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
			"see \"cantus group show %s\"", counted(r.Skipped, "dead letter"), name)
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
