package plan

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/cantus-bus/cantus/internal/topic"
)

// script is the state of one script. The commands are:
//
//	plan [budget=N] [even] [max=N] [min=BYTES] [keep] [reads=(TOPIC=N, ...)]
//	    Computes plans for the volumes in the input and prints the stores. With keep, the plans of
//	    the last command are the previous ones. Each line of the input is "topic bytes [times]".
//	    With times, %d in the topic counts from 1.
//	store
//	    Prints the store of each topic in the input.
//	bytes
//	    Prints the encoded plan of the partition in the input.
type script struct {
	plans []*Plan
}

func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata/scripts", func(t *testing.T, path string) {
		s := &script{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "plan":
				return s.plan(t, d)
			case "store":
				return s.store(d)
			case "bytes":
				return s.bytes(d)
			}
			d.Fatalf(t, "unknown command %s", d.Cmd)
			return ""
		})
	})
}

func parseVolumes(t *testing.T, input string) (list []Volume) {
	for _, line := range strings.Split(strings.TrimSpace(input), "\n") {
		f := strings.Fields(line)
		bytes, err := strconv.ParseUint(f[1], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		if len(f) == 2 {
			list = append(list, Volume{f[0], 1, bytes})
			continue
		}
		times, err := strconv.Atoi(f[2])
		if err != nil {
			t.Fatal(err)
		}
		for i := range times {
			list = append(list, Volume{fmt.Sprintf(f[0], i+1), 1, bytes})
		}
	}
	return list
}

func parseReads(t *testing.T, d *datadriven.TestData, table *topic.Table) readsFunc {
	arg, ok := d.Arg("reads")
	if !ok {
		return nil
	}
	reads := map[string]uint32{}
	for _, pair := range arg.Vals {
		name, number, _ := strings.Cut(pair, "=")
		n, err := strconv.ParseUint(number, 10, 32)
		if err != nil {
			t.Fatal(err)
		}
		reads[name] = uint32(n)
	}
	return func(id topic.ID) uint32 { return reads[table.Name(id)] }
}

func (s *script) plan(t *testing.T, d *datadriven.TestData) string {
	table, err := TableOf(parseVolumes(t, d.Input))
	if err != nil {
		return err.Error()
	}
	o := Options{Even: d.HasArg("even")}
	d.MaybeScanArgs(t, "budget", &o.Budget)
	d.MaybeScanArgs(t, "max", &o.MaxStores)
	d.MaybeScanArgs(t, "min", &o.MinStoreBytes)
	o.Reads = parseReads(t, d, table)
	previous := s.plans
	if !d.HasArg("keep") {
		previous = nil
	}
	r, err := Compute(table, previous, o)
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%d stores of %d, %d plans kept\n", r.Stores, r.Budget, r.Kept)
	for _, p := range r.Plans {
		printPlan(&out, table, p)
	}
	if previous != nil {
		moved, all := movedBytes(table, previous, r.Plans)
		fmt.Fprintf(&out, "moved: %d of %d bytes\n", moved, all)
	}
	s.plans = r.Plans
	return out.String()
}

// printPlan prints the stores of a plan, each with at most six rules.
func printPlan(out *strings.Builder, t *topic.Table, p *Plan) {
	fmt.Fprintf(out, "%s\n", p.Partition())
	stores := make([]struct{ topics, bytes uint64 }, p.Len())
	for id := range topic.ID(t.Nodes()) {
		if i := p.StoreOf(t.Name(id)); t.IsTopic(id) && i >= 0 {
			_, bytes, _ := t.Stats(id)
			stores[i].topics++
			stores[i].bytes += bytes
		}
	}
	for i, s := range stores {
		rules := p.RulesOf(i)
		if n := len(rules); n > 6 {
			rules = append(rules[:5], fmt.Sprintf("and %d more", n-5))
		}
		fmt.Fprintf(out, "  %d: %d topics, %d bytes: %s\n", p.ID(i), s.topics, s.bytes,
			strings.Join(rules, ", "))
	}
}

// storeID returns the id of a topic's store.
func storeID(plans []*Plan, name string) uint32 {
	for _, p := range plans {
		if i := p.StoreOf(name); i >= 0 {
			return p.ID(i)
		}
	}
	return 0 // the store of the Default plan
}

// movedBytes returns how many bytes belong to topics whose store has another id in the new plans.
func movedBytes(t *topic.Table, old, current []*Plan) (moved, all uint64) {
	for id := range topic.ID(t.Nodes()) {
		if !t.IsTopic(id) {
			continue
		}
		_, bytes, _ := t.Stats(id)
		all += bytes
		if storeID(old, t.Name(id)) != storeID(current, t.Name(id)) {
			moved += bytes
		}
	}
	return moved, all
}

func (s *script) store(d *datadriven.TestData) string {
	var out strings.Builder
	for _, name := range strings.Split(d.Input, "\n") {
		found := "no plan"
		for _, p := range s.plans {
			if i := p.StoreOf(name); i >= 0 {
				found = fmt.Sprintf("store %d of %s", p.ID(i), p.Partition())
			}
		}
		fmt.Fprintf(&out, "%s: %s\n", name, found)
	}
	return out.String()
}

func (s *script) bytes(d *datadriven.TestData) string {
	for _, p := range s.plans {
		if p.Partition() == d.Input {
			return annotate(p.Append(nil))
		}
	}
	return "no plan"
}

// annotate prints the fields of an encoded plan. It follows the table in codec.go and does not use
// Decode.
func annotate(src []byte) string {
	var out strings.Builder
	field := func(n int, format string, args ...any) {
		fmt.Fprintf(&out, "%-30s %s\n", fmt.Sprintf("%x", src[:n]), fmt.Sprintf(format, args...))
		src = src[n:]
	}
	number := func(what string) int {
		v, n := binary.Uvarint(src)
		field(n, "%s %d", what, v)
		return int(v)
	}
	text := func(what string, n int) { field(n, "%s %q", what, src[:n]) }
	number("version")
	text("partition", number("path length"))
	for range number("stores") {
		number("  id difference")
	}
	for range number("rules") {
		number("  common prefix")
		if n := number("  rest length"); n > 0 {
			text("  rest", n)
		}
		kind, n := Kind(src[0]), 1
		field(1, "  kind %s", kind)
		if kind == Spread {
			n = number("  parts")
		}
		for range n {
			number("    store")
		}
	}
	fmt.Fprintf(&out, "%d bytes left\n", len(src))
	return out.String()
}
