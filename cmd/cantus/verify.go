package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// verifyTime is how long verify may take without --timeout. Nodes compute digests and finish
// writing files meanwhile.
const verifyTime = 30 * time.Second

func (a *app) verifyCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "verify",
		Short: "Check that all replicas have the same state and history",
		Long: `Compare the digests of all replicas' state at the same log entry, and the
SHA-256 hashes of the history files that several of them have. The exit code is
1 if anything differs.

The hashes are those that the nodes stored when they wrote the files. The files
are not read again: each node does that by itself, every history.scrub_interval.
A file that is known to be damaged counts as a difference, and so does a node
that did not write its sealed windows in time. Windows that a node must still
rewrite into stores are listed, but not compared.

The state includes processors, their checkpoints, and groups. A large checkpoint
is a file, which every node must have. One that is missing or known to be
damaged counts as a difference. A node fetches it again by itself; if no node
has it, copy it from "files" in a backup to "checkpoints" in a data folder.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var v httpapi.Verification
			err := a.get(cmd.Context(), a.timeoutOr(cmd, verifyTime), "/v1/verify", &v)
			if err != nil {
				return err
			}
			if err := a.printVerification(v); err != nil {
				return err
			}
			if !v.Equal {
				return errQuiet
			}
			return nil
		},
	}
}

func (a *app) printVerification(v httpapi.Verification) error {
	if a.JSON {
		return a.Object(v)
	}
	a.Table([]string{"part", "digest", "nodes"}, nil, digestRows(v.Nodes))
	for _, b := range v.Behind {
		a.Note("not compared: %s", b)
	}
	a.Printf("")
	a.printVerdict(v)
	return nil
}

func (a *app) printVerdict(v httpapi.Verification) {
	silent := 0
	for _, n := range v.Nodes {
		if n.Error != "" {
			silent++
		}
	}
	switch {
	case v.Equal && len(v.Nodes) == 1:
		a.Printf("there is only one replica, at seq %d: nothing to compare", v.Seq)
	case v.Equal:
		a.Printf("%d replicas are equal at seq %d, including the %s that they share",
			len(v.Nodes), v.Seq, units.Counted(v.Files, "history file"))
	case silent == len(v.Differences): // every difference is a node that did not answer
		a.Printf("%d of %d replicas were compared and are equal at seq %d", len(v.Nodes)-silent,
			len(v.Nodes), v.Seq)
		a.List("NOT COMPARED", v.Differences)
	default:
		a.Printf("replicas DIFFER at seq %d", v.Seq)
		a.List("differences", v.Differences)
	}
	if v.Equal && v.CheckpointFiles > 0 {
		a.Printf("every replica has the %s", units.Counted(v.CheckpointFiles, "checkpoint file"))
	}
}

// digestRows returns a row for each part of the state and each digest of it, with the nodes that
// reported this digest.
func digestRows(nodes []httpapi.NodeDigest) (rows [][]any) {
	holders := map[[2]string][]string{} // node ids by part and digest
	answered := 0
	for _, n := range nodes {
		if n.Error == "" {
			answered++
		}
		for part, digest := range n.Parts {
			holders[[2]string{part, digest}] = append(holders[[2]string{part, digest}], n.ID)
		}
	}
	keys := slices.SortedFunc(maps.Keys(holders), func(a, b [2]string) int {
		return slices.Compare(a[:], b[:])
	})
	for _, key := range keys {
		who := strings.Join(holders[key], " ")
		if len(holders[key]) == answered {
			who = fmt.Sprintf("all %d", answered)
		}
		rows = append(rows, []any{key[0], key[1], who})
	}
	return rows
}
