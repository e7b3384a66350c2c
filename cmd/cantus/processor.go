package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

func (a *app) processorCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "processor",
		Short: "Show, rewind and remove exactly-once processors",
		Long: `A processor is a program that reads messages and publishes outputs for them,
each exactly once. The cluster keeps its position and its checkpoints under its
name. The program creates the processor when it first runs.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.processorListCmd(), a.processorShowCmd(), a.processorRewindCmd(),
		a.processorRemoveCmd(), a.processorTravelCmd())
	return cmd
}

// processorsPath is the path of all processors in the control plane.
const processorsPath = "/v1/processors"

func (a *app) processorListCmd() *cobra.Command {
	return asList(a, processorsPath, a.printProcessors, &cobra.Command{
		Short: "List the processors with position, lag and epoch",
		Long: `List the processors. The lag is the number of messages after the position, also
of those that the filters do not match.`,
		Example: "  cantus processor list",
	})
}

func (a *app) printProcessors(list httpapi.ProcessorList) {
	if len(list.Processors) == 0 {
		a.Note("there are no processors: a program creates one when it first runs")
		return
	}
	var rows [][]any
	var warnings []string
	for _, p := range list.Processors {
		rows = append(rows, []any{p.Name, p.Position, p.Lag, p.Epoch, len(p.Checkpoints),
			agoText(p.Changed), strings.Join(p.Filters, " ")})
		warnings = append(warnings, retentionWarnings(p)...)
	}
	a.Table([]string{"name", "position", "lag", "epoch", "checkpoints", "changed", "filters"},
		[]int{1, 2, 3, 4, 5}, rows)
	a.List("warnings", warnings)
}

func retentionWarnings(p httpapi.Processor) []string {
	if !p.HoldsRetention {
		return nil
	}
	return []string{p.Name + " holds retention up, because it still needs old messages: let it run and save a checkpoint, or remove it"}
}

func (a *app) processorShowCmd() *cobra.Command {
	return asShow(a, "processor", a.printProcessor, &cobra.Command{
		Short: "Show a processor with its checkpoints",
		Example: `  cantus processor show balances
  cantus processor show balances --json`,
	})
}

func (a *app) printProcessor(p httpapi.Processor) {
	a.Fields(
		[2]string{"name", p.Name},
		[2]string{"filters", strings.Join(p.Filters, " ")},
		[2]string{"position", fmt.Sprintf("%s (seq %d)", p.Position, p.Seq)},
		[2]string{"lag", lagText(p.Lag)},
		[2]string{"epoch", fmt.Sprint(p.Epoch)},
		[2]string{"changed", agoText(p.Changed)},
		[2]string{"checkpoints", fmt.Sprintf("%d of at most %d", len(p.Checkpoints), p.Keep)},
	)
	a.printCheckpoints(p.Checkpoints)
	a.List("warnings", retentionWarnings(p))
}

func (a *app) printCheckpoints(list []httpapi.SavedState) {
	printRows(a, list, []string{"position", "seq", "saved", "size", "version", "SHA-256"},
		[]int{0, 1, 2, 3}, func(c httpapi.SavedState) []any {
			return []any{c.Position, c.Seq, agoText(c.Time), units.Size(int64(c.Size)),
				printable([]byte(c.Version)), c.SHA256}
		})
}

// agoText says how long ago t was.
func agoText(t httpapi.Time) string {
	return units.Age(max(time.Since(time.Unix(0, int64(t))), 0)) + " ago"
}

func (a *app) processorNames(cmd *cobra.Command, _ []string, _ string) (names []string,
	_ cobra.ShellCompDirective) {
	var list httpapi.ProcessorList
	a.quickly(cmd, processorsPath+"?allow_stale=true", &list)
	for _, p := range list.Processors {
		names = append(names, p.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// checkpointPositions offers the positions of the checkpoints of the processor in the first
// argument, and more.
func (a *app) checkpointPositions(more ...string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) (
		values []string, _ cobra.ShellCompDirective) {
		var p httpapi.Processor
		if len(args) > 0 {
			if path, err := namedPath("processor", args[0]); err == nil {
				a.quickly(cmd, path, &p)
			}
		}
		for _, c := range p.Checkpoints {
			values = append(values,
				cobra.CompletionWithDesc(c.Position.String(), "checkpoint, "+agoText(c.Time)))
		}
		return append(values, more...), cobra.ShellCompDirectiveNoFileComp
	}
}
