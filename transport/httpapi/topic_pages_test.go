package httpapi

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
)

// TestPagesWhileTheTreeChanges checks that the pages have every row of the first moment, and no row
// twice, while topics are created and their counts overtake each other.
func TestPagesWhileTheTreeChanges(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		table, pages := topic.NewTable(1000), new(topicPages)
		change := func(most int) {
			for _, n := range rapid.SliceOfN(rapid.IntRange(0, 99), 0, most).Draw(r, "topics") {
				id, _, err := table.Intern(fmt.Appendf(nil, "%d/%d", n/7, n%7))
				must.Do(t, err)
				table.Add(id, 1, rapid.Uint64Range(0, 99).Draw(r, "bytes"), 1)
			}
		}
		change(60)
		o := topic.ListOptions{Depth: rapid.IntRange(0, 2).Draw(r, "depth"),
			Sort: rapid.SampledFrom(TopicSorts[:3]).Draw(r, "sort")}
		atFirst, _ := table.List(o)
		o.Limit = rapid.IntRange(1, 9).Draw(r, "limit")
		seen := map[string]bool{}
		for after, more := "", true; more; more = after != "" {
			_, _, _, _ = pages.list(table, o, after) // an answer that was lost
			rows, _, next, err := pages.list(table, o, after)
			must.Do(t, err)
			for _, row := range rows {
				if seen[row.Topic] {
					r.Fatalf("%s is repeated", row.Topic)
				}
				seen[row.Topic] = true
			}
			after = next
			change(5)
		}
		for _, row := range atFirst {
			if !seen[row.Topic] {
				r.Fatalf("%s has vanished", row.Topic)
			}
		}
	})
}

func TestCursorsAreBounded(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	publishTo(t, ts, "", `{"topic":"a","payload":""}`, `{"topic":"b","payload":""}`)
	var page TopicPage
	callJSON(t, "GET", ts.URL+"/v1/topics?sort=bytes&limit=1", "", 200, &page)
	callJSON(t, "GET", ts.URL+"/v1/topics?sort=rate&after="+page.Next, "", 400, &errorBody{})
	callJSON(t, "GET", ts.URL+"/v1/topics?sort=bytes&after=other", "", 410, &errorBody{})

	var pages topicPages
	large := &shownRows{ids: make([]topic.ID, MaxPage)}
	first := pages.remember(large)
	for range maxCursorBytes / MaxPage {
		pages.remember(large)
	}
	_, err := pages.shown("", first, 1)
	if kept := len(pages.mu.byCursor) * large.size(); err == nil || kept > maxCursorBytes {
		t.Errorf("the cursors have %d bytes, and the first gives the error %v", kept, err)
	}
}
