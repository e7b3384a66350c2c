package stream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

// TestDroppable runs testdata/retention/*.txt. Commands:
//
//	windows
//	    sets the windows of the stream. Each line is "NUMBER messages=N bytes=N time=N". time is
//	    the time of the newest message.
//	generations
//	    sets the generations. Each line is "FIRST LAST", the numbers of windows.
//	retain [age=N] [bytes=N] [count=N] [now=N] [since=N]
//	    prints what may be dropped under these limits. The default of now is the time of the
//	    newest window.
func TestDroppable(t *testing.T) {
	datadriven.Walk(t, "testdata/retention", func(t *testing.T, path string) {
		var windows []fsm.Window
		var gs []fsm.Generation
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "windows":
				windows, gs = scanWindows(t, d.Input), nil
			case "generations":
				gs = nil
				for line := range strings.Lines(d.Input) {
					var g fsm.Generation
					if _, err := fmt.Sscan(line, &g.FirstWindow, &g.LastWindow); err != nil {
						t.Fatal(err)
					}
					gs = append(gs, g)
				}
			case "retain":
				c, now, since := keepAll, int64(0), int64(0)
				if len(windows) > 0 {
					now = windows[len(windows)-1].LastTime
				}
				d.MaybeScanArgs(t, "age", &c.RetainAge)
				d.MaybeScanArgs(t, "bytes", &c.RetainBytes)
				d.MaybeScanArgs(t, "count", &c.RetainCount)
				d.MaybeScanArgs(t, "now", &now)
				d.MaybeScanArgs(t, "since", &since)
				if through := droppable(windows, gs, c, now, since); through > 0 {
					return fmt.Sprintf("drop through window %d\n", through)
				}
				return "drop nothing\n"
			}
			return ""
		})
	})
}

func scanWindows(t *testing.T, input string) (list []fsm.Window) {
	seq := uint64(1)
	for line := range strings.Lines(input) {
		var w fsm.Window
		var messages uint64
		if _, err := fmt.Sscanf(line, "%d messages=%d bytes=%d time=%d", &w.Number, &messages,
			&w.Bytes, &w.LastTime); err != nil {
			t.Fatal(err)
		}
		w.FirstSeq, w.LastSeq, w.FirstTime = seq, seq+messages-1, w.LastTime
		seq += messages
		list = append(list, w)
	}
	return list
}

// TestDroppableAgainstDefinition compares droppable with its definition: the last window such that
// it and each window before it is beyond some limit, and that is not in the middle of a generation.
func TestDroppableAgainstDefinition(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		draw := func(name string, most int) uint64 {
			return uint64(rapid.IntRange(0, most).Draw(r, name))
		}
		first, seq, now := 1+draw("first window", 3), uint64(100), int64(1000)
		pass := func() int64 {
			now += int64(draw("time", 5))
			return now
		}
		var windows []fsm.Window
		var gs []fsm.Generation
		for i := range draw("windows", 10) {
			w := fsm.Window{
				Number:    first + i,
				FirstSeq:  seq,
				LastSeq:   seq + draw("messages", 5),
				Bytes:     1 + draw("bytes", 5),
				FirstTime: pass(),
				LastTime:  pass(),
			}
			seq = w.LastSeq + 1
			windows = append(windows, w)
		}
		for next := first; next < first+uint64(len(windows)); {
			g := fsm.Generation{FirstWindow: next,
				LastWindow: min(next+draw("generation", 3), first+uint64(len(windows))-1)}
			gs, next = append(gs, g), g.LastWindow+1
		}
		gs = gs[:draw("generations", len(gs))]
		limit := func(name string) uint64 {
			return rapid.SampledFrom([]uint64{1, 2, 3, 5, 8, 13, 21, fsm.Unlimited}).Draw(r, name)
		}
		c := fsm.StreamConfig{RetainAge: int64(limit("age")), RetainBytes: limit("bytes"),
			RetainCount: limit("count")}
		pass()
		since := int64(draw("since", int(now)))
		want := uint64(0)
		for i, w := range windows {
			if !mayGo(windows[i:], c, now, since) || i == len(windows)-1 {
				break
			}
			if !slices.ContainsFunc(gs, func(g fsm.Generation) bool {
				return g.FirstWindow <= w.Number && w.Number < g.LastWindow
			}) {
				want = w.Number
			}
		}
		if got := droppable(windows, gs, c, now, since); got != want {
			r.Fatalf("%d, want %d", got, want)
		}
	})
}

// mayGo reports whether the first of these windows is beyond a limit.
func mayGo(windows []fsm.Window, c fsm.StreamConfig, now, since int64) bool {
	var bytes, count uint64
	times := []int64{windows[0].LastTime}
	for _, w := range windows[1:] {
		times = append(times, w.FirstTime, w.LastTime)
		bytes += w.Bytes
		count += w.LastSeq - w.FirstSeq + 1
	}
	return ageOf(append(times, now), since, c.RetainAge) > c.RetainAge || bytes >= c.RetainBytes ||
		count >= c.RetainCount
}

// ageOf returns how old the first of these times is at the last one. It adds up the intervals that
// count under a limit, and leaves out the time before since.
func ageOf(times []int64, since, limit int64) (age int64) {
	passed := int64(0)
	for i := len(times) - 1; i > 0; i-- {
		from, to := times[i-1], times[i]
		if passed < to-from && passed < limit {
			passed += min(to-from, limit/2)
			continue
		}
		passed += to - from
		age += max(0, to-max(from, since))
	}
	return age
}

// TestMergeKeepsWithinRetention checks that each limit of retention also limits the size of merges.
func TestMergeKeepsWithinRetention(t *testing.T) {
	var gs []fsm.Generation
	var windows []fsm.Window
	for i := range uint64(mergeFan) {
		gs = append(gs, fsm.Generation{
			Number:      i + 1,
			FirstWindow: i + 1,
			LastWindow:  i + 1,
			FirstSeq:    10*i + 1,
			LastSeq:     10*i + 10,
		})
		windows = append(windows, fsm.Window{
			Number:    i + 1,
			FirstSeq:  10*i + 1,
			LastSeq:   10*i + 10,
			Bytes:     100,
			FirstTime: int64(i),
			LastTime:  int64(i + 1),
		})
	}
	for _, limit := range []func(c *fsm.StreamConfig, less uint64){
		func(c *fsm.StreamConfig, less uint64) { c.RetainAge = int64(mergeShare*mergeFan - less) },
		func(c *fsm.StreamConfig, less uint64) { c.RetainBytes = mergeShare*mergeFan*100 - less },
		func(c *fsm.StreamConfig, less uint64) { c.RetainCount = mergeShare*mergeFan*10 - less },
	} {
		fits, small := keepAll, keepAll
		limit(&fits, 0)
		limit(&small, 1)
		if _, ok := mergeable(gs, windows, fits, 0); !ok {
			t.Errorf("%+v: not merged", fits)
		}
		if w, ok := mergeable(gs, windows, small, 0); ok {
			t.Errorf("%+v: merged %v", small, w)
		}
	}
}

// retainAny drops windows by a random limit. It returns false if there is nothing to drop.
func (w *historyWorld) retainAny() bool {
	m := w.s.Machine()
	c := keepAll
	n := rapid.Uint64Range(0, 5000).Draw(w.r, "limit")
	switch rapid.IntRange(0, 2).Draw(w.r, "by") {
	case 0:
		c.RetainAge = int64(n / 50)
	case 1:
		c.RetainBytes = n + 1
	default:
		c.RetainCount = n/20 + 1
	}
	through := droppable(m.Windows(), m.Generations(), c, m.LastTime(), 0)
	if through == 0 {
		return false
	}
	last, _ := m.Window(through)
	w.must(w.Command(w.now, record.KindRetain, fsm.RetainBody(through)))
	if first, _ := w.s.Bounds(); first != last.LastSeq+1 || m.FirstSeq() != first {
		w.r.Fatalf("dropped up to seq %d, but the oldest is %d, of the log %d", last.LastSeq, first,
			m.FirstSeq())
	}
	return true
}

// checkRetained compares point reads around the oldest seq with a scan over all messages.
func (w *historyWorld) checkRetained() bool {
	if len(w.all) == 0 {
		return false
	}
	oldest, last := w.s.Bounds()
	seq := rapid.Uint64Range(1, last).Draw(w.r, "point")
	m, err := w.s.MessageAt(context.Background(), seq)
	if seq < oldest {
		if gone := new(tipstore.GoneError); !errors.As(err, &gone) || gone.Oldest != oldest {
			w.r.Fatalf("seq %d, oldest %d: %v", seq, oldest, err)
		}
		return true
	}
	if err != nil || m.Topic != w.all[seq-1].topic || m.Record.Seq() != seq {
		w.r.Fatalf("seq %d: %q, want %q: %v", seq, m.Topic, w.all[seq-1].topic, err)
	}
	fs := mustFilters(w.t, rapid.SampledFrom(readerFilters).Draw(w.r, "filter"))
	_, got, err := lastEach(w.s, LastQuery{Filters: fs, Seq: seq})
	want := lastOf(w.all, fs, seq)
	for name, at := range want {
		m, err := w.s.Last(context.Background(), name, seq)
		if at < oldest {
			if delete(want, name); !errors.Is(err, ErrNoMessage) && !isGone(err) {
				w.r.Fatalf("last of %q at %d, oldest %d: %v", name, seq, oldest, err)
			}
		} else if err != nil || m.Record.Seq() != at {
			w.r.Fatalf("last of %q at %d, oldest %d: want %d: %v", name, seq, oldest, at, err)
		}
	}
	if err != nil || !maps.Equal(got, want) {
		w.r.Fatalf("last under %v at %d, oldest %d: %v, want %v: %v", fs, seq, oldest, got, want,
			err)
	}
	return true
}

// TestRetentionAgainstBruteForce reads history while its beginning is dropped. Meanwhile
// generations are planned and merged, writes fail, and the stream restarts. A reader must get
// exactly the messages that a scan finds, or a GoneError with the oldest retained seq if it needs a
// dropped message.
func TestRetentionAgainstBruteForce(t *testing.T) {
	dropped := 0
	rapid.Check(t, func(r *rapid.T) {
		w := newHistoryWorld(t, r, 1, 2000, 9000)
		w.doSteps(step{4, w.retainAny}, step{1, always(w.restart)}, step{4, w.checkRetained})
		w.finish()
		if w.s.Machine().FirstSeq() > 1 {
			dropped++
		}
	})
	if !testing.Short() && dropped == 0 { // in a short run all streams may be small
		t.Error("nothing was dropped: the test proves nothing")
	}
}

// TestRetentionOvertakesArchiver drops windows that were not archived yet. History must begin again
// after the gap.
func TestRetentionOvertakesArchiver(t *testing.T) {
	fs := vfs.NewMem()
	f := historyFeeder(t, fs)
	defer f.Close(t)
	must.Do(t, f.Windows(1))
	publish := func() { must.Do(t, f.Publish(1, nil, "a/b")) }
	for range 3 {
		publish()
	}
	f.Settled(t)
	fillDisk(fs)
	for range 4 {
		publish()
	}
	must.Do(t, f.Command(1, record.KindRetain, fsm.RetainBody(5)))
	_, err := f.s.OpenReader(ReaderOptions{Filters: allTopics, Start: wire.StartSeq, Value: 5})
	if !isGone(err) {
		t.Fatalf("a reader starts at a message that is not retained: %v", err)
	}
	fs.SetHook(nil)
	f.awaitRetained(t)
	if first, last := f.s.history.store.Windows(); first != 6 || last != 7 {
		t.Errorf("history has windows %d to %d, want 6 to 7", first, last)
	}
}
