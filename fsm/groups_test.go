package fsm

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
)

var groupOps = map[string]group.Op{"configure": group.Configure, "ack": group.Settle,
	"term": group.Settle, "leave": group.Leave, "redrive": group.Redrive, "remove": group.Remove,
	"feed": group.Feed, "bury": group.Bury, "rewind": group.Rewind}

// parseGroupCommand encodes the parts of a word such as "g.ack(name,token=3,seqs=1+2)". A group
// reads "in" with leases of 10 ms. "fetch=m" asks for two jobs for the member m.
func parseGroupCommand(tb testing.TB, op string, args []string) []byte {
	c := group.Command{Op: groupOps[op], Name: args[0], Member: "m", Config: group.Config{
		Filters: []string{"in"}, DeadLetters: "dead", Lease: group.MinLease, Deliveries: 2,
		MaxInFlight: 10, MaxPerMember: 10}}
	numbers := map[string][]uint64{"first": {0}, "version": {0}, "to": {0}, "token": {0}}
	for _, arg := range args[1:] {
		switch key, value, _ := strings.Cut(arg, "="); key {
		case "filter":
			c.Config.Filters = []string{value}
		case "fetch":
			c.Fetches = []group.Fetch{{Member: value, Number: 1, Count: 2}}
		default:
			numbers[key] = nil
			for text := range strings.SplitSeq(value, "+") {
				n, err := strconv.ParseUint(text, 10, 64)
				must.Do(tb, err)
				numbers[key] = append(numbers[key], n)
			}
		}
	}
	c.First, c.Version, c.To = numbers["first"][0], numbers["version"][0], numbers["to"][0]
	c.Seqs = numbers["seqs"]
	for _, seq := range c.Seqs {
		item := group.Item{Seq: seq, Token: numbers["token"][0]}
		if op == "term" {
			item.Action = group.Term
		}
		c.Items = append(c.Items, item)
	}
	for _, seq := range numbers["jobs"] {
		c.Jobs = append(c.Jobs, group.Job{Seq: seq})
	}
	return c.Append(nil)
}

func (s *script) groups() string {
	var b strings.Builder
	for _, g := range s.m.Groups().All() {
		n := g.Summary()
		_, letters := g.Letters(0, 10)
		fmt.Fprintf(&b, "%s version=%d cursor=%d ready=%d leased=%d dying=%d acked=%d letters=%v\n",
			g.Name(), n.Version, n.Cursor, n.Ready, n.InFlight, n.Dying, n.Acked, letters)
	}
	return b.String()
}

// Programs without groups must get the same digests while they can still be members.
func TestDigestHasGroupsFromTheirVersion(t *testing.T) {
	m := newMachineTest(t, 10, 10)
	for _, v := range []uint64{groupVersion - 1, groupVersion} {
		m.command(record.KindVersion, 1, VersionBody(v))
		if _, has := m.m.Digest().Parts["groups"]; has != (v == groupVersion) {
			t.Errorf("version %d: the digest has the part: %v", v, has)
		}
	}
}
