package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/units"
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
	fields := [][2]string{
		{"answered by", c.answeredBy.String()},
		{"cluster", orNone(s.ClusterID)},
		{"health", healthText(s)},
		{"leader", leaderText(s)},
		{"commit index", fmt.Sprintf("%d (applied here: %d)", s.CommitIndex, s.AppliedIndex)},
		{"stream", streamText(s)},
		{"can lose", toleranceText(s)},
	}
	a.Fields(append(fields, diskFields(s, time.Now())...)...)
	a.Printf("")
	a.printNodes(s.Nodes)
	a.List("problems", s.Problems)
	a.List("warnings", s.Warnings)
	a.List("damaged folders", damagedFolders(s))
	return nil
}

func streamText(s report.Status) string {
	if s.AppliedIndex == 0 {
		return "unknown: this node has applied nothing yet"
	}
	if s.AppliedSeq+1 == s.FirstSeq || s.AppliedSeq == 0 {
		return fmt.Sprintf("no message is kept; the next has seq %d", s.AppliedSeq+1)
	}
	if s.AppliedSeq == s.FirstSeq {
		return fmt.Sprintf("seq %d to %[1]d, 1 message kept", s.FirstSeq)
	}
	return fmt.Sprintf("seq %d to %d, %s messages kept", s.FirstSeq, s.AppliedSeq,
		units.Count(int64(s.AppliedSeq+1-s.FirstSeq)))
}

// toleranceText says how many voters can fail now before publishes stop.
func toleranceText(s report.Status) string {
	switch n := s.FailureTolerance; {
	case s.State == report.StateWaiting:
		return "no node: the cluster has not begun here"
	case s.State == report.StateDown:
		return "no node: publishes have stopped"
	case n == 0:
		return "no node: if one fails, publishes stop"
	default:
		return counted(n, "node") + " without stopping publishes"
	}
}

// healthText returns the cluster's state, in capitals if something is wrong.
func healthText(s report.Status) string {
	switch {
	case s.Healthy:
		return "healthy"
	case s.State == "": // the node runs an older version
		s.State = "not healthy"
	}
	return strings.ToUpper(s.State) + " (see the problems below)"
}

// diskFields describe what the node that answers has on disk.
func diskFields(s report.Status, now time.Time) (fields [][2]string) {
	if s.CatchUp != nil {
		fields = append(fields, [2]string{"catching up", s.CatchUp.String()})
	}
	h := s.History
	if h == nil {
		return append(fields, [2]string{"history here",
			"not kept: readers can only go back to the start of the tip"})
	}
	text := fmt.Sprintf("seq %s, %s in %s", spanText(h.FirstSeq, h.LastSeq),
		units.Size(h.Bytes), counted(h.Files, "file"))
	if h.PendingWindows > 0 || h.PendingGenerations > 0 {
		text += fmt.Sprintf("; %s and %s still to be written",
			counted(h.PendingWindows, "window"), counted(h.PendingGenerations, "generation"))
	}
	fields = append(fields, [2]string{"history here", text})
	if scrubs := scrubText(h, now); scrubs != "" {
		fields = append(fields, [2]string{"scrubbed here", scrubs})
	}
	if len(h.Damaged) > 0 {
		fields = append(fields, [2]string{"damaged", strings.Join(h.Damaged, "; ")})
	}
	snapshot := "none yet"
	if s.Snapshot != nil {
		log := "is empty"
		if s.LogFirstIndex > 0 {
			log = fmt.Sprintf("begins at index %d", s.LogFirstIndex)
		}
		snapshot = fmt.Sprintf("seq %d, %s ago, %s; the log here %s", s.Snapshot.Seq,
			units.Age(now.Sub(s.Snapshot.Time)), units.Size(s.Snapshot.StateBytes), log)
	}
	return append(fields, [2]string{"snapshot here", snapshot})
}

// scrubText says how much of history was checked and repaired since the node started. It returns ""
// if nothing was.
func scrubText(h *report.HistoryStatus, now time.Time) string {
	var parts []string
	if h.ScrubbedBytes > 0 {
		parts = append(parts, units.Size(int64(h.ScrubbedBytes))+" since the start")
	}
	if !h.ScrubbedAt.IsZero() {
		parts = append(parts, fmt.Sprintf("all of it %s ago",
			units.Age(now.Sub(h.ScrubbedAt))))
	}
	if h.Repaired > 0 {
		parts = append(parts, counted(h.Repaired, "damaged file")+" replaced from other nodes")
	}
	return strings.Join(parts, ", ")
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}
