package stream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
)

// lastOf returns each matching topic's last seq at or below upTo, by a scan over all messages.
func lastOf(all []published, fs topic.Filters, upTo uint64) map[string]uint64 {
	want := map[string]uint64{}
	for i, m := range all[:upTo] {
		if fs.Match(m.topic) {
			want[m.topic] = uint64(i + 1)
		}
	}
	return want
}

// lastEach reads all pages of one query.
func lastEach(s *Stream, q LastQuery) (seq uint64, got map[string]uint64, err error) {
	got = map[string]uint64{}
	for last := uint64(0); ; {
		page, err := s.LastEach(context.Background(), q)
		if err != nil {
			return q.Seq, nil, err
		}
		for _, m := range page.Messages {
			if _, twice := got[m.Topic]; twice {
				return page.Seq, nil, fmt.Errorf("topic %q comes twice", m.Topic)
			}
			if q.BySeq && m.Record.Seq() <= last {
				return page.Seq, nil, fmt.Errorf("seq %d comes after %d", m.Record.Seq(), last)
			}
			last = m.Record.Seq()
			got[m.Topic] = m.Record.Seq()
		}
		if page.Next == 0 {
			return page.Seq, got, nil
		}
		if page.Next <= q.After {
			return page.Seq, nil, fmt.Errorf("next is %d after %d", page.Next, q.After)
		}
		q.Seq, q.After = page.Seq, page.Next
		if page.Next%3 == 0 {
			s.passes.clear() // as on another node
		}
	}
}

// checkPoints compares random point reads with a scan over all messages. Nothing has been dropped.
func (w *readerWorld) checkPoints() {
	head, ctx := uint64(len(w.all)), context.Background()
	seq := uint64(rapid.IntRange(1, len(w.all)).Draw(w.r, "seq"))
	m, err := w.s.MessageAt(ctx, seq)
	if err != nil || m.Record.Seq() != seq || m.Topic != w.all[seq-1].topic ||
		m.Record.Time() != w.all[seq-1].time {
		w.r.Fatalf("message at %d: %q %v %v, want %+v", seq, m.Topic, m.Record, err, w.all[seq-1])
	}
	names := rapid.SliceOfN(rapid.SampledFrom(readerFilters), 1, 4).Draw(w.r, "filters")
	fs, err := topic.ParseFilters(names)
	w.must(err)
	q := LastQuery{Filters: fs, Count: rapid.IntRange(0, 4).Draw(w.r, "count"),
		Bytes: rapid.IntRange(0, 300).Draw(w.r, "bytes"), BySeq: rapid.Bool().Draw(w.r, "by seq")}
	if rapid.Bool().Draw(w.r, "past") {
		q.Seq, head = seq, seq
	}
	at, got, err := lastEach(w.s, q)
	if want := lastOf(w.all, fs, head); err != nil || at != head || !maps.Equal(got, want) {
		w.r.Fatalf("last under %v at %d of %d: at %d, %v, %v, want %v", fs.Strings(), q.Seq,
			len(w.all), at, got, err, want)
	}
	for name, want := range got {
		m, err := w.s.Last(ctx, name, q.Seq)
		if err != nil || m.Topic != name || m.Record.Seq() != want {
			w.r.Fatalf("last of %q at %d: %q %v, %v, want %d", name, q.Seq, m.Topic, m.Record, err,
				want)
		}
	}
}

// TestPointsAgainstBruteForce checks point reads from a tiny ring and from history, while random
// generations are planned and written.
func TestPointsAgainstBruteForce(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w := &readerWorld{feeder: historyFeeder(t, vfs.NewMem()), r: r, now: 1000}
		defer w.Close(t)
		w.must(w.Windows(rapid.SampledFrom([]uint64{1, 2000, 9000}).Draw(r, "window")))
		w.write()
		w.doSteps(100, step{5, always(w.write)}, step{1, always(w.planAny)},
			step{4, always(w.checkPoints)})
		w.checkPoints()
	})
}

// lastSnapshot is the result of one query for the last message of each topic.
type lastSnapshot struct {
	filters topic.Filters
	seq     uint64
	got     map[string]uint64
}

// lastReaders query a stream from several goroutines until stop is closed.
type lastReaders struct {
	t    *testing.T
	s    *Stream
	stop chan struct{}
	wg   sync.WaitGroup

	mu    sync.Mutex
	taken []lastSnapshot // guarded by mu
}

func (l *lastReaders) run(filters topic.Filters, count int) {
	for {
		seq, got, err := lastEach(l.s, LastQuery{Filters: filters, Count: count, BySeq: count != 2})
		if err != nil {
			l.t.Error(err)
			return
		}
		l.mu.Lock()
		l.taken = append(l.taken, lastSnapshot{filters, seq, got})
		l.mu.Unlock()
		select {
		case <-l.stop:
			return
		default:
		}
	}
}

// awaitMore waits until n more queries have ended.
func (l *lastReaders) awaitMore(n int) {
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.taken)
	}
	before := count()
	must.Eventually(l.t, "queries to end", func() bool {
		return l.t.Failed() || count() >= before+n
	})
}

// TestPointsUnderWrites queries the last messages while messages are published. Each result must be
// right for its seq.
func TestPointsUnderWrites(t *testing.T) {
	f := historyFeeder(t, vfs.NewMem())
	f.Keep = false
	defer f.Close(t)
	must.Do(t, f.Windows(4000))
	readers := &lastReaders{t: t, s: f.s, stop: make(chan struct{})}
	for n, names := range [][]string{{"**"}, {"a/**", "hot/1"}, {"hot/**", "new/**"}} {
		filters := mustFilters(t, names...)
		readers.wg.Go(func() { readers.run(filters, n+1) })
	}
	var all []published
	for i := range 3000 {
		if i%1000 == 500 {
			// Four queries end, and there are three readers. So one of them begins during this
			// wait, and sees some but not all messages.
			readers.awaitMore(4)
		}
		topics := []string{"hot/1", "hot/2", "hot/1"}
		if i%50 == 0 {
			topics = append(topics, fmt.Sprintf("a/%d", i/50%20), fmt.Sprintf("new/%d", i/500))
		}
		must.Do(t, f.Publish(int64(i), make([]byte, 40), topics...))
		for _, name := range topics {
			all = append(all, published{name, int64(i)})
		}
	}
	close(readers.stop)
	readers.wg.Wait()
	behind := 0
	for _, s := range readers.taken {
		if want := lastOf(all, s.filters, s.seq); !maps.Equal(s.got, want) {
			t.Fatalf("last under %v at %d: %v, want %v", s.filters.Strings(), s.seq, s.got, want)
		}
		if s.seq > 0 && s.seq < uint64(len(all)) {
			behind++
		}
	}
	if behind == 0 {
		t.Error("no query ended while messages were published: the test proves nothing")
	}
}

// TestPointErrors checks the errors of point reads for messages that are not there.
func TestPointErrors(t *testing.T) {
	f := newFeeder(t, smallTip)
	defer f.s.Close()
	ctx := context.Background()
	page, err := f.s.LastEach(ctx, LastQuery{Filters: allTopics})
	if err != nil || page.Seq != 0 || len(page.Messages) != 0 || page.Next != 0 {
		t.Errorf("LastEach of an empty stream: %+v, %v", page, err)
	}
	for range 300 {
		must.Do(t, f.Publish(1, make([]byte, 100), "a/b/c"))
		if f.Index == 1 {
			must.Do(t, f.Publish(1, nil, "old/one"))
		}
	}
	oldest, newest := f.s.Bounds()
	if oldest < 3 {
		t.Fatalf("the oldest seq is %d: the ring did not wrap", oldest)
	}
	var (
		gone   *tipstore.GoneError
		notYet *NotYetError
	)
	if _, err := f.s.MessageAt(ctx, newest+1); !errors.As(err, &notYet) || notYet.Newest != newest {
		t.Errorf("beyond the end: %v", err)
	}
	for _, seq := range []uint64{0, 1, oldest - 1} {
		_, err := f.s.MessageAt(ctx, seq)
		if !errors.As(err, &gone) || gone.Oldest != oldest || gone.Wanted != seq {
			t.Errorf("message %d: %v", seq, err)
		}
	}
	if _, err := f.s.Last(ctx, "old/one", 0); !errors.As(err, &gone) || gone.Oldest != oldest ||
		gone.Wanted != 2 {
		t.Errorf("last of a topic whose messages are gone: %v", err)
	}
	for _, name := range []string{"a", "a/b", "never", "a/b/c/d"} {
		if _, err := f.s.Last(ctx, name, 0); !errors.Is(err, ErrNoMessage) {
			t.Errorf("last of %q: %v", name, err)
		}
	}
	if _, err := f.s.Last(ctx, "a/b/c", newest+1); !errors.As(err, &notYet) {
		t.Errorf("at a future seq: %v", err)
	}
	_, err = f.s.LastEach(ctx, LastQuery{Filters: allTopics, Seq: oldest - 1})
	if !errors.As(err, &gone) {
		t.Errorf("snapshot at a seq that is gone: %v", err)
	}
	if _, got, err := lastEach(f.s, LastQuery{Filters: allTopics}); err != nil ||
		!maps.Equal(got, map[string]uint64{"a/b/c": newest}) {
		t.Errorf("want only a/b/c, whose messages are not gone: %v, %v", got, err)
	}
	page, err = f.s.LastEach(ctx, LastQuery{Filters: allTopics, After: ^uint64(0)})
	if err != nil || len(page.Messages) > 0 || page.Next != 0 {
		t.Errorf("LastEach after the last topic: %+v, %v", page, err)
	}
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := f.s.Last(canceled, "a/b/c", 0); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
}

// TestLastOfManyTopics uses more than maxWalk topics, so that LastEach scans the topic table.
func TestLastOfManyTopics(t *testing.T) {
	tip := tipstore.Options{ChunkBytes: 1 << 20, SizeBytes: 4 << 20}
	s, err := New(Options{Tip: tip, MaxProducers: 1})
	must.Do(t, err)
	defer s.Close()
	f := feederOf(s)
	var all []published
	for i := range 20 {
		var names []string
		for j := range 500 {
			names = append(names, fmt.Sprintf("t%d/%d", j%7, i*500+j))
		}
		names = append(names, names[0], "t3/0")
		must.Do(t, f.Publish(int64(i), nil, names...))
		for _, name := range names {
			all = append(all, published{name, int64(i)})
		}
	}
	for _, seq := range []uint64{0, 1, 700, 5000} {
		for _, filters := range [][]string{{"**"}, {"t3/**", "t4/**", "t5/**", "t1/1"}, {"t3/**"},
			{"t2/9000", "none/**"}} {
			fs, at := mustFilters(t, filters...), seq
			if at == 0 {
				at = uint64(len(all))
			}
			want := lastOf(all, fs, at)
			for _, bySeq := range []bool{false, true} {
				_, got, err := lastEach(s, LastQuery{Filters: fs, Seq: seq, BySeq: bySeq})
				if err != nil || !maps.Equal(got, want) {
					t.Errorf("%v at %d: %d topics, %v, want %d", filters, seq, len(got), err,
						len(want))
				}
			}
		}
	}
}

// TestAwaitVisiblePauses waits for a message that does not become visible, as when applying waits
// for the disk. In virtual time the test ends only if the wait pauses.
func TestAwaitVisiblePauses(t *testing.T) {
	s, err := New(Options{Tip: tipstore.Options{ChunkBytes: 2 << 20, SizeBytes: 8 << 20}})
	must.Do(t, err)
	defer s.Close()
	bubble.Test(t, t.Name(), func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.awaitVisible(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the wait ended with %v", err)
		}
	})
}
