package tipstore

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/topic"
)

func mustFilters(t testing.TB, list ...string) topic.Filters {
	t.Helper()
	fs, err := topic.ParseFilters(list)
	if err != nil {
		t.Fatal(err)
	}
	return fs
}

// TestWatchesAgainstModel publishes random topics. They must wake exactly the armed watches whose
// filters match one of them.
func TestWatchesAgainstModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := &watchMachine{writer: newWriter(t, Options{ChunkBytes: minChunkBytes})}
		if rapid.Bool().Draw(rt, "epochs run out") {
			m.store.watches.visits.epoch = math.MaxUint32/2 - 2
		}
		rt.Repeat(rapid.StateMachineActions(m))
		for _, x := range m.all {
			x.Watch.Close()
		}
		checkNoWatches(rt, m.store)
	})
}

// watchMachine is the state machine that rapid drives.
type watchMachine struct {
	*writer
	all []*watched
}

type watched struct {
	*Watch
	fs    topic.Filters
	armed bool
	since uint64 // the fence when it was armed
	known bool   // it was armed once
	woken int
	early bool // woken before the fence moved, when a read finds nothing
}

func (m *watchMachine) Open(rt *rapid.T) {
	filters := rapid.SliceOfNDistinct(rapid.SampledFrom(someFilters), 1, 3, rapid.ID)
	x := &watched{fs: mustFilters(m.t, filters.Draw(rt, "filters")...)}
	x.Watch = m.store.NewWatch(x.fs, func() {
		x.woken++
		_, last := m.store.Bounds()
		x.early = x.early || last != m.next()-1
	})
	m.all = append(m.all, x)
}

func (m *watchMachine) Arm(rt *rapid.T) {
	for _, x := range m.all {
		if rapid.Bool().Draw(rt, "arm") {
			x.Watch.Arm(0)
			if !x.armed {
				x.since = m.lastVisible()
			}
			x.armed, x.known = true, true
		}
	}
}

func (m *watchMachine) CloseOne(rt *rapid.T) {
	if len(m.all) > 0 {
		i := rapid.IntRange(0, len(m.all)-1).Draw(rt, "watch")
		m.all[i].Watch.Close()
		m.all[i].Watch.Close() // closing again does nothing
		m.all = append(m.all[:i], m.all[i+1:]...)
	}
}

func (m *watchMachine) Publish(rt *rapid.T) {
	topics := append(slices.Clone(someTopics), "later/1", "later/2/3")
	names := rapid.SliceOfN(rapid.SampledFrom(topics), 1, 5).Draw(rt, "topics")
	for _, name := range names {
		m.add(name, 1)
	}
	m.flush(len(names), 1)
	m.publish()
	for _, x := range m.all {
		want := 0
		if x.armed && slices.ContainsFunc(names, x.fs.Match) {
			want = 1
		}
		if x.woken != want || x.early {
			rt.Fatalf("%v: woken %d times by %v, want %d; woken before the fence moved: %v", x.fs,
				x.woken, names, want, x.early)
		}
		x.armed = x.armed && want == 0
		x.woken = 0
	}
}

// Check compares Quiet with the model. A watch knows nothing about the time before it was armed.
func (m *watchMachine) Check(rt *rapid.T) {
	for _, x := range m.all {
		want := x.since
		for x.known && want < m.lastVisible() && !x.fs.Match(m.model[want].topic) {
			want++
		}
		if got, waiting := x.Quiet(x.since); got != want || waiting != x.armed {
			rt.Fatalf("%v: quiet up to %d, %v; want %d, %v", x.fs, got, waiting, want, x.armed)
		}
		if got, _ := x.Quiet(x.since - 1); got != x.since-1 {
			rt.Fatalf("%v: armed at %d, but quiet from before up to %d", x.fs, x.since, got)
		}
	}
}

// checkNoWatches fails if the registry still holds a watch or a filter.
func checkNoWatches(t interface{ Fatalf(string, ...any) }, s *Store) {
	x := &s.watches
	if slots := len(*x.slots.Load()); x.count.Load() != 0 || x.mu.chains != 0 ||
		slots >= 8*minWatchSlots {
		t.Fatalf("%d watches, %d chains, %d slots", x.count.Load(), x.mu.chains, slots)
	}
}

// TestWatchesAmongMany grows and shrinks the table of watches. The writer must not need its lock.
func TestWatchesAmongMany(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: 64 << 10})
	name := func(i int) string { return fmt.Sprint("a/b/", i%1000) }
	var all []*Watch
	woken := make([]int, 3000)
	for i := range woken {
		all = append(all, w.store.NewWatch(mustFilters(t, name(i)), func() { woken[i]++ }))
		all[i].Arm(0)
	}
	for i, x := range all {
		if i%71 != 0 {
			x.Close()
		}
	}
	w.store.watches.mu.Lock()
	w.fill(500, name)
	w.store.watches.mu.Unlock()
	for i, x := range all {
		if want := i%71 == 0 && i%1000 < 500; want != (woken[i] == 1) {
			t.Errorf("watch %d was woken %d times", i, woken[i])
		}
		x.Close()
	}
	checkNoWatches(t, w.store)
}

// TestWatchClosesUnderWriter closes each watch while the writer is at its entry.
func TestWatchClosesUnderWriter(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: minChunkBytes})
	var all [3]*Watch
	for i := range all {
		all[i] = w.store.NewWatch(mustFilters(t, "a"), func() { all[i].Close() })
		all[i].Arm(0)
	}
	w.fill(1, func(int) string { return "a" })
	checkNoWatches(t, w.store)
}

// TestWatchOfMessagesThatWereNeverVisible checks that a watch does not take messages for quiet that
// the writer could not look at.
func TestWatchOfMessagesThatWereNeverVisible(t *testing.T) {
	for name, lose := range map[string]func(*writer){
		"gap":  func(w *writer) { w.store.Begin(100) },
		"wrap": func(w *writer) { w.appendChunks(6, func(int) string { return "b" }) },
	} {
		w, woken := newWriter(t, Options{ChunkBytes: minChunkBytes}), false
		x := w.store.NewWatch(mustFilters(t, "a"), func() { woken = true })
		x.Arm(0)
		w.fill(3, func(int) string { return "b" })
		lose(w)
		if upTo, waiting := x.Quiet(0); upTo != 3 || waiting || !woken {
			t.Errorf("%s: quiet up to %d, waiting %v, woken %v", name, upTo, waiting, woken)
		}
	}
}

// TestNoLostWakeUp lets readers sleep until they are woken, while the topics that they wait for are
// created. If a wake-up is lost, the reader sleeps forever and the test hangs.
func TestNoLostWakeUp(t *testing.T) {
	const topics, rounds = 20, 100
	w := newWriter(t, Options{ChunkBytes: 64 << 10, SizeBytes: 4 << 20})
	var group sync.WaitGroup
	var ready sync.WaitGroup
	for i := range topics {
		for _, filter := range []string{
			fmt.Sprintf("root/n%d/x", i), fmt.Sprintf("root/n%d/**", i), "root/**",
		} {
			ready.Add(1)
			group.Go(func() { sleeper(t, w, filter, i, rounds, &ready) })
		}
	}
	stop := make(chan struct{})
	group.Go(func() { churn(w.store, mustFilters(t, "root/**", "root/n3/x", "other/**"), stop) })
	rnd := rand.New(rand.NewPCG(3, 4))
	for range rounds {
		for _, i := range rnd.Perm(topics) {
			w.add(fmt.Sprintf("root/n%d/x", i), 8)
			w.flush(1, 1)
			w.publish()
		}
	}
	ready.Wait()
	close(stop)
	group.Wait()
	checkNoWatches(t, w.store)
}

// sleeper reads until it has got as many records of the topic root/n<i>/x as there are rounds. It
// sleeps whenever there are none.
func sleeper(t *testing.T, w *writer, filter string, i, rounds int, ready *sync.WaitGroup) {
	defer ready.Done()
	fs := mustFilters(t, filter)
	woken := make(chan struct{}, 1)
	watch := w.store.NewWatch(fs, func() { woken <- struct{}{} })
	defer watch.Close()
	cursor := w.store.NewCursor(topic.NewMatcher(w.table, fs), 1)
	var v View
	defer v.Release()
	for count := 0; count < rounds; {
		select {
		case <-woken: // by an earlier Arm whose Read found records
		default:
		}
		watch.Arm(0)
		for more := true; more && count < rounds; {
			_, last := w.store.Bounds()
			if err := cursor.Read(&v, Limit{}); err != nil {
				t.Error(err)
				return
			}
			count += v.Count
			more = v.Count > 0 || v.Scanned < last
		}
		if count < rounds {
			<-woken
		}
	}
}

// churn opens and closes watches until stop is closed.
func churn(s *Store, fs topic.Filters, stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		default:
			x := s.NewWatch(fs, func() {})
			x.Arm(0)
			x.Close()
		}
	}
}

// BenchmarkPublishWatched publishes while there are watches on other topics.
func BenchmarkPublishWatched(b *testing.B) {
	for _, n := range []int{0, 1, 10_000} {
		b.Run(fmt.Sprintf("watches=%d", n), func(b *testing.B) {
			w := newWriter(b, Options{SizeBytes: 64 << 20, ChunkBytes: 1 << 20})
			var wakes atomic.Int64
			for i := range n {
				w.intern(fmt.Sprintf("quiet/w%d/x", i))
				fs := mustFilters(b, fmt.Sprintf("quiet/w%d/**", i), fmt.Sprintf("nobody/w%d", i))
				w.store.NewWatch(fs, func() { wakes.Add(1) }).Arm(0)
			}
			run := benchRun(w, 100, 50, 64)
			seq := uint64(1)
			for b.Loop() {
				w.store.Append(run, 100, nil, seq, 1)
				w.store.Publish()
				seq += 100
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/100, "ns/message")
			if wakes.Load() > 0 {
				b.Fatal("a watch was woken by a topic that does not match")
			}
		})
	}
}

// TestWatchBesideResizes: no wake-up is lost while the table of watches grows and shrinks.
func TestWatchBesideResizes(t *testing.T) {
	w := newWriter(t, Options{ChunkBytes: minChunkBytes})
	var others sync.WaitGroup
	var done atomic.Bool
	defer others.Wait()
	others.Go(func() {
		defer done.Store(true)
		for round := range 400 {
			// In most rounds there are few, whose keys must not fill the table.
			list := make([]*Watch, 10+round%10/9*500)
			for i := range list {
				list[i] = w.store.NewWatch(mustFilters(t, fmt.Sprint(round, "/", i)), func() {})
			}
			for _, x := range list {
				x.Close()
			}
		}
	})
	woken := false
	x := w.store.NewWatch(mustFilters(t, "a"), func() { woken = true })
	for ; !done.Load(); woken = false {
		x.Arm(0)
		if w.fill(1, func(int) string { return "a" }); !woken {
			t.Fatalf("seq %d has not woken the watch", w.lastVisible())
		}
	}
}
