package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cluster/recovery"
	"github.com/cantus-bus/cantus/internal/units"
)

func (a *app) recoverCmd() *cobra.Command {
	var o recovery.Options
	cmd := &cobra.Command{
		Use:   "recover FOLDER",
		Short: "Make a new cluster from the data folder of one stopped node",
		Long: `Show what can be recovered from FOLDER, the data folder of a stopped node. With
--data, make from it the data folder of the first node of a new cluster, as
restore does from a backup. FOLDER itself is never changed.

Use this if a cluster has lost its majority for good: "cantus status" reports it
as down, and too few nodes can be brought back. Stop all nodes and run this
command on the folder of each. Choose the folder whose newest log entry has the
highest term and, among equal terms, the highest index. It has every
acknowledged message, and perhaps some that were never acknowledged.

If parts of FOLDER are damaged, name the folders of other nodes with --also to
take these parts from there. If messages or checkpoints are known to be missing,
the command fails unless --partial accepts that.`,
		Example: `  cantus recover /var/lib/cantus
  cantus recover /var/lib/cantus --data /var/lib/cantus-new`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Dir = args[0]
			bar := a.ProgressBytes("restoring")
			o.Progress = bar.Set
			r, err := recovery.Run(cmd.Context(), o)
			bar.Finish()
			if errors.Is(err, recovery.ErrPartial) && r.Seq > 0 {
				return errors.Join(fmt.Errorf("%w\nThe folder of another node may have them. "+
					"To continue without them, up to seq %d, add --partial", err, r.Seq),
					a.printRecovered(r))
			}
			if err != nil {
				return err
			}
			return a.printRecovered(r)
		},
	}
	cmd.Flags().StringVar(&o.DataDir, "data", "",
		"data folder to make (node.data); it must be empty or not exist")
	cmd.Flags().StringArrayVar(&o.Also, "also", nil,
		"data folder of another node of the cluster, to replace a snapshot or log entries "+
			"that are damaged in FOLDER (repeatable)")
	cmd.Flags().BoolVar(&o.Partial, "partial", false,
		"continue without messages and checkpoints that are known to be missing")
	return cmd
}

func (a *app) printRecovered(r recovery.Result) error {
	if a.JSON {
		return a.Object(r)
	}
	a.Fields(
		[2]string{"folder", r.Dir},
		[2]string{"newest entry", fmt.Sprintf("term %d, index %d", r.LastTerm, r.LastIndex)},
		[2]string{"stream", "seq " + units.Span(r.FirstSeq, r.Seq)},
		[2]string{"missing", orNone(r.Missing)},
	)
	if r.Restored == nil {
		a.Note(`
What to do next: choose the folder whose newest entry has the highest term and,
among equal terms, the highest index. Run this command on it again with --data.`)
		return nil
	}
	a.Printf("")
	return a.printRestored(*r.Restored)
}
