package stream

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
)

func TestPlanPages(t *testing.T) {
	f := historyFeeder(t, vfs.NewMem())
	defer f.Close(t)
	must.Do(t, f.Windows(1))
	for range 3 {
		must.Do(t, f.Publish(1, make([]byte, 50),
			"p/c/1", "p/c/2", "p/a/1", "p/a/2", "p/alone", "p/b/1", "p/b/2"))
		f.Settled(t)
		g, _, err := f.s.NextPlan(PlanRequest{MinWindows: 1, UpTo: 100})
		must.Do(t, err)
		must.Do(t, f.Command(1, record.KindPlan, fsm.PlanBody(g)))
	}
	for name, want := range map[string][]string{
		"":        {"p/a 3 2", "p/b 3 2", "p/c 3 2"},
		"p/b/1":   {"p/b 1 2", "p/b 2 2", "p/b 3 2"},
		"p/alone": {"p/alone 1 1", "p/alone 2 1", "p/alone 3 1"},
		"p/none":  nil,
	} {
		for limit := 1; limit <= 4; limit++ {
			var got []string
			for q, more := (PlanQuery{Topic: name, Limit: limit}), true; more; {
				list, next, err := f.s.Plans(q)
				if err != nil || len(list) != min(limit, len(want)-len(got)) {
					t.Fatalf("%+v: %d rows, %v", q, len(list), err)
				}
				for _, p := range list {
					got = append(got, fmt.Sprint(p.Partition, " ", p.Generation, len(p.Stores)))
				}
				q.After, more = next, next != ""
			}
			if !slices.Equal(got, want) {
				t.Errorf("%q in pages of %d: %q, want %q", name, limit, got, want)
			}
		}
	}
}
