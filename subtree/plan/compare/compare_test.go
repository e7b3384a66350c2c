package compare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan"
)

var defaults = Options{Budget: plan.DefaultBudget, MaxStores: plan.DefaultMaxStores}

// recorded reads the large recorded stream. It skips the test if the stream does not exist, because
// it is not part of the repository.
func recorded(tb testing.TB) *Volumes {
	file := dataset.File("../../../../shared/data/gitstream.tsv.gz")
	v, err := Read(tb.Context(), file, func(int64, int64) {})
	if errors.Is(err, fs.ErrNotExist) {
		tb.Skip("the recorded stream is not here")
	}
	if err != nil {
		tb.Fatal(err)
	}
	return v
}

func run(tb testing.TB, v *Volumes, o Options, names ...string) map[string]Row {
	calls := 0
	list, err := Run(context.Background(), v, names, o, func() { calls++ })
	if err != nil {
		tb.Fatal(err)
	}
	if calls != Steps(len(names)) || len(list) != len(names) {
		tb.Fatalf("%d steps, %d rows for %d algorithms", calls, len(list), len(names))
	}
	byName := map[string]Row{}
	for i, r := range list {
		if r.Algorithm != names[i] {
			tb.Fatalf("row %d is of %s, want %s", i, r.Algorithm, names[i])
		}
		byName[r.Algorithm] = r
	}
	return byName
}

// TestRecordedStream checks that the planner stays below a limit, and that the measurements agree
// with those of an independent program.
func TestRecordedStream(t *testing.T) {
	stream := recorded(t)
	measured := func(name string) Row {
		split, err := stream.Plan(t.Context(), name, defaults)
		if err != nil {
			t.Fatal(err)
		}
		return split.Row
	}
	best := measured(Optimum)
	if best.Stores != 2231 || fmt.Sprintf("%.1f", best.Amplification) != "270.0" {
		t.Errorf("optimum: %+v", best)
	}
	if r := measured(ThreeSegments); r.Stores != 2607 ||
		fmt.Sprintf("%.1f", r.Amplification) != "4634.4" {
		t.Errorf("three segments: %+v", r)
	}
	for name, amplification := range map[string]float64{AdaptiveEven: 350, Adaptive: 30} {
		r := measured(name)
		if r.Amplification > amplification || r.Stores > best.Stores {
			t.Errorf("%s: %+v", name, r)
		}
		if r.AllReads > best.AllReads {
			t.Errorf("%s: amplification with subtrees is %f, above that of the optimum, %f",
				name, r.AllReads, best.AllReads)
		}
	}
	r := Row{Algorithm: Adaptive}
	if err := stream.FollowDays(t.Context(), defaults, &r); err != nil {
		t.Fatal(err)
	}
	if r.Churn > 0.01 || r.FollowedAmplification > 30 {
		t.Errorf("planned day by day: %+v", r)
	}
}

func read(tb testing.TB, r dataset.Recording) *Volumes {
	v, err := Read(tb.Context(), r, func(int64, int64) {})
	if err != nil {
		tb.Fatal(err)
	}
	return v
}

func fileOf(tb testing.TB, rows string) dataset.Recording {
	path := filepath.Join(tb.TempDir(), "f.tsv")
	if err := os.WriteFile(path, []byte("unix_seconds\ttopic\tbytes\n"+rows), 0o600); err != nil {
		tb.Fatal(err)
	}
	return dataset.File(path)
}

func TestSampleStream(t *testing.T) {
	stream := read(t, dataset.Sample())
	rows := run(t, stream, Options{Budget: 8, MaxStores: 64}, Names()...)
	if a, three := rows[Adaptive], rows[ThreeSegments]; a.Amplification*10 > three.Amplification ||
		a.Rules == 0 || a.PlanBytes < a.Rules {
		t.Errorf("adaptive %+v, three segments %+v", a, three)
	}
	for better, worse := range map[string]string{
		Optimum: AdaptiveEven, OptimumShared: Adaptive, AdaptiveEven: Hash, Adaptive: AdaptiveEven,
		PerTopic: OptimumShared,
	} {
		if rows[better].ReadCost > rows[worse].ReadCost {
			t.Errorf("%s costs %v, %s %v", better, rows[better].ReadCost, worse,
				rows[worse].ReadCost)
		}
	}
	for name, r := range run(t, read(t, swappedSample(t)),
		Options{Budget: 8, MaxStores: 64}, ThreeSegments, Adaptive) {
		if want := rows[name]; r.Measures != want.Measures || r.Churn != want.Churn ||
			r.PlanBytes != want.PlanBytes {
			t.Errorf("with the halves of the stream swapped: %+v, want %+v", r, want)
		}
	}
}

// swappedSample returns the sample with its second half first.
func swappedSample(t *testing.T) dataset.Recording {
	var lines []string
	var half int
	var last int64
	err := dataset.Sample().Each(t.Context(), func(int64, int64) {}, func(r dataset.Row) error {
		if r.Number < 10_000 && r.Seconds != last {
			half, last = len(lines), r.Seconds
		}
		lines = append(lines, fmt.Sprintf("%d\t%s\t%d\n", r.Seconds, r.Topic, r.Bytes))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return fileOf(t, strings.Join(append(lines[half:], lines[:half]...), ""))
}

// TestPeriods compares the volumes at each time of a plan with the sums of the rows.
func TestPeriods(t *testing.T) {
	var rows strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&rows, "%d\ta/b/%d\t%d\n", i*3600, i%7+i/300, i)
	}
	v := read(t, fileOf(t, rows.String()))
	for _, step := range []int64{v.day, v.eighth} {
		past := v.rewind()
		for i := int64(churnSteps); i >= 0; i-- {
			if err := past.addUpTo(v.last - i*step); err != nil {
				t.Fatal(err)
			}
			want, got := map[string]uint64{}, map[string]uint64{}
			for row := range (v.last-i*step)/3600 + 1 {
				want[fmt.Sprint("a/b/", row%7+row/300)] += uint64(row)
			}
			for id := range topic.ID(past.table.Nodes()) {
				if past.table.IsTopic(id) {
					_, got[past.table.Name(id)], _ = past.table.Stats(id)
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("%d steps of %d s before the end: %v, want %v", i, step, got, want)
			}
		}
	}
}

func TestReadRefusesBadTopic(t *testing.T) {
	_, err := Read(t.Context(), fileOf(t, "1\ta\t1\n2\ta//b\t1\n"), func(int64, int64) {})
	if err == nil || !strings.Contains(err.Error(), "f.tsv:3: validate topic") {
		t.Errorf("error %v", err)
	}
}

func TestRunRefuses(t *testing.T) {
	v := read(t, fileOf(t, "1\ta/b/c\t1\n2\ta/b/d\t5\n"))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		want      string
		ctx       context.Context
		algorithm string
		o         Options
	}{
		{`unknown algorithm "magic"; want one of three-segments,`, t.Context(), "magic", defaults},
		{"is not between 1 and 1024", t.Context(), Adaptive, Options{MaxStores: 1}},
		{"much memory", t.Context(), Optimum, Options{Budget: 2, MaxStores: 2, OptimumBytes: 7}},
		{"context canceled", canceled, Adaptive, defaults},
	} {
		_, err := Run(c.ctx, v, []string{c.algorithm}, c.o, func() {})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("error %v, want %q", err, c.want)
		}
	}
	if err := CheckNames(Names()); err != nil {
		t.Error(err)
	}
	if err := CheckNames([]string{Hash, "magic"}); err == nil {
		t.Error("CheckNames accepted an unknown algorithm")
	}
}
