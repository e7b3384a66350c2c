package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// nodeSnapshot is what snapshot --all prints for each node.
type nodeSnapshot struct {
	NodeID string `json:"node_id"`
	*httpapi.TakenSnapshot
	Error string `json:"error,omitempty"`
}

const allowStaleUsage = "accept the node's data even if it may lack acknowledged messages"

func (a *app) snapshotCmd() *cobra.Command {
	var all, stale bool
	cmd := &cobra.Command{
		Use:   "snapshot",
		Short: "Make a node take a snapshot now and truncate its log",
		Long: `Make the node that --http reaches take a snapshot of what it has applied. The
node then deletes the entries of its raft log that neither this snapshot nor the
previous one needs. Nodes do this by themselves as the log grows. A node with a
newer snapshot starts faster.`,
		Example: "  cantus snapshot --all",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withControl(cmd.Context(), a.timeoutOr(cmd, snapshotTime),
				func(ctx context.Context, c *control.Client) error {
					path := "/v1/snapshot"
					if stale {
						path += "?allow_stale=true"
					}
					if all {
						return a.snapshotAll(ctx, c, path)
					}
					var info httpapi.TakenSnapshot
					if err := c.Post(ctx, path, struct{}{}, &info); err != nil {
						return err
					}
					return a.printSnapshot(info)
				})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "take a snapshot on every node of the cluster")
	cmd.Flags().BoolVar(&stale, "allow-stale", false, allowStaleUsage)
	return cmd
}

// snapshotTime is how long a snapshot may take without --timeout. The node must first write all
// sealed windows to disk.
const snapshotTime = 5 * time.Minute

func (a *app) printSnapshot(info httpapi.TakenSnapshot) error {
	if a.JSON {
		return a.Object(info)
	}
	fields := [][2]string{
		{"snapshot", info.ID},
		{"log index", fmt.Sprintf("%d (term %d)", info.Index, info.Term)},
		{"stream", fmt.Sprintf("seq %s", units.Span(info.FirstSeq, info.Seq))},
		{"state", units.Size(info.StateBytes)},
		{"history", fmt.Sprintf("%s in %s (not copied)",
			units.Size(info.HistoryBytes), units.Counted(info.HistoryFiles, "file"))},
	}
	if info.Stale != "" {
		fields = append(fields, [2]string{"MAY BE STALE", info.Stale})
	}
	a.Fields(fields...)
	return nil
}

// snapshotAll makes all nodes of the cluster take a snapshot at the same time.
func (a *app) snapshotAll(ctx context.Context, c *control.Client, path string) error {
	var s report.Status
	if err := c.Get(ctx, "/v1/status", &s); err != nil {
		return err
	}
	nodes := slices.DeleteFunc(s.Nodes, func(n report.NodeStatus) bool {
		return !n.IsMember()
	})
	var wg sync.WaitGroup
	list := make([]nodeSnapshot, len(nodes))
	for i, n := range nodes {
		list[i].NodeID = n.ID
		wg.Go(func() {
			info, err := snapshotOf(ctx, n, path)
			if err != nil {
				list[i].Error = err.Error()
				return
			}
			list[i].TakenSnapshot = &info
		})
	}
	wg.Wait()
	return a.printNodeSnapshots(list)
}

func snapshotOf(ctx context.Context, n report.NodeStatus, path string) (
	info httpapi.TakenSnapshot, err error) {
	if n.HTTPAddr == "" {
		return info, errors.New("the HTTP address of the node is unknown: is it up?")
	}
	c, err := control.New([]string{n.HTTPAddr})
	if err != nil {
		return info, err
	}
	defer c.Close()
	err = c.Post(ctx, path, struct{}{}, &info)
	return info, err
}

func (a *app) printNodeSnapshots(list []nodeSnapshot) error {
	failed := false
	var stale []string
	rows := make([][]any, len(list))
	for i, n := range list {
		if n.TakenSnapshot == nil {
			failed = true
			rows[i] = []any{n.NodeID, "failed: " + n.Error, "", "", ""}
			continue
		}
		rows[i] = []any{n.NodeID, n.ID, n.Index, n.Seq, units.Size(n.StateBytes)}
		if n.Stale != "" {
			stale = append(stale, n.NodeID+": "+n.Stale)
		}
	}
	if a.JSON {
		if err := a.Object(map[string]any{"nodes": list}); err != nil {
			return err
		}
	} else {
		a.Table([]string{"node", "snapshot", "index", "seq", "state"}, []int{2, 3, 4}, rows)
		a.List("may be stale", stale)
	}
	if failed {
		a.Note("some nodes took no snapshot")
		return errQuiet
	}
	return nil
}
