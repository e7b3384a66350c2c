package group

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
)

// samples has each form of a command with its bytes, field by field. Logs hold these bytes.
var samples = map[Op]struct {
	command Command
	hex     string
}{
	Configure: {Command{First: 1, Config: Config{Filters: []string{"a"}, DeadLetters: "d",
		OrderBy: 2, Deliveries: 3, MaxInFlight: 4, MaxPerMember: 5, Lease: 1 << 24, Backoff: 6,
		MaxBackoff: 7}},
		"10 010067 0100000000000000 0100 010061 010064 02000000 03000000 04000000 05000000" +
			" 0000000100000000 0600000000000000 0700000000000000"},
	Settle: {Command{Items: []Item{{Term, 1, 2, 4, "r"}}},
		"11 010067 01000000 03 0100000000000000 0200000000000000 0400000000000000 010072"},
	Leave:   {Command{Member: "m"}, "12 010067 01006d"},
	Redrive: {Command{Seqs: []uint64{1}}, "13 010067 01000000 0100000000000000"},
	Remove:  {Command{}, "14 010067"},
	Feed: {Command{Version: 1, To: 2, Jobs: []Job{{3, 4, 5, 6, BadTimes}},
		Refills: []Refill{{7, 8, []Job{{Seq: 9}}}}, Fetches: []Fetch{{"m", 10, 11}}},
		"15 010067 0100000000000000 0200000000000000" +
			" 01000000 0300000000000000 04000000 05000000 0600000000000000 ffffffffffffffff" +
			" 01000000 07000000 0800000000000000 01000000 09" + strings.Repeat("00", 31) +
			" 01000000 01006d 0a00000000000000 0b000000"},
	Bury: {Command{Version: 1, Seqs: []uint64{2}},
		"16 010067 0100000000000000 01000000 0200000000000000"},
	Rewind: {Command{To: 1}, "17 010067 0100000000000000"},
}

// sample returns a sample that the caller may change.
func sample(op Op) Command {
	c := samples[op].command
	c.Op, c.Name, c.Items, c.Fetches = op, "g", slices.Clone(c.Items), slices.Clone(c.Fetches)
	return c
}

func unhex(t testing.TB, text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	must.Do(t, err)
	return b
}

// checkBytes checks that v is encoded as want, and that exactly these bytes decode to it.
func checkBytes[T any](t *testing.T, v T, got, want []byte, decode func([]byte) (T, error)) {
	t.Helper()
	if !bytes.Equal(got, want) {
		t.Errorf("%+v is encoded as %x, want %x", v, got, want)
	}
	if got, err := decode(want); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("%x is decoded as %+v, %v", want, got, err)
	}
	for n := range want {
		if _, err := decode(want[:n]); err == nil {
			t.Errorf("%x is accepted with %d bytes", want, n)
		}
	}
	if _, err := decode(append(want, 0)); err == nil {
		t.Errorf("%x is accepted with an extra byte", want)
	}
}

func TestCommandBytes(t *testing.T) {
	for op, s := range samples {
		c := sample(op)
		checkBytes(t, c, c.Append(nil), unhex(t, s.hex), DecodeCommand)
	}
}

// sampleLease returns a lease, and the padded record of its job.
func sampleLease(t testing.TB) (Lease, []byte) {
	run, err := record.AppendRecord(nil, 0, nil, []byte("abc"))
	must.Do(t, err)
	return Lease{Token: 1, Jobs: []Delivery{{2, 3, "t", record.First(run)}}}, run
}

func TestLeaseBytes(t *testing.T) {
	l, run := sampleLease(t)
	checkBytes(t, l, l.Append(nil), unhex(t, fmt.Sprintf(
		"0100000000000000 01000000 0200000000000000 03000000 010074 %02x000000 %x", len(run), run)),
		DecodeLease)
	size := len(l.Append(nil)) - len(new(Lease).Append(nil))
	if most := DeliverySize("t", l.Jobs[0].Record); size > most {
		t.Errorf("the job takes %d bytes, and DeliverySize is %d", size, most)
	}
}

// TestCommandRules changes a sample so that it breaks one rule, or just keeps it.
func TestCommandRules(t *testing.T) {
	reason := strings.Repeat("r", MaxReason)
	for i, tt := range []struct {
		op     Op
		rule   string
		change func(*Command)
	}{
		{Remove, "unknown command 24", func(c *Command) { c.Op = Rewind + 1 }},
		{Remove, "not a name for a group", func(c *Command) { c.Name = "a/b" }},
		{Leave, "not a name for a member", func(c *Command) { c.Member = "" }},
		{Configure, "not sorted", func(c *Command) { c.Config.Filters = []string{"b", "a"} }},
		{Configure, "topic for dead letters", func(c *Command) { c.Config.DeadLetters = "" }},
		{Configure, "its own dead letters", func(c *Command) { c.Config.DeadLetters = "a" }},
		{Configure, "", func(c *Command) { c.Config.OrderBy = 32 }},
		{Configure, "order by 33", func(c *Command) { c.Config.OrderBy = 33 }},
		{Configure, "", func(c *Command) { c.Config.Lease = MinLease }},
		{Configure, "the lease", func(c *Command) { c.Config.Lease = MinLease - 1 }},
		{Configure, "the lease", func(c *Command) { c.Config.Lease = MaxDelay + 1 }},
		{Configure, "back-off", func(c *Command) { c.Config.Backoff = -1 }},
		{Configure, "back-off", func(c *Command) { c.Config.Backoff = 8 }},
		{Configure, "back-off", func(c *Command) { c.Config.MaxBackoff = MaxDelay + 1 }},
		{Configure, "deliveries", func(c *Command) { c.Config.Deliveries = 0 }},
		{Configure, "deliveries", func(c *Command) { c.Config.Deliveries = MaxJobs + 1 }},
		{Configure, "in flight", func(c *Command) { c.Config.MaxInFlight = 0 }},
		{Configure, "in flight", func(c *Command) { c.Config.MaxPerMember = MaxJobs + 1 }},
		{Settle, "0 jobs", func(c *Command) { c.Items = nil }},
		{Settle, "", func(c *Command) { c.Items = make([]Item, MaxSettle) }},
		{Settle, "65 jobs", func(c *Command) { c.Items = make([]Item, MaxSettle+1) }},
		{Settle, "action", func(c *Command) { c.Items[0].Action++ }},
		{Settle, "delay", func(c *Command) { c.Items[0].Delay = -1 }},
		{Settle, "delay", func(c *Command) { c.Items[0].Delay = MaxDelay + 1 }},
		{Settle, "", func(c *Command) { c.Items[0].Reason = reason }},
		{Settle, "reason", func(c *Command) { c.Items[0].Reason = reason + "r" }},
		{Feed, "fetch 0", func(c *Command) { c.Fetches[0].Number = 0 }},
		{Feed, "asks for 0", func(c *Command) { c.Fetches[0].Count = 0 }},
		{Feed, "asks for", func(c *Command) { c.Fetches[0].Count = MaxJobs + 1 }},
		{Feed, "not a name for a member", func(c *Command) { c.Fetches[0].Member = "-" }},
	} {
		c := sample(tt.op)
		tt.change(&c)
		_, err := DecodeCommand(c.Append(nil))
		if (err == nil) != (tt.rule == "") ||
			err != nil && !strings.Contains(err.Error(), tt.rule) {
			t.Errorf("case %d: the error is %v, want %q", i, err, tt.rule)
		}
	}
}

// FuzzDecoders checks that bytes which are accepted as a command have no second encoding, and that
// the records of an accepted lease can be read.
func FuzzDecoders(f *testing.F) {
	for _, s := range samples {
		f.Add(unhex(f, s.hex))
	}
	l, _ := sampleLease(f)
	f.Add(l.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeCommand(b); err == nil && !bytes.Equal(c.Append(nil), b) {
			t.Errorf("second encoding of %+v", c)
		}
		l, err := DecodeLease(b)
		if err != nil {
			return
		}
		for _, j := range l.Jobs {
			_, _ = j.Record.Headers(), j.Record.Payload()
		}
		if again, err := DecodeLease(l.Append(nil)); err != nil || !reflect.DeepEqual(again, l) {
			t.Errorf("%+v comes back as %+v, %v", l, again, err)
		}
	})
}
