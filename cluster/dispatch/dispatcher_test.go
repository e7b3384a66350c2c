package dispatch_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/cluster/publish"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
	"github.com/cantus-bus/cantus/transport/transporttest"
)

const lease = time.Minute

// fixture is a broker in virtual time, with a tip of 1 MiB in front of history.
type fixture struct {
	*testing.T
	b       *transporttest.Broker
	disk    *vfs.Mem
	fetches uint64
}

func run(t *testing.T, test func(*fixture)) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		disk := vfs.NewMem()
		b, err := transporttest.New(stream.Options{
			Tip:     tipstore.Options{SizeBytes: 1 << 20, ChunkBytes: 256 << 10},
			History: &stream.HistoryOptions{Dir: "history", FS: disk}})
		must.Do(t, err)
		defer func() { must.Do(t, b.Close()) }() // which fails if a reader is still open
		_, err = b.Command(t.Context(), record.KindConfig,
			fsm.ConfigBody(fsm.StreamConfig{ProducerLease: 1, WindowBytes: 128 << 10}))
		must.Do(t, err)
		synctest.Wait()
		test(&fixture{T: t, b: b, disk: disk})
	})
}

func (f *fixture) submit(b *record.BatchBuilder, topics ...string) fsm.Result {
	f.Helper()
	batch := b.Finish(record.ProducerID{}, 0, 0, true)
	r, err := publish.Await(f.Context(), f.b.Submit, batch, topics)
	must.Do(f, err)
	return r
}

func (f *fixture) publish(topic, payload string, headers ...record.Header) {
	f.Helper()
	var b record.BatchBuilder
	b.Reset(nil, nil)
	must.Do(f, b.Add(record.NewTopic, headers, []byte(payload)))
	if r := f.submit(&b, topic); r.Code != fsm.OK {
		f.Fatalf("publish to %s: %v", topic, r.Code)
	}
}

// execute commits a command for the group "g", and returns its detail.
func (f *fixture) execute(want fsm.Code, c group.Command) uint64 {
	f.Helper()
	var b record.BatchBuilder
	c.Name = "g"
	b.ResetCommand(nil, c.Append(nil))
	r := f.submit(&b)
	if r.Code != want {
		f.Fatalf("%+v: %v, want %v", c, r.Code, want)
	}
	return r.Detail
}

func (f *fixture) create(orderBy int, filters ...string) {
	f.Helper()
	f.execute(fsm.OK, group.Command{Op: group.Configure, Config: group.Config{Filters: filters,
		OrderBy: orderBy, DeadLetters: "dead", Lease: lease, Deliveries: 5, MaxInFlight: 100,
		MaxPerMember: 100}})
}

func (f *fixture) fetch(wait time.Duration) (group.Lease, error) {
	f.fetches++
	fetch := group.Fetch{Member: "m", Number: f.fetches, Count: 100}
	return f.b.Fetch(f.Context(), "g", fetch, wait)
}

// wantLease checks the payloads of the jobs that are ready within a time.
func (f *fixture) wantLease(wait time.Duration, payloads ...string) group.Lease {
	f.Helper()
	l, err := f.fetch(wait)
	must.Do(f, err)
	var got []string
	for _, j := range l.Jobs {
		got = append(got, string(j.Record.Payload()))
	}
	if !slices.Equal(got, payloads) {
		f.Fatalf("the jobs are %q, want %q", got, payloads)
	}
	return l
}

// settle applies an action to all jobs of a lease, and waits for their dead letters.
func (f *fixture) settle(want fsm.Code, a group.Action, l group.Lease) {
	f.Helper()
	c := group.Command{Op: group.Settle}
	for _, j := range l.Jobs {
		c.Items = append(c.Items, group.Item{Action: a, Seq: j.Seq, Token: l.Token, Reason: "why"})
	}
	f.execute(want, c)
	synctest.Wait()
}

func (f *fixture) message(seq uint64) record.Record {
	f.Helper()
	m, err := f.b.Stream().MessageAt(f.Context(), seq)
	must.Do(f, err)
	return m.Record
}

// pushOut makes the tip drop all messages so far.
func (f *fixture) pushOut() {
	f.Helper()
	last := f.b.Stream().Machine().LastSeq()
	for range 30 {
		f.publish("other", strings.Repeat("x", 64<<10))
		synctest.Wait()
	}
	if first, _ := f.b.Stream().Tip().Bounds(); first <= last {
		f.Fatalf("the tip still has seq %d", first)
	}
}

// wantFewEntries limits the number of entries that the dispatcher commits while some time passes.
func (f *fixture) wantFewEntries(most uint64, d time.Duration) {
	f.Helper()
	before := f.b.Stream().Machine().AppliedIndex()
	time.Sleep(d)
	if n := f.b.Stream().Machine().AppliedIndex() - before; n > most {
		f.Errorf("%d entries in %v", n, d)
	}
}

// TestRedrive has a group that reads everything, but must not get its own dead letters.
func TestRedrive(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "**")
		for _, payload := range []string{"a", "b", "c"} {
			f.publish("in/"+payload, payload, record.Header{Key: "k", Value: payload})
		}
		first := f.wantLease(0, "a", "b", "c")
		time.Sleep(time.Second)
		f.settle(fsm.OK, group.Term, first) // the dead letters are 4 to 6
		f.wantLease(time.Second)

		f.execute(fsm.OK, group.Command{Op: group.Redrive, Seqs: []uint64{5}})
		again := f.wantLease(0, "b")
		j, was := again.Jobs[0], first.Jobs[1].Record
		if j.Seq != 5 || j.Attempt != 1 || j.Topic != "in/b" || j.Record.Seq() != 2 ||
			j.Record.Time() != was.Time() || !slices.Equal(j.Record.Headers(), was.Headers()) {
			f.Errorf("the job is %+v, want the record %v", j, was)
		}
		f.settle(fsm.OK, group.Term, again)
		if got, want := f.message(7).Headers(), f.message(5).Headers(); !slices.Equal(got, want) {
			f.Errorf("the second dead letter has %v, want %v", got, want)
		}

		if n := f.execute(fsm.OK, group.Command{Op: group.Redrive}); n != 3 {
			f.Errorf("%d jobs were redriven, want 3", n)
		}
		f.settle(fsm.OK, group.Ack, f.wantLease(0, "a", "c", "b"))
		f.wantLease(2 * lease)
		f.wantFewEntries(0, lease)
	})
}

// A program may publish a dead letter to its first topic again, with all of its headers.
func TestCopyOfDeadLetter(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "**")
		f.publish("in", "a")
		f.publish("dead", "b") // its dead letter is also in its first topic, but is no copy
		f.settle(fsm.OK, group.Term, f.wantLease(0, "a", "b"))
		f.publish("in", "copy", f.message(3).Headers()...)
		f.wantLease(time.Second, "copy")
	})
}

// TestJobsFromHistory reads new jobs, a job that comes again, refills and a dead letter from
// history. The key has the longest name that a topic can have.
func TestJobsFromHistory(t *testing.T) {
	run(t, func(f *fixture) {
		const n = 140
		name := "in" + strings.Repeat("/x", topic.MaxSegments-1)
		name += strings.Repeat("x", topic.MaxBytes-len(name))
		for i := range n {
			f.publish(name, fmt.Sprint(i))
		}
		f.pushOut()
		f.create(topic.MaxSegments, "in/**")
		f.settle(fsm.OK, group.Nak, f.wantLease(time.Second, "0"))
		f.settle(fsm.OK, group.Term, f.wantLease(time.Second, "0"))
		f.pushOut()
		for i := 1; i < n; i++ {
			f.settle(fsm.OK, group.Ack, f.wantLease(time.Second, fmt.Sprint(i)))
		}
		f.execute(fsm.OK, group.Command{Op: group.Redrive})
		f.settle(fsm.OK, group.Ack, f.wantLease(time.Second, "0"))
		f.wantLease(5 * time.Second)
		if m := f.b.Stream().Machine(); m.Groups().Needs(m.LastSeq()) {
			f.Error("the group holds retention up")
		}
	})
}

func TestGroupIsMadeAgain(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "a")
		f.publish("a", "1")
		f.publish("b", "2")
		old := f.wantLease(0, "1")
		waiting := make(chan error)
		go func() {
			_, err := f.fetch(time.Hour)
			waiting <- err
		}()
		synctest.Wait()
		f.execute(fsm.OK, group.Command{Op: group.Remove})
		var r *stream.Refusal
		if err := <-waiting; !errors.As(err, &r) || r.Code != fsm.UnknownGroup {
			f.Errorf("the fetch that waited ends with %v", err)
		}
		f.create(0, "a", "b")
		l := f.wantLease(0, "1", "2")
		f.settle(fsm.Late, group.Ack, old)
		f.settle(fsm.OK, group.Ack, l)
	})
}

func TestClockJumps(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "in")
		f.publish("in", "a")
		old := f.wantLease(0, "a")
		f.b.ShiftClock(time.Hour)
		if l := f.wantLease(3*time.Second, "a"); l.Jobs[0].Attempt != 2 {
			f.Errorf("attempt %d, want 2", l.Jobs[0].Attempt)
		}
		f.settle(fsm.Late, group.Ack, old)

		// The log's time passes at half speed until the clock has caught up.
		f.b.ShiftClock(-time.Hour)
		f.publish("in", "b")
		f.settle(fsm.OK, group.Ack, f.wantLease(0, "b"))
		f.wantFewEntries(30, 2*lease-time.Second)
		f.wantLease(0)
		f.wantLease(2*time.Second, "a")
	})
}

// The tip wakes its readers before the state machine has finished the entry. A dispatcher that runs
// in between must not go to sleep without the job.
func TestWakeDuringEntry(t *testing.T) {
	run(t, func(f *fixture) {
		filters, err := topic.ParseFilters([]string{"in"})
		must.Do(f, err)
		slow := func() *stream.Reader {
			r, err := f.b.Stream().OpenReader(stream.ReaderOptions{Filters: filters,
				Wake: func() { time.Sleep(time.Millisecond) }})
			must.Do(f, err)
			r.Arm()
			return r
		}
		defer slow().Close() // one of the two is woken after the dispatcher
		f.create(0, "in")
		synctest.Wait()
		defer slow().Close()
		go func() {
			time.Sleep(time.Millisecond)
			f.publish("in", "a")
		}()
		began := time.Now()
		f.wantLease(time.Hour, "a")
		if took := time.Since(began); took > 100*time.Millisecond {
			f.Errorf("the job took %v", took)
		}
	})
}

// TestLogRefuses checks that no job is lost while nothing can be committed.
func TestLogRefuses(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(1, "in")
		f.publish("in", "a")
		first := f.wantLease(0, "a")
		f.publish("in", "b")
		synctest.Wait()
		f.b.Refuse(errors.New("no quorum"))
		f.wantLease(2 * lease)
		f.b.Refuse(nil)
		l := f.wantLease(2*time.Second, "a")
		f.settle(fsm.Late, group.Ack, first)
		f.settle(fsm.OK, group.Term, l)
		f.wantLease(time.Second, "b")
	})
}

// A job whose message cannot be read must not keep others from their members or their dead letters.
func TestUnreadableJob(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "in")
		f.publish("in", "a")
		f.wantLease(0, "a")
		f.pushOut()
		f.disk.SetHook(func(op vfs.Op, _ string) error {
			if op == vfs.OpRead {
				return errors.New("a bad sector")
			}
			return nil
		})
		time.Sleep(lease + time.Second)
		f.publish("in", "b")
		l := f.wantLease(0, "b") // "a" is in this lease too
		l.Jobs = append(l.Jobs, group.Delivery{Seq: 1})
		f.settle(fsm.OK, group.Term, l)
		g := f.b.Stream().Machine().Groups().Get("g")
		wantDying := func(want int) {
			f.Helper()
			time.Sleep(5 * time.Second)
			if n := g.Summary().Dying; n != want {
				f.Fatalf("%d jobs wait for their dead letters, want %d", n, want)
			}
		}
		wantDying(1)
		f.disk.SetHook(nil)
		wantDying(0)
		f.execute(fsm.OK, group.Command{Op: group.Redrive})
		f.wantLease(0, "b", "a")
	})
}

// A group must know its own dead letters after their topic has changed.
func TestTopicOfDeadLettersChanges(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "**")
		f.publish("in", "a")
		l := f.wantLease(0, "a")
		config := f.b.Stream().Machine().Groups().Get("g").Summary().Config
		config.DeadLetters = "in"
		f.execute(fsm.OK, group.Command{Op: group.Configure, Config: config})
		f.settle(fsm.OK, group.Term, l)
		f.wantLease(time.Second)
	})
}

// A group with the most unfinished jobs reads no further until some end, and skips nothing.
func TestLimitOfJobs(t *testing.T) {
	run(t, func(f *fixture) {
		f.b.SetMaxJobs(2)
		f.create(0, "in")
		for _, payload := range []string{"a", "b", "c", "d", "e"} {
			f.publish("in", payload)
		}
		l := f.wantLease(0, "a", "b")
		f.wantLease(time.Second)
		f.wantFewEntries(0, lease/2)
		l.Jobs = l.Jobs[1:]
		for _, next := range []string{"c", "d", "e"} {
			f.settle(fsm.OK, group.Ack, l)
			l = f.wantLease(0, next)
		}
	})
}
