package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	check "github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// asGroup is the environment variable that makes the test binary call makeGroup with this name.
const asGroup = "TEST_BINARY_AS_GROUP"

// makeGroup creates a group with four dead letters, whose reasons are "no 1" to "no 4". The next
// job of their key is held by the member "eva", and 100 more wait behind it.
func makeGroup(ctx context.Context, server, name string) error {
	c, err := client.Connect(ctx, client.Options{Servers: []string{server}})
	if err != nil {
		return err
	}
	defer c.Close()
	p, err := c.Producer(ctx, client.ProducerOptions{})
	for i := 1; i <= 105 && err == nil; i++ {
		err = p.Publish(ctx, name+"/key/x", fmt.Append(nil, i))
	}
	if err != nil {
		return err
	}
	if err := p.Close(ctx); err != nil {
		return err
	}
	m, err := c.Join(ctx, name, client.GroupOptions{Filters: []string{name + "/**"}, OrderBy: 2,
		Lease: time.Hour, Member: "eva"})
	for i := 1; i <= 5 && err == nil; i++ {
		var jobs []client.Job
		if jobs, err = m.Fetch(ctx, 1, time.Hour); err == nil && i < 5 {
			err = jobs[0].Term(ctx, "no "+string(jobs[0].Payload))
		}
	}
	return errors.Join(err, ctx.Err())
}

func serveGroup(t *testing.T, args ...string) *server {
	s := startServer(t, append([]string{"--dev"}, args...)...)
	if err := makeGroup(t.Context(), s.client, "g"); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestGroupCommands(t *testing.T) {
	s := serveGroup(t, "--set", "retention.count=1", "--set", "history.window_bytes=1MiB")
	g := decode[httpapi.GroupDetail](t, s.says(t, "group show g --json", 0))
	if g.Name != "g" || g.Lag != 105 || g.InFlight != 1 || g.Dead != 4 || len(g.Members) != 1 ||
		g.HoldsRetention || len(g.DeadLetters) != 4 || len(g.Stuck) != 1 || g.Oldest.Seq != 5 {
		t.Fatalf("got %+v", g)
	}
	if j := g.Stuck[0]; j.Key != "g/key" || j.Member != g.Members[0].Name || !j.Parked {
		t.Errorf("the stuck job is %+v", j)
	}
	s.says(t, "group show g", 0, "first 2 segments", "seq 5 in g/key/x", "eva-", "no 4",
		"(seq 4)", fmt.Sprint(g.Stuck[0].Behind, "+"))
	s.says(t, "group show h", 1, "cantus group list")
	for line, want := range map[string]string{"group show ": "g", "group redrive ": "g",
		"group redrive g 107 ": "106 108 109"} {
		if got, _ := offered(t, s.env, line); strings.Join(got, " ") != want {
			t.Errorf("%q: %q, want %s", line, got, want)
		}
	}
	s.says(t, "bench publish --msgs 400 --size 10000 --clients 1 --inflight 50", 0)
	s.says(t, "group list", 0, "g/**", "g holds retention up")
	s.hasMetrics(t, "cantus_groups 1", "cantus_group_jobs_in_flight 1", "cantus_group_dead_letters 4")

	s.says(t, "group redrive g 106 3 999", 1, "no dead letter at 3, 999")
	s.says(t, "group redrive g 106 106 "+g.DeadLetters[2].Position.String(), 0, "again: 2 ")
	s.says(t, "group redrive g 106", 1, "no dead letter at 106")
	if r := decode[redriven](t, s.says(t, "group redrive g --all --json", 0)); r.Address == "" ||
		r.Redriven != (httpapi.Redriven{Name: "g", Redriven: 2}) {
		t.Errorf("got %+v", r)
	}
	s.says(t, "group rewind g --to first --dry-run", 0, "would rewind g", "(seq 4)", "(seq 0)",
		fmt.Sprint(g.Jobs+4, " would be dropped"))
	s.says(t, "group rewind g --to 9999", 1, "does not exist yet")
	s.says(t, "group remove g", 0, fmt.Sprintf("unfinished jobs: %d, dead letters: 0", g.Jobs+4))
	s.says(t, "group list", 0, "no groups")
	s.says(t, "group list --json", 0, `"groups": []`)
}

// TestWorkersThroughRewind rewinds a group while its members run.
func TestWorkersThroughRewind(t *testing.T) {
	const jobs = 40
	s, ctx := startServer(t, "--dev"), t.Context()
	c, err := client.Connect(ctx, client.Options{Servers: []string{s.client}})
	check.Do(t, err)
	defer c.Close()
	p, err := c.Producer(ctx, client.ProducerOptions{})
	check.Do(t, err)
	for seq := 1; seq <= jobs; seq++ {
		check.Do(t, p.Publish(ctx, fmt.Sprint("in/", seq%4), nil))
	}
	check.Do(t, p.Close(ctx))
	join := func() *client.Member {
		m, err := c.Join(ctx, "g", client.GroupOptions{Filters: []string{"in/**"},
			OrderBy: client.ByTopic, Lease: time.Hour})
		check.Do(t, err)
		return m
	}
	held, err := join().Fetch(ctx, 1, time.Hour) // seq 1, which blocks its key
	check.Do(t, err)
	done := make(chan uint64, 3*jobs)
	working, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for range 3 {
		m := join()
		workers.Go(func() { ackJobs(working, t, m, done) })
	}
	for range jobs * 3 / 4 {
		<-done
	}
	s.says(t, "group rewind g --to first", 0, "rewound g", "(seq 0)", "10 dropped")
	if err := held[0].Ack(ctx, client.Outgoing{Topic: "late"}); !errors.Is(err, client.ErrLate) {
		t.Errorf("the ack of a lease from before: %v", err)
	}
	wantDone(t, done, 1, jobs)
	r := decode[rewoundGroup](t, s.says(t, "group rewind g --to 30 --json", 0))
	if !r.Executed || r.Old.Seq < jobs || r.New.Seq != 30 || r.Dropped != 0 {
		t.Errorf("got %+v", r)
	}
	wantDone(t, done, 31, jobs)
	s.says(t, "group rewind g --to 35 --http "+s.losingAnswers(t), 1, "If it was executed")
	wantDone(t, done, 36, jobs)
}

// ackJobs acknowledges jobs until ctx ends, and sends their seqs to done.
func ackJobs(ctx context.Context, t *testing.T, m *client.Member, done chan<- uint64) {
	for ctx.Err() == nil {
		jobs, err := m.Fetch(ctx, 2, time.Hour)
		for _, j := range jobs {
			err = errors.Join(err, j.Ack(ctx, client.Outgoing{Topic: "out"}))
			done <- j.Seq
		}
		if err != nil && ctx.Err() == nil {
			t.Error(err)
			return
		}
	}
}

// wantDone checks that the next jobs that are done are those from first to last, each once.
func wantDone(t *testing.T, done <-chan uint64, first, last uint64) {
	t.Helper()
	seen := map[uint64]bool{}
	for range last - first + 1 {
		seq := <-done
		if seq < first || seq > last || seen[seq] {
			t.Fatalf("job %d is done after %v, want %d to %d", seq, seen, first, last)
		}
		seen[seq] = true
	}
}

// TestBenchGroup runs it several times, so that the messages of earlier runs are in the way.
func TestBenchGroup(t *testing.T) {
	s := startServer(t, "--dev")
	for _, c := range []struct {
		flags string
		want  load.WorkResult
	}{
		{"--msgs 1", load.WorkResult{Jobs: 1}},
		{"--msgs 500 --block-one --backlog 200 --topics 100",
			load.WorkResult{Jobs: 500, Ordered: true, Blocked: 200}},
		{"--msgs 2000", load.WorkResult{Jobs: 2000}},
	} {
		r := decode[load.WorkResult](t, s.says(t, "bench group --json --members 3 "+c.flags, 0))
		if r.Jobs != c.want.Jobs || r.Ordered != c.want.Ordered || r.Blocked != c.want.Blocked ||
			r.Fetches < r.Jobs/100 || r.PerSecond <= 0 {
			t.Errorf("%s: %+v", c.flags, r)
		}
	}
	s.says(t, "group list", 0, "no groups")

	s.says(t, "pub later x --ttl 90s --deliver-at 2040-01-31T13:00:00+01:00", 0)
	s.says(t, "get later --json", 0, "cantus-ttl", "1m30s", "cantus-deliver-at",
		"2040-01-31T12:00:00Z")
}
