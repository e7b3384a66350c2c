package main

import (
	"context"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
)

// changed is the control plane's answer to a change of membership or leadership.
type changed struct {
	OK     bool   `json:"ok"`
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	answeredBy
}

// change runs a request that changes the cluster, for at most --timeout. Then it prints done, which
// says what has changed, and the leader.
func (a *app) change(ctx context.Context, done string,
	request func(context.Context, *control.Client, *changed) error) error {
	var answer changed
	var now report.Status
	err := a.withControl(ctx, a.timeout, func(ctx context.Context, c *control.Client) error {
		err := request(ctx, c, &answer)
		answer.answeredBy = a.answeredBy(c)
		if err == nil && !a.JSON {
			_ = c.Get(ctx, "/v1/status", &now) // only for the leader's name
		}
		return err
	})
	if err != nil {
		return err
	}
	done += " (answered by " + answer.answeredBy.String() + ")"
	switch {
	case a.JSON:
		return a.Object(answer)
	case answer.Leader == "":
		a.Printf("%s; no leader is known at the moment (term %d): see \"cantus status\"", done,
			answer.Term)
	default:
		a.Printf("%s; leader %s", done,
			report.Status{Leader: answer.Leader, Term: answer.Term, Nodes: now.Nodes}.LeaderText())
	}
	return nil
}

func (a *app) nodeCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "List, add and remove the nodes of the cluster",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.nodeListCmd(), a.nodeAddCmd(), a.nodeRemoveCmd())
	return cmd
}

func (a *app) nodeListCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the nodes with role, health and positions",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var answer struct {
				Nodes []report.NodeStatus `json:"nodes"`
			}
			if err := a.get(cmd.Context(), a.timeout, "/v1/nodes", &answer); err != nil {
				return err
			}
			if a.JSON {
				return a.Object(answer)
			}
			a.printNodes(answer.Nodes)
			a.List("problems", nodeProblems(answer.Nodes))
			a.List("damaged folders", report.DamagedFolders(report.Status{Nodes: answer.Nodes}))
			return nil
		},
	}
}

func (a *app) nodeAddCmd() *cobra.Command {
	var replica bool
	cmd := &cobra.Command{
		Use:   "add ID RAFT_ADDRESS",
		Short: "Add a node by hand",
		Long: `Add a node by hand. Nodes that find the cluster through gossip (cluster.join)
are added automatically. ID may also be the name of a node that "cantus node
list" shows as no member.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{"id": args[0], "raft_addr": args[1], "voter": !replica}
			return a.change(cmd.Context(), "added "+args[0],
				func(ctx context.Context, c *control.Client, v *changed) error {
					return c.Post(ctx, "/v1/nodes", body, v)
				})
		},
		Example: "  cantus node add 4d1c9a52-7c7e-4f0b-9f0a-5d1b0c5e8a11 10.0.0.4:4792",
	}
	cmd.Flags().BoolVar(&replica, "replica", false,
		"add a node that never votes: it follows and serves readers")
	return cmd
}

func (a *app) nodeRemoveCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster",
		Long: `Remove a node from the cluster. NODE is its name, its id or one of its
addresses, as "cantus node list" prints them. The node stays idle from then on.
To let it join again as a new node, stop it and empty its data folder.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.change(cmd.Context(), "removed "+args[0],
				func(ctx context.Context, c *control.Client, v *changed) error {
					return c.Delete(ctx, "/v1/nodes/"+url.PathEscape(args[0]), v)
				})
		},
		Example: "  cantus node remove d",
	}
}
