package groups

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/must"
)

// fixture is a table with the group "g", in a stream of 1000 messages.
type fixture struct {
	testing.TB
	table   Table
	stream  Stream
	fetches uint64
}

func newFixture(tb testing.TB) *fixture {
	f := &fixture{TB: tb, stream: Stream{First: 1, Last: 1000, Now: 1,
		Prepare: func() bool { return true }}}
	f.do(group.Command{Op: group.Configure, Config: testConfig()})
	return f
}

func (f *fixture) group() *Group { return f.table.Get("g") }

// do applies a command that must succeed, and returns its detail.
func (f *fixture) do(c group.Command) uint64 {
	f.Helper()
	c.Name, f.stream.Records = "g", nil
	if g := f.group(); g != nil {
		c.Version, c.To = g.version, max(c.To, g.cursor)
	}
	if c.Op == group.Bury {
		f.stream.Records = make([]int, len(c.Seqs))
	}
	v, detail := f.table.Apply(&c, &f.stream)
	if f.stream.Last += uint64(len(f.stream.Records)); v != Done {
		f.Fatalf("%+v: verdict %d", c, v)
	}
	return detail
}

// add adds n jobs that are like j.
func (f *fixture) add(n int, j group.Job) {
	f.Helper()
	c := group.Command{Op: group.Feed, To: f.group().cursor}
	for range n {
		c.To++
		j.Seq = c.To
		c.Jobs = append(c.Jobs, j)
	}
	f.do(c)
}

// wantLease fetches as many jobs as possible, and checks their seqs.
func (f *fixture) wantLease(member string, want ...uint64) (token uint64, jobs []JobInfo) {
	f.Helper()
	f.fetches++
	fetch := group.Fetch{Member: member, Number: f.fetches, Count: 100}
	f.do(group.Command{Op: group.Feed, Fetches: []group.Fetch{fetch}})
	token, jobs, _ = f.group().Lease(fetch)
	if !slices.EqualFunc(jobs, want, func(j JobInfo, seq uint64) bool { return j.Seq == seq }) {
		f.Fatalf("%s gets %+v, want %v", member, jobs, want)
	}
	return token, jobs
}

func (f *fixture) settle(a group.Action, token, seq uint64) {
	f.Helper()
	f.do(group.Command{Op: group.Settle, Items: []group.Item{{Action: a, Seq: seq, Token: token}}})
}

// giveUp makes a dead letter of the only ready job.
func (f *fixture) giveUp(seq uint64) {
	f.Helper()
	token, _ := f.wantLease("m", seq)
	f.settle(group.Term, token, seq)
	f.do(group.Command{Op: group.Bury, Seqs: []uint64{seq}})
}

func TestLeave(t *testing.T) {
	f := newFixture(t)
	f.add(2, group.Job{})
	f.wantLease("a", 1, 2)
	f.do(group.Command{Op: group.Leave, Member: "a"})
	f.wantLease("a") // a fetch that was still on its way
	if _, jobs := f.wantLease("b", 1, 2); jobs[0].Attempts != 1 {
		t.Errorf("attempt %d, want 1", jobs[0].Attempts)
	}
	if got := f.group().Members(f.stream.Now); len(got) != 1 || got[0].Name != "b" {
		t.Errorf("the members are %v", got)
	}
	f.stream.Now += memberMemory + 1
	f.wantLease("c", 1, 2)
	if n := len(f.group().members); n != 1 {
		t.Errorf("%d members are remembered, want 1", n)
	}
}

// Each new member of a large group must not cost a look at all the others.
func TestManyMembersAreForgottenInBatches(t *testing.T) {
	f := newFixture(t)
	for i := range 2*manyMembers + 1 {
		if i == manyMembers+1 {
			f.stream.Now += memberMemory + 1
		}
		if n := len(f.group().members); n != i {
			t.Fatalf("%d of %d members are remembered", n, i)
		}
		f.do(group.Command{Op: group.Leave, Member: fmt.Sprint(i)})
	}
	if n := len(f.group().members); n != manyMembers {
		t.Errorf("%d members are remembered, want %d", n, manyMembers)
	}
}

func TestRedrive(t *testing.T) {
	f := newFixture(t)
	f.add(5, group.Job{Key: 7})
	for seq := range uint64(4) {
		f.giveUp(seq + 1) // the dead letters are 1001 to 1004
	}
	redrive := func(want uint64, seqs ...uint64) {
		t.Helper()
		if n := f.do(group.Command{Op: group.Redrive, Seqs: seqs}); n != want {
			t.Errorf("redrive %v: %d jobs, want %d", seqs, n, want)
		}
	}
	redrive(1, 1003, 1003, 5, 2000)
	redrive(0, 1003)
	f.stream.First = 1002 // as if retention could pass the jobs
	redrive(2)
	redrive(0)
	for _, seq := range []uint64{5, 1003, 1002, 1004} {
		token, jobs := f.wantLease("m", seq)
		if jobs[0].Redriven != (seq != 5) || jobs[0].Attempts != 1 {
			t.Errorf("the job is %+v", jobs[0])
		}
		f.settle(group.Ack, token, seq)
	}
}

func TestLimitsOfRedrive(t *testing.T) {
	f := newFixture(t)
	f.group().maxJobs, f.group().maxLetters = 2, 3
	wantLetters := func(want ...uint64) {
		t.Helper()
		if _, got := f.group().Letters(1, 10); !slices.Equal(got, want) {
			t.Fatalf("the dead letters are %v, want %v", got, want)
		}
	}
	for seq := range uint64(4) {
		f.add(1, group.Job{})
		f.giveUp(seq + 1)
	}
	wantLetters(1002, 1003, 1004)
	if n := f.do(group.Command{Op: group.Redrive}); n != 2 {
		t.Errorf("%d jobs were redriven, want 2", n)
	}
	wantLetters(1004)
	token, _ := f.wantLease("m", 1002, 1003)
	f.settle(group.Ack, token, 1002)
	f.do(group.Command{Op: group.Redrive})
	wantLetters()
	f.wantLease("m", 1004)
}

func TestRewindKeepsLettersAndMembers(t *testing.T) {
	f := newFixture(t)
	f.add(3, group.Job{Key: 7})
	for seq := range uint64(3) {
		f.giveUp(seq + 1) // the dead letters are 1001 to 1003
	}
	f.do(group.Command{Op: group.Redrive, Seqs: []uint64{1001, 1002}})
	token, _ := f.wantLease("m", 1001)
	f.settle(group.Ack, token, 1001)
	f.do(group.Command{Op: group.Leave, Member: "gone"})
	f.do(group.Command{Op: group.Rewind, To: 500})
	if _, got := f.group().Letters(1, 10); !slices.Equal(got, []uint64{1002, 1003}) {
		t.Errorf("the dead letters are %v", got)
	}
	f.do(group.Command{Op: group.Redrive})
	f.wantLease("gone")
	f.wantLease("m", 1002) // 1003 has the same key
}

func TestBytesOfLease(t *testing.T) {
	f := newFixture(t)
	f.add(2, group.Job{Size: group.MaxLeaseBytes / 2})
	f.add(1, group.Job{Size: 1})
	f.add(1, group.Job{Size: 2 * group.MaxLeaseBytes})
	f.add(1, group.Job{Size: 1})
	f.wantLease("a", 1, 2)
	f.wantLease("a", 3)
	f.wantLease("b", 4)
	f.wantLease("b", 5)
}

func TestLimitsInFlight(t *testing.T) {
	f := newFixture(t)
	f.add(10, group.Job{})
	token, _ := f.wantLease("a", 1, 2, 3, 4)
	f.wantLease("b", 5, 6)
	lower := testConfig()
	lower.MaxInFlight = 5
	f.do(group.Command{Op: group.Configure, Config: lower})
	f.settle(group.Ack, token, 1)
	f.wantLease("b")
	f.settle(group.Ack, token, 2)
	f.wantLease("b", 7)
}

func TestLimitOfGroups(t *testing.T) {
	f := newFixture(t)
	create := func(i int, want Verdict) {
		c := group.Command{Op: group.Configure, Name: fmt.Sprint(i), Config: testConfig()}
		if v, _ := f.table.Apply(&c, &f.stream); v != want {
			t.Fatalf("group %d: verdict %d, want %d", i, v, want)
		}
	}
	for i := 1; i < MaxGroups; i++ {
		create(i, Done)
	}
	saved := f.table.Append(nil)
	f = &fixture{TB: t, stream: f.stream}
	must.Do(t, f.table.Restore(saved))
	create(0, Full)
	create(1, Done) // it exists
	f.do(group.Command{Op: group.Remove})
	create(0, Done)
}

// A Feed may have the new job of a parked key twice: among all new jobs, and in the key's refill.
func TestNewJobInRefill(t *testing.T) {
	f := newFixture(t)
	f.add(MaxQueued+1, group.Job{Key: 7})
	for seq := range uint64(MaxQueued) {
		token, _ := f.wantLease("m", seq+1)
		f.settle(group.Ack, token, seq+1)
	}
	jobs := []group.Job{{Seq: MaxQueued + 1, Key: 7}, {Seq: MaxQueued + 2, Key: 7}}
	f.do(group.Command{Op: group.Feed, To: MaxQueued + 2, Jobs: jobs[1:],
		Refills: []group.Refill{{Key: 7, To: MaxQueued + 2, Jobs: jobs}}})
	if s := f.group().Summary(); s.Jobs != 2 || s.Parked != 0 {
		t.Errorf("the group is %+v", s)
	}
}

// busyFixture has a dead letter, and jobs that are leased, delayed and queued.
func busyFixture(tb testing.TB) *fixture {
	f := newFixture(tb)
	f.add(3, group.Job{Key: 7})
	f.giveUp(1)
	f.add(1, group.Job{Due: 5})
	f.wantLease("m", 2)
	return f
}

// TestRestoreRefuses has states that commands would turn into states that cannot be restored.
func TestRestoreRefuses(t *testing.T) {
	for name, spoil := range map[string]func(*Group){
		"dead letters out of order": func(g *Group) { g.letters = append(g.letters, letter{}) },
		"too many attempts":         func(g *Group) { g.jobs[4].attempts = math.MaxUint32 },
	} {
		f := busyFixture(t)
		spoil(f.group())
		if new(Table).Restore(f.table.Append(nil)) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// FuzzTable restores any bytes, and applies commands: each has a byte with its length. After each,
// the state must be one that can be restored.
func FuzzTable(f *testing.F) {
	busy := busyFixture(f)
	g := busy.group()
	var script []byte
	for _, c := range []group.Command{
		{Op: group.Settle,
			Items: []group.Item{{Action: group.Term, Seq: 2, Token: g.jobs[2].token}}},
		{Op: group.Bury, Version: g.version, Seqs: []uint64{2}},
		{Op: group.Redrive},
		{Op: group.Feed, Version: g.version, To: 9, Jobs: []group.Job{{Seq: 9, Key: 7}},
			Fetches: []group.Fetch{{Member: "n", Number: 1, Count: 3}}},
		{Op: group.Leave, Member: "n"},
		{Op: group.Configure, Config: testConfig()},
		{Op: group.Rewind, To: 1},
		{Op: group.Remove},
	} {
		c.Name = "g"
		b := c.Append(nil)
		script = append(append(script, byte(len(b))), b...)
	}
	f.Add(busy.table.Append(nil), script)
	f.Fuzz(func(t *testing.T, state, script []byte) {
		var table Table
		if table.Restore(state) != nil || table.counter > math.MaxInt64 {
			return
		}
		s := Stream{First: 1, Last: 2000, Prepare: func() bool { return true }}
		for _, g := range table.All() {
			if l := g.lettersWithRedriven(); len(l) > 0 && l[len(l)-1].seq > s.Last {
				return // the state is not one of this stream
			}
		}
		for len(script) > 0 && int(script[0]) < len(script) {
			end := 1 + int(script[0])
			c, err := group.DecodeCommand(script[1:end])
			if script = script[end:]; err != nil {
				continue
			}
			if s.Records = nil; c.Op == group.Bury {
				s.Records = make([]int, len(c.Seqs))
			}
			table.Apply(&c, &s)
			s.Now, s.Last = s.Now+int64(testConfig().Lease/3), s.Last+uint64(len(s.Records))
			must.Do(t, new(Table).Restore(table.Append(nil)))
		}
	})
}
