package groups

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/group"
)

// modelJob is a message of the stream, with all that the oracle knows of it.
type modelJob struct {
	group.Job
	ended, dead bool
	attempts    int
	member      string // who holds it until Due
	token       uint64
}

// model is the oracle. It keeps every message, parks nothing, and searches from the beginning.
type model struct {
	config group.Config
	jobs   []*modelJob
	now    int64
}

func (m *model) fail(j *modelJob, at int64, delay time.Duration) {
	if delay == 0 {
		delay = min(m.config.Backoff<<(j.attempts-1), m.config.MaxBackoff)
	}
	j.member, j.dead, j.Due = "", j.attempts >= m.config.Deliveries, at+int64(delay)
}

func (m *model) advance() {
	for _, j := range m.jobs {
		if j.member != "" && j.Due <= m.now {
			m.fail(j, j.Due, 0)
		}
	}
}

func (m *model) held(member string) (all, own int) {
	for _, j := range m.jobs {
		if j.member != "" {
			all++
		}
		if j.member == member {
			own++
		}
	}
	return all, own
}

func (m *model) fetch(f group.Fetch) (got []*modelJob) {
	all, own := m.held(f.Member)
	room := min(f.Count, m.config.MaxInFlight-all, m.config.MaxPerMember-own)
	blocked := map[uint32]bool{}
	for _, j := range m.jobs {
		if j.ended || len(got) >= room || blocked[j.Key] {
			continue
		}
		blocked[j.Key] = j.Key != 0
		switch {
		case j.dead || j.member != "" || j.Due > m.now:
		case j.Expires != 0 && j.Expires <= m.now:
			j.dead = true
		default:
			j.member, j.Due, j.attempts = f.Member, m.now+int64(m.config.Lease), j.attempts+1
			got = append(got, j)
		}
	}
	return got
}

func (m *model) settle(item group.Item) (late bool) {
	j := m.jobs[item.Seq-1]
	switch {
	case j.member == "" || j.token != item.Token:
		return true
	case item.Action == group.Ack:
		j.member, j.ended = "", true
	case item.Action == group.Nak:
		m.fail(j, m.now, item.Delay)
	case item.Action == group.Extend:
		j.Due = m.now + int64(m.config.Lease)
	default:
		j.member, j.dead = "", true
	}
	return false
}

// trial gives the same commands to a table and to the oracle.
type trial struct {
	model
	table     *Table
	stream    []group.Job  // as published; the zero Job for a dead letter
	delivered []group.Item // all leases so far
	number    uint64
}

func (r *trial) group() *Group { return r.table.Get("g") }

func (r *trial) apply(t *rapid.T, c group.Command, records int) (Verdict, uint64) {
	c.Name = "g"
	decoded, err := group.DecodeCommand(c.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	r.advance()
	return r.table.Apply(&decoded, &Stream{First: 1, Last: uint64(len(r.stream)), Now: r.now,
		Records: make([]int, records), Prepare: func() bool { return true }})
}

func (r *trial) publish(t *rapid.T) {
	j := group.Job{}
	if r.config.OrderBy > 0 {
		j.Key = rapid.Uint32Range(1, 4).Draw(t, "key")
	}
	switch rapid.IntRange(0, 5).Draw(t, "times") {
	case 0:
		j.Due = r.now + int64(50*time.Millisecond)
	case 1:
		j.Expires = r.now + int64(50*time.Millisecond)
	}
	for range rapid.SampledFrom([]int{1, 2, MaxQueued + 3}).Draw(t, "count") {
		j.Seq = uint64(len(r.stream) + 1)
		r.stream, r.jobs = append(r.stream, j), append(r.jobs, &modelJob{Job: j})
	}
}

// fetch feeds the group as a dispatcher does, and compares the lease with the oracle's.
func (r *trial) fetch(t *rapid.T) {
	g, s := r.group(), r.group().Summary()
	r.number++
	f := group.Fetch{Member: drawMember(t), Number: r.number,
		Count: rapid.IntRange(1, 5).Draw(t, "count")}
	c := group.Command{Op: group.Feed, Version: s.Version, To: uint64(len(r.stream)),
		Fetches: []group.Fetch{f, f}} // the second is a repeat
	c.Jobs = slices.DeleteFunc(slices.Clone(r.stream[s.Cursor:]),
		func(j group.Job) bool { return j.Seq == 0 })
	starved := g.Starved(10)
	for _, key := range slices.Sorted(maps.Keys(starved)) {
		refill := group.Refill{Key: key, To: c.To}
		for _, j := range r.stream[starved[key]-1:] {
			if j.Key == key && len(refill.Jobs) == 2 {
				refill.To = j.Seq - 1
				break
			} else if j.Key == key {
				refill.Jobs = append(refill.Jobs, j)
			}
		}
		c.Refills = append(c.Refills, refill)
	}
	if v, _ := r.apply(t, c, 0); v != Done {
		t.Fatalf("feed: verdict %d", v)
	}
	if v, _ := r.apply(t, c, 0); v != Mismatch {
		t.Fatalf("the same feed again: verdict %d", v)
	}
	token, got, _ := g.Lease(f)
	want := r.model.fetch(f)
	if !slices.EqualFunc(got, want, func(a JobInfo, b *modelJob) bool {
		return a.Seq == b.Seq && a.Attempts == b.attempts
	}) {
		t.Fatalf("the lease is %+v, want %d jobs: %+v", got, len(want), want)
	}
	for _, j := range want {
		j.token, r.delivered = token, append(r.delivered, group.Item{Seq: j.Seq, Token: token})
	}
}

func drawMember(t *rapid.T) string {
	return rapid.SampledFrom([]string{"a", "b"}).Draw(t, "member")
}

func (r *trial) settle(t *rapid.T) {
	if len(r.delivered) == 0 {
		t.Skip()
	}
	recent := r.delivered[max(len(r.delivered)-6, 0):]
	c := group.Command{Op: group.Settle,
		Items: rapid.SliceOfN(rapid.SampledFrom(recent), 1, 4).Draw(t, "items")}
	for i := range c.Items {
		c.Items[i].Action = group.Action(max(rapid.IntRange(-3, 3).Draw(t, "action"), 0))
		c.Items[i].Delay = rapid.SampledFrom([]time.Duration{0, time.Millisecond}).Draw(t, "delay")
	}
	v, got := r.apply(t, c, 0)
	want := uint64(0)
	for i, item := range c.Items {
		if r.model.settle(item) {
			want |= 1 << i
		}
	}
	if got != want || (v == Late) != (want != 0) {
		t.Fatalf("verdict %d with late items %b, want %b", v, got, want)
	}
}

// drain works off the oldest jobs, so that parked keys run empty.
func (r *trial) drain(t *rapid.T) {
	for range MaxQueued / 2 {
		before := len(r.delivered)
		r.fetch(t)
		for _, item := range r.delivered[before:] {
			r.apply(t, group.Command{Op: group.Settle, Items: []group.Item{item}}, 1)
			r.model.settle(item)
		}
		r.bury(t)
	}
}

func (r *trial) bury(t *rapid.T) {
	c := group.Command{Op: group.Bury, Version: r.group().Summary().Version}
	for _, j := range r.group().Dying(1000) {
		if !r.jobs[j.Seq-1].dead || r.jobs[j.Seq-1].ended {
			t.Fatalf("job %d is dying, but not in the oracle", j.Seq)
		}
		c.Seqs, r.jobs[j.Seq-1].ended = append(c.Seqs, j.Seq), true
	}
	if v, _ := r.apply(t, c, len(c.Seqs)); (v == Done) != (len(c.Seqs) > 0) {
		t.Fatalf("bury %v: verdict %d", c.Seqs, v)
	}
	for range c.Seqs {
		r.stream, r.jobs = append(r.stream, group.Job{}), append(r.jobs, &modelJob{ended: true})
	}
}

// rewind makes new jobs of the messages after a seq, and ends all others.
func (r *trial) rewind(t *rapid.T) {
	to := rapid.Uint64Range(0, uint64(len(r.stream))).Draw(t, "to")
	old := r.group()
	before := old.Summary()
	if v, n := r.apply(t, group.Command{Op: group.Rewind, To: to}, 0); v != Done ||
		n != uint64(before.Jobs) {
		t.Fatalf("rewind: verdict %d with %d of %d jobs", v, n, before.Jobs)
	}
	for i, j := range r.stream {
		r.jobs[i] = &modelJob{Job: j, ended: j.Seq <= to}
	}
	// A dispatcher may read the version only now, for jobs that it has found before.
	stale := group.Command{Op: group.Feed, Version: old.Summary().Version, To: to}
	if v, _ := r.apply(t, stale, 0); v != Mismatch {
		t.Fatalf("a feed from before the rewind: verdict %d", v)
	}
}

func (r *trial) restart(t *rapid.T) {
	saved := r.table.Append(nil)
	r.table = new(Table)
	if err := r.table.Restore(saved); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(r.table.Append(nil), saved) {
		t.Fatal("the restored table differs")
	}
}

// check checks that retention would keep every job, and that no key takes much memory.
func (r *trial) check(t *rapid.T) {
	g := r.group()
	want := g.Summary().Cursor
	if i := slices.IndexFunc(r.jobs, func(j *modelJob) bool { return !j.ended }); i >= 0 {
		want = min(want, uint64(i))
	}
	if got := g.Needs(); got != want {
		t.Fatalf("the group needs the messages after %d, want %d", got, want)
	}
	for id, k := range g.keys {
		if len(k.jobs) > MaxQueued {
			t.Fatalf("key %d has %d jobs", id, len(k.jobs))
		}
	}
}

func TestAgainstOracle(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := &trial{table: new(Table), model: model{now: 1, config: testConfig()}}
		r.config.OrderBy = rapid.IntRange(0, 2).Draw(t, "order")
		r.apply(t, group.Command{Op: group.Configure, Config: r.config}, 0)
		t.Repeat(map[string]func(*rapid.T){
			"publish": r.publish, "fetch": r.fetch, "settle": r.settle, "drain": r.drain,
			"bury": r.bury, "rewind": r.rewind, "restart": r.restart, "": r.check,
			"wait": func(t *rapid.T) {
				r.now += int64(time.Millisecond) * rapid.Int64Range(1, 120).Draw(t, "ms")
			},
		})
	})
}

func testConfig() group.Config {
	return group.Config{Filters: []string{"in/**"}, DeadLetters: "dead", Deliveries: 3,
		Lease: 100 * time.Millisecond, Backoff: 10 * time.Millisecond,
		MaxBackoff: 15 * time.Millisecond, MaxInFlight: 6, MaxPerMember: 4}
}
