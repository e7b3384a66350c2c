package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/tipstore/heapbench"
	"github.com/cantus-bus/cantus/tipstore/profile"
)

const benchTipHelp = `Profile reads from the tip, the recent stream in memory. This runs in one
process and needs no node. Readers read a part of a tree of topics from the
first message, in three ways: through the index, by a linear scan, and as the
tip itself chooses. Costs are CPU time, the median of several measurements.

The shape "partitions" has one topic in each of many partitions. Its posting
lists are also merged outside the tip with each heap. The flags --partitions,
--interleave, --readers, --selectivity and --heap apply only to this shape, and
make it the default.

The other shapes lie within one partition: flat (10,000 siblings), deep
(tenants, tables and keys), heavy (one topic has most messages) and keys (a
million siblings). Their rows show the way that the reader took: lists, shared
(a shared list with a filter) or scan. "filtered" counts the messages that it
loaded from lists and did not want.`

// partitionsShape is the name of the tree that profile.Run measures.
const partitionsShape = "partitions"

func (a *app) benchTipCmd() *cobra.Command {
	c := profile.Default()
	var interleave string
	cmd := &cobra.Command{
		Use:   "tip",
		Short: "Profile reads from the tip, the recent stream in memory",
		Long:  benchTipHelp,
		Example: `  cantus bench tip --selectivity 0.01,1 --readers 1,8
  cantus bench tip --shape deep,keys
  cantus bench tip --partitions 2,10,100 --heap loser,binary --interleave 16`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if c.Interleave, err = profile.ParseInterleave(interleave); err != nil {
				return usageError{err}
			}
			c.Heaps = heapNames(c.Heaps)
			var partitions bool
			c.Shapes, partitions = shapeNames(c.Shapes, cmd.Flags().Changed)
			if err := c.Validate(); err != nil {
				return usageError{err}
			}
			return a.benchTip(cmd.Context(), c, partitions)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&c.Shapes, "shape", []string{"all"},
		"trees to read: all, or some of partitions, "+strings.Join(profile.Shapes(), ", "))
	f.IntVar(&c.Messages, "messages", c.Messages, "number of messages in the tip")
	f.IntVar(&c.Size, "size", c.Size, "payload size in bytes")
	f.IntSliceVar(&c.Partitions, "partitions", c.Partitions,
		"numbers of partitions; a partition is all topics with the same first two segments")
	f.StringVar(&interleave, "interleave", c.Interleave.String(),
		"order of the partitions: random, round-robin, or runs of a length such as 16")
	f.IntSliceVar(&c.Readers, "readers", c.Readers, "numbers of concurrent readers")
	f.Float64SliceVar(&c.Selectivities, "selectivity", c.Selectivities,
		"shares of the partitions that a reader reads, above 0 and up to 1")
	f.StringSliceVar(&c.Heaps, "heap", []string{"all"},
		"heaps to merge with: all, none, or some of "+strings.Join(heapbench.Names(), ", "))
	f.IntVar(&c.Repeat, "repeat", c.Repeat,
		"number of measurements of each kind; the median is shown")
	f.DurationVar(&c.MinTime, "min-time", c.MinTime, "least CPU time of a measurement")
	return cmd
}

// benchTip measures and prints the shapes of c, after the tree of many partitions if that is asked.
func (a *app) benchTip(ctx context.Context, c profile.Config, partitions bool) (err error) {
	rows := []profile.Row{}
	if partitions {
		bar := a.Progress(int64(c.Steps()), "measuring")
		rows, err = profile.Run(ctx, c, func() { bar.Add(1) })
		bar.Finish()
	}
	shapes := []profile.ShapeRow{}
	if err == nil && len(c.Shapes) > 0 {
		bar := a.Progress(int64(len(c.Shapes)), "measuring shapes")
		shapes, err = profile.RunShapes(ctx, c, func() { bar.Add(1) })
		bar.Finish()
	}
	if err != nil {
		return err
	}
	if a.JSON {
		return a.Object(map[string]any{"rows": rows, "shapes": shapes})
	}
	if partitions {
		a.printTip(rows)
	}
	if partitions && len(shapes) > 0 {
		a.Printf("")
	}
	if len(shapes) > 0 {
		a.printShapes(shapes)
	}
	return nil
}

// shapeNames returns the shapes within one partition that the values of --shape select, and whether
// they select the tree of many partitions. given reports whether a flag was set.
func shapeNames(list []string, given func(flag string) bool) (shapes []string, partitions bool) {
	own := []string{"partitions", "interleave", "readers", "selectivity", "heap"}
	if !given("shape") && slices.ContainsFunc(own, given) {
		return nil, true
	}
	if len(list) == 0 || len(list) == 1 && list[0] == "all" {
		return profile.Shapes(), true
	}
	shapes = slices.DeleteFunc(list, func(s string) bool { return s == partitionsShape })
	return shapes, len(shapes) < len(list)
}

// heapNames returns the heaps that the values of --heap select.
func heapNames(list []string) []string {
	if len(list) == 1 && list[0] == "all" {
		return heapbench.Names()
	}
	if len(list) == 1 && list[0] == "none" {
		return nil
	}
	return list
}

// printTip prints the rows as text. It also compares each row with the linear scan of the same
// group, and prints the memory that the index takes.
func (a *app) printTip(rows []profile.Row) {
	header := []string{"partitions", "readers", "selectivity", "method", "heap", "messages",
		"ns/message", "cpu s", "of linear", "MB/s"}
	cells := make([][]any, len(rows))
	linear := 0.0 // CPU seconds of the group's linear scan
	for i, r := range rows {
		if r.Method == profile.Index { // the first row of a group; the linear scan is the second
			linear = rows[i+1].CPUSeconds
		}
		cells[i] = []any{
			r.Partitions, r.Readers, r.Selectivity, r.Method, r.Heap, units.Count(r.Messages),
			fmt.Sprintf("%.1f", r.NsPerMessage), fmt.Sprintf("%.6f", r.CPUSeconds),
			fmt.Sprintf("%.3f", r.CPUSeconds/linear), fmt.Sprintf("%.0f", r.MBPerS),
		}
	}
	a.Table(header, []int{0, 1, 2, 5, 6, 7, 8, 9}, cells)
	for i, r := range rows {
		if i == 0 || r.Partitions != rows[i-1].Partitions {
			a.Printf("index of %d partitions: %.2f bytes per message, %.2f of them in use; "+
				"blocks in use when the tip was full, and each time it had wrapped: %d",
				r.Partitions, r.IndexBytesPerMessage, r.IndexUsedBytesPerMessage, r.BlocksFull)
		}
	}
}

// printShapes prints the rows as text, and then the size of each shape's index.
func (a *app) printShapes(rows []profile.ShapeRow) {
	header := []string{"shape", "read", "method", "way", "messages", "filtered", "ns/message",
		"µs/read"}
	cells := make([][]any, len(rows))
	for i, r := range rows {
		cells[i] = []any{
			r.Shape, r.Read, r.Method, r.Way, units.Count(r.Messages), units.Count(r.Filtered),
			fmt.Sprintf("%.1f", r.NsPerMessage), fmt.Sprintf("%.1f", r.CPUSeconds*1e6),
		}
	}
	a.Table(header, []int{4, 5, 6, 7}, cells)
	for i, r := range rows {
		if i == 0 || r.Shape != rows[i-1].Shape {
			a.Printf("index of %s: %d lists for %d topics, %.2f bytes per message",
				r.Shape, r.Lists, r.Topics, r.IndexBytesPerMessage)
		}
	}
}
