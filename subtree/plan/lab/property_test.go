package lab

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

// oracle answers by comparing names. It has the bytes of each topic.
type oracle map[string]uint64

func drawTree(t *rapid.T) (*tree, oracle) {
	segment := rapid.SampledFrom([]string{"a", "b", "a.b", "c", "d", "e", "f"})
	size := rapid.OneOf(rapid.Uint64Range(0, 3), rapid.Uint64Range(0, 1000))
	var volumes []plan.Volume
	o := oracle{}
	for range rapid.IntRange(1, 60).Draw(t, "topics") {
		name := strings.Join(rapid.SliceOfN(segment, 1, 4).Draw(t, "topic"), "/")
		v := plan.Volume{Topic: name, Messages: 1, Bytes: size.Draw(t, "bytes")}
		volumes, o[name] = append(volumes, v), o[name]+v.Bytes
	}
	table, err := plan.TableOf(volumes)
	if err != nil {
		t.Fatal(err)
	}
	return newTree(table), o
}

// matching returns the topics of a filter, in the order of the axis.
func (o oracle) matching(filter string) (names []string) {
	for name := range o {
		if dataset.Matches([]string{filter}, name) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
	})
	return names
}

// topics returns those of a cell.
func (o oracle) topics(c Cell) []string {
	names := o.matching(c.Filter)
	if c.Count == 0 {
		return names
	}
	last := o.matching(c.Last)
	return names[slices.Index(names, o.matching(c.First)[0]) : slices.Index(names,
		last[len(last)-1])+1]
}

func (o oracle) bytes(names []string) (sum uint64) {
	for _, name := range names {
		sum += o[name]
	}
	return sum
}

// drawCut cuts the tree, and then perhaps zooms into cells.
func drawCut(t *rapid.T, tr *tree, o oracle, parts uint64) []Cell {
	cells, err := tr.cut(Zoom{}, parts)
	for range rapid.IntRange(0, 2).Draw(t, "zooms") {
		c := rapid.SampledFrom(cells).Draw(t, "cell")
		cells, err = tr.cut(Zoom{c.Filter, c.Skip, c.Count}, parts)
		if err != nil || !slices.Equal(o.topics(cells[0]), o.topics(c)) {
			t.Fatalf("zoom into %+v: %+v, %v", c, cells, err)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return cells
}

// TestCut checks that the parts of a cell have all its topics in their order, that only thin nodes
// are merged or lack their parts, and that the number of cells is bounded.
func TestCut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tr, o := drawTree(t)
		parts := rapid.Uint64Range(1, 40).Draw(t, "parts")
		cells := drawCut(t, tr, o, parts)
		isWide := func(filter string) bool {
			return o.bytes(o.matching(filter))*parts >= max(1, cells[0].Bytes)
		}
		onLevel := map[int]uint64{}
		for i, c := range cells {
			names := o.topics(c)
			if c.Bytes != o.bytes(names) || c.Topics != len(names) {
				t.Fatalf("%+v has the topics %q", c, names)
			}
			var inParts []string
			for j := i + 1; j < len(cells) && cells[j].Level > c.Level; j++ {
				if cells[j].Level == c.Level+1 {
					inParts = append(inParts, o.topics(cells[j])...)
				}
			}
			mustOpen := c.Count == 0 && strings.HasSuffix(c.Filter, "**") && isWide(c.Filter)
			if (inParts != nil || mustOpen) && !slices.Equal(inParts, names) {
				t.Fatalf("%+v has %q, its parts have %q", c, names, inParts)
			}
			if i > 0 && c.Count > 0 && (isWide(c.First) || isWide(c.Last)) {
				t.Fatalf("%+v hides a wide node", c)
			}
			if onLevel[c.Level]++; onLevel[c.Level] > 3*parts+1 {
				t.Fatalf("level %d has too many cells: %+v", c.Level, cells)
			}
		}
	})
}

// drawSplit returns a plan, the store of each topic, and the size of each store.
func drawSplit(t *rapid.T, tr *tree, o oracle) (*split, map[string]int32, map[int32]uint64) {
	name := rapid.SampledFrom(compare.Names()).Draw(t, "algorithm")
	made, err := (&compare.Volumes{Table: tr.names}).Plan(t.Context(), name,
		compare.Options{Budget: rapid.IntRange(1, 4).Draw(t, "budget"), MaxStores: 8})
	if err != nil {
		t.Fatal(err)
	}
	stores, sizes := map[string]int32{}, map[int32]uint64{}
	for name, bytes := range o {
		id, _ := tr.names.Lookup(name)
		stores[name] = made.Store[id]
		sizes[made.Store[id]] += bytes
	}
	return tr.newSplit(made), stores, sizes
}

// TestPaint checks what a reader of each cell reads.
func TestPaint(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tr, o := drawTree(t)
		s, stores, sizes := drawSplit(t, tr, o)
		cells := drawCut(t, tr, o, 10)
		p := tr.paint(cells, s)
		for i, c := range cells {
			shares, read := map[int32]uint64{}, uint64(0)
			for _, name := range o.topics(c) {
				shares[stores[name]] += o[name]
			}
			for store := range shares {
				read += sizes[store]
			}
			main := int32(slices.Index(s.stores, p.Stores[p.Main[i]]))
			if p.Counts[i] != len(shares) || p.ReadBytes[i] != read ||
				shares[main] != slices.Max(slices.Collect(maps.Values(shares))) {
				t.Fatalf("cell %d, %+v, has %v of stores %v; the paint is %+v", i, c, shares,
					sizes, p)
			}
		}
	})
}

// TestWeigh checks that each topic counts with its narrowest mark.
func TestWeigh(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tr, o := drawTree(t)
		s, stores, sizes := drawSplit(t, tr, o)
		var marks []string
		reads := map[string]int{}
		for _, filter := range []string{"**", "a/**", "a", "a/b/**", "a/b/a", "none/**"} {
			if n := rapid.IntRange(0, 9).Draw(t, filter); n > 0 {
				marks = append(marks, fmt.Sprint(n, ":", filter))
				for _, name := range o.matching(filter) {
					reads[name] = n
				}
			}
		}
		var want Weighed
		for name, bytes := range o {
			want.WantedBytes += float64(max(1, reads[name])) * float64(bytes)
			want.BeforeBytes += float64(max(1, reads[name])) * float64(sizes[stores[name]])
		}
		want.AfterBytes = want.BeforeBytes
		m, err := ParseMarks(marks)
		if got := tr.weigh(m, s, s); err != nil || got != want {
			t.Fatalf("%+v, %v; want %+v", got, err, want)
		}
	})
}

// TestEqualSiblings checks that many equal siblings become few runs, which a zoom opens.
func TestEqualSiblings(t *testing.T) {
	tr := newTree(tableOf(t, 20_000, flat))
	cells, err := tr.cut(Zoom{Filter: "game/players/**"}, viewParts)
	must.Do(t, err)
	if len(cells) < 100 || len(cells) > viewParts {
		t.Fatalf("%d cells", len(cells))
	}
	run := cells[50]
	cells, err = tr.cut(Zoom{run.Filter, run.Skip, run.Count}, viewParts)
	must.Do(t, err)
	if len(cells) != 1+run.Count || cells[1].Filter != fmt.Sprintf("game/players/%07d", run.Skip) {
		t.Errorf("%+v has %d parts, the first is %+v", run, len(cells)-1, cells[1])
	}
}
