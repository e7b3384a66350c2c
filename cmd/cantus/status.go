package main

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
)

func (a *app) statusCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the health of the cluster and its nodes",
		Long: `Show the cluster's health, leader and term, and the position, lag and health of
each node. The exit code is 1 if the cluster is unhealthy.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var s clusterStatus
			err := a.withControl(cmd.Context(), a.timeout,
				func(ctx context.Context, c *control.Client) error {
					err := c.Get(ctx, "/v1/status", &s.Status)
					s.answeredBy = a.answeredBy(c)
					return err
				})
			if err != nil {
				return err
			}
			if err := a.printStatus(s); err != nil {
				return err
			}
			if !s.Healthy {
				return errQuiet
			}
			return nil
		},
	}
}

// clusterStatus is what status prints.
type clusterStatus struct {
	report.Status
	answeredBy
}

func (a *app) printStatus(c clusterStatus) error {
	if a.JSON {
		return a.Object(c)
	}
	s := c.Status
	s.Describe(cmp.Or(s.Time, time.Now())) // older nodes send neither the texts nor their time
	fields := [][2]string{{"answered by", c.answeredBy.String()}}
	for _, line := range s.Summary {
		fields = append(fields, [2]string{line.Name, line.Text})
	}
	a.Fields(fields...)
	a.Printf("")
	a.printNodes(s.Nodes)
	a.List("problems", s.Problems)
	a.List("warnings", s.Warnings)
	a.List("damaged folders", s.DamagedFolders)
	return nil
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}
