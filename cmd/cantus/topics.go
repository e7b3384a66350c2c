package main

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

func (a *app) topicsCmd() *cobra.Command {
	var depth, limit int
	var sort, contains, after string
	cmd := &cobra.Command{
		Use:   "topics [FILTER]",
		Short: "Show the topic tree with counts, a page at a time",
		Long: `Show the topic tree with counts, a page at a time. Counts include all messages
ever published, also those that retention has dropped.`,
		Example: `  cantus topics --depth 1 --sort bytes   # the largest parts of the tree first
  cantus topics 'ansible/lib/**' --limit 50`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(httpapi.TopicSorts, sort) {
				return usagef("--sort %q: want %s", sort, strings.Join(httpapi.TopicSorts, ", "))
			}
			query := url.Values{
				"depth": {strconv.Itoa(depth)},
				"sort":  {sort},
				"limit": {strconv.Itoa(limit)},
			}
			if contains != "" {
				query.Set("contains", contains)
			}
			if after != "" {
				query.Set("after", after)
			}
			if len(args) == 1 {
				query.Set("filter", args[0])
			}
			var page httpapi.TopicPage
			err := a.withControl(cmd.Context(), a.timeout,
				func(ctx context.Context, c *control.Client) error {
					err := c.Get(ctx, "/v1/topics?"+query.Encode(), &page)
					if err == nil && page.Total == 0 {
						a.noteEmpty(ctx, c, args)
					}
					return err
				})
			if err != nil {
				return withSpelling(err, args)
			}
			return a.printTopics(page)
		},
	}
	f := cmd.Flags()
	f.IntVar(&depth, "depth", 0,
		"0: list topics; N: list subtrees N segments below the filter, with their totals")
	f.StringVar(&sort, "sort", "name", "order of the rows: "+strings.Join(httpapi.TopicSorts, ", "))
	f.StringVar(&contains, "contains", "", "show only rows whose name has this text")
	f.StringVar(&after, "after", "", "where to continue: each page names it for the next one")
	f.IntVar(&limit, "limit", 100, "rows to show")
	bound(f, "depth", &depth, 0, topic.MaxSegments)
	bound(f, "limit", &limit, 1, httpapi.MaxPage)
	return cmd
}

func (a *app) printTopics(page httpapi.TopicPage) error {
	if a.JSON {
		return a.Object(page)
	}
	rows := make([][]any, len(page.Topics))
	for i, t := range page.Topics {
		rows[i] = []any{t.Topic, units.Count(int64(t.Messages)), units.Size(int64(t.Bytes)),
			units.Rate(t.Rate), t.LastSeq, t.Children}
	}
	a.Table([]string{"topic", "messages", "bytes", "rate", "last seq", "below"},
		[]int{1, 2, 3, 4, 5}, rows)
	if page.Next != "" {
		a.Note("%d of %d; for the next page add --after %q", len(rows), page.Total, page.Next)
	}
	return nil
}
