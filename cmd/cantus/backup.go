package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/backup"
	"github.com/cantus-bus/cantus/internal/units"
)

// backupReport is what backup prints.
type backupReport struct {
	Dir string `json:"dir"`
	backup.Result
	HistoryFiles int     `json:"history_files"`
	ElapsedMS    float64 `json:"elapsed_ms"`
	Stale        string  `json:"stale,omitempty"`   // what the backup may lack, and why
	History      any     `json:"history,omitempty"` // always nil: hides the list of backup.Result
}

func (a *app) backupCmd() *cobra.Command {
	var check, stale bool
	cmd := &cobra.Command{
		Use:   "backup DIR",
		Short: "Copy the whole stream of a running node into a folder",
		Long: `Make the node that --http reaches take a snapshot, and copy the snapshot and all
files of history and of checkpoints into DIR. The snapshot includes processors
and groups. The node keeps running meanwhile. The hash of each file is checked.
Run an interrupted backup again to continue it. If DIR already has a backup,
only new files and files damaged in DIR are fetched.

A backup has everything that was acknowledged before it began. A node refuses a
backup if it cannot guarantee that, because it reaches no leader or was removed
from the cluster. If no other node is left, --allow-stale accepts what this one
has; the output then says up to which seq.

With --check nothing is fetched. The command reads and checks every file in DIR
and loads the state.`,
		Example: `  cantus backup /backups/orders
  cantus backup --check /backups/orders`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if check {
				return a.checkBackup(cmd.Context(), args[0])
			}
			return a.backUp(cmd.Context(), args[0], stale)
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, "check the backup in DIR; needs no node")
	cmd.Flags().BoolVar(&stale, "allow-stale", false, allowStaleUsage)
	return cmd
}

func (a *app) backUp(ctx context.Context, dir string, stale bool) error {
	c, err := a.control(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	defer c.Watch(ctx, a.note)()
	one, err := c.One(ctx)
	if err != nil {
		return err
	}
	source := backup.NewControlSource(one)
	if stale {
		source.AllowStale()
	}
	bar := a.ProgressBytes("fetching")
	began := time.Now()
	r, err := backup.Make(ctx, backup.Options{Dir: dir, Source: source, Progress: bar.Set})
	bar.Finish()
	if err != nil && r.FetchedBytes > 0 {
		return fmt.Errorf("%w\n%s were fetched and are kept: run the same command to continue",
			err, units.Size(r.FetchedBytes))
	}
	if err != nil {
		return err
	}
	return a.printBackup(backupReport{
		Dir:          dir,
		Result:       r,
		HistoryFiles: len(r.History),
		ElapsedMS:    float64(time.Since(began)) / float64(time.Millisecond),
		Stale:        source.Stale(),
	})
}

func (a *app) printBackup(b backupReport) error {
	if a.JSON {
		return a.Object(b)
	}
	fields := [][2]string{
		{"backup", b.Dir},
		{"cluster", b.ClusterID},
		{"stream", "seq " + units.Span(b.FirstSeq, b.Seq)},
		{"size", sizeText(b.Bytes, b.HistoryFiles, len(b.Checkpoints))},
		{"fetched", fmt.Sprintf("%s in %s", units.Size(b.FetchedBytes),
			units.Millis(msDuration(b.ElapsedMS)))},
	}
	if b.Stale != "" {
		fields = append(fields, [2]string{"MAY BE STALE", b.Stale})
	}
	if b.ReplacedFiles > 0 {
		fields = append(fields, [2]string{"repaired",
			units.Counted(b.ReplacedFiles, "damaged file") + " in the folder, fetched again"})
	}
	a.Fields(fields...)
	return nil
}

// sizeText describes the size of a backup with its numbers of files.
func sizeText(bytes int64, history, checkpoints int) string {
	text := units.Size(bytes) + ", history in " + units.Counted(history, "file")
	if checkpoints > 0 {
		text += ", checkpoints in " + units.Counted(checkpoints, "file")
	}
	return text
}

func (a *app) checkBackup(ctx context.Context, dir string) error {
	bar := a.ProgressBytes("checking")
	info, err := backup.Check(ctx, dir, bar.Set)
	bar.Finish()
	if err != nil {
		return err
	}
	if a.JSON {
		return a.Object(backupReport{
			Dir:          dir,
			Result:       backup.Result{Info: *info},
			HistoryFiles: len(info.History),
		})
	}
	a.Printf("%s is a complete backup of cluster %s: seq %s, %s, taken %s", dir, info.ClusterID,
		units.Span(info.FirstSeq, info.Seq), units.Size(info.Bytes), info.Time.Format(time.RFC3339))
	return nil
}

func (a *app) restoreCmd() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "restore DIR --data FOLDER",
		Short: "Make the data folder of a new cluster from a backup",
		Long: `Check the backup in DIR, and make from it the data folder of the first node of a
new cluster. The cluster and the node get new ids, and the node is the only
voter. Start it. Then start the other nodes with empty data folders and let them
join: they fetch history from the first node. The command itself needs no
running node.

Messages published after the backup are not in the restored stream, and new
messages get their seqs. Readers that continue from a stored position get an
error if the restored stream does not have it; see "cantus help sub".`,
		Example: `  cantus restore /backups/orders --data /var/lib/cantus
  cantus serve --dev --data /var/lib/cantus   # inspect it on this machine`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if data == "" {
				return usagef("restore: give the data folder to make with --data")
			}
			bar := a.ProgressBytes("restoring")
			r, err := backup.Restore(cmd.Context(), args[0], data, bar.Set)
			bar.Finish()
			if err != nil {
				return err
			}
			return a.printRestored(r)
		},
	}
	cmd.Flags().StringVar(&data, "data", "",
		"data folder to make (node.data); it must be empty or not exist")
	return cmd
}

func (a *app) printRestored(r backup.RestoreResult) error {
	if a.JSON {
		return a.Object(r)
	}
	a.Fields(
		[2]string{"data folder", r.DataDir},
		[2]string{"new cluster", fmt.Sprintf("%s (made from cluster %s)", r.ClusterID, r.FromID)},
		[2]string{"new node", r.NodeID + ", its only voter"},
		[2]string{"stream", "seq " + units.Span(r.FirstSeq, r.Seq)},
		[2]string{"new branch", fmt.Sprintf("%s, for messages after seq %d", r.Branch, r.Seq)},
		[2]string{"size", sizeText(r.Bytes, r.Files, r.CheckpointFiles)},
	)
	a.Note(`
What to do next:
  1. Start this node alone, with node.data: %s
     or move this folder to its node.data. It ignores cluster.bootstrap_expect.
  2. When "cantus status" shows that it leads, start the other nodes with EMPTY
     data folders and with its gossip address in cluster.join.
  3. They fetch history from it and become voters by themselves. Do not start
     nodes of the old cluster with their old data.
  4. Make new backups in a new folder: the old one belongs to the old cluster.

What changes:
  - Readers and producers that were beyond seq %d of the old stream get the
    error "forked" and must decide how to continue.
  - Processors and groups are as they were at that seq, so they repeat the work
    done since. Start their programs again.
  - The ages of messages (retention.age) and the leases of producers restart.`,
		r.DataDir, r.Seq)
	return nil
}
