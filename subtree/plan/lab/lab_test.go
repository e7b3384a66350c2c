package lab

import (
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// The shapes of a table return the name and the bytes of topic i.
func flat(i int) (string, int) { return fmt.Sprintf("game/players/%07d", i), 100 }
func deep(i int) (string, int) {
	return fmt.Sprintf("shop/r%d/c%d/s%d/d%d/t%d", i%20, i/20%25, i/500%20, i/10_000%10, i/100_000),
		1 + 1_000_000/(1+i*7919%100_003)
}

func tableOf(tb testing.TB, topics int, shape func(int) (string, int)) *topic.Table {
	table := topic.NewTable(0)
	for i := range topics {
		name, bytes := shape(i)
		id, _, err := table.Intern([]byte(name))
		must.Do(tb, err)
		table.Add(id, 1, uint64(bytes), 0)
	}
	return table
}

func finish(tb testing.TB, l *Lab) Overview {
	o, err := l.Finish(tb.Context(), 0, func(Progress) {})
	must.Do(tb, err)
	return o
}

// TestLiveSource checks when a table is copied: not before a call, and again only after Refresh or
// after the lab was idle.
func TestLiveSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		copies := 0
		l := New(Source{Live: func() *topic.Table { copies++; return tableOf(t, 10*copies, flat) }})
		defer l.Close()
		if time.Sleep(time.Hour); copies != 0 {
			t.Fatal("the lab has begun by itself")
		}
		for i, step := range []struct {
			before func()
			copies int
		}{
			{func() {}, 1},
			{func() { time.Sleep(idleTime - time.Second) }, 1},
			{func() { time.Sleep(idleTime - time.Second) }, 1},
			{func() { time.Sleep(idleTime + time.Second) }, 2},
			{l.Refresh, 3},
		} {
			step.before()
			o := finish(t, l)
			if o.Version != step.copies || o.Topics != 10*step.copies || o.Taken.IsZero() ||
				len(o.Rows) != 2+5*len(allBudgets) || o.Rows[0].Churn != nil {
				t.Fatalf("step %d: %+v", i, o)
			}
		}
	})
}

// TestCallsDoNotWait holds the worker up.
func TestCallsDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(Source{Live: func() *topic.Table {
			time.Sleep(time.Minute)
			return tableOf(t, 10, flat)
		}})
		began := time.Now()
		_, err := l.Paint(t.Context(), 0, Zoom{}, Choice{})
		if p := l.Progress(0); err != ErrPending || time.Since(began) != patience || p.Doing == "" {
			t.Errorf("%v after %v, progress %+v", err, time.Since(began), p)
		}
		l.Close()
		if _, err := l.Overview(t.Context(), 0); !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// TestLens checks that a plan for marks makes their reads cheaper, and that few of them are kept.
func TestLens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := tableOf(t, 2000, deep)
		l := New(Source{Live: func() *topic.Table { return table }, Budgets: []int{16}})
		defer l.Close()
		for i := range 6 {
			m, err := ParseMarks([]string{fmt.Sprintf("1000:shop/r1/c%d/**", i)})
			must.Do(t, err)
			w, err := l.Weigh(t.Context(), 0, 16, m)
			if err != nil || w.AfterBytes > w.BeforeBytes*0.9 || w.AfterBytes < w.WantedBytes {
				t.Errorf("%v: %+v, %v", m, w, err)
			}
		}
		finish(t, l)
		if n := len(l.mu.studies[0].outcomes); n != 7+len(fewBudgets) {
			t.Errorf("%d plans are kept", n)
		}
	})
}

// BenchmarkMillion studies the table of a node with a million topics.
func BenchmarkMillion(b *testing.B) {
	for name, shape := range map[string]func(int) (string, int){"flat": flat, "deep": deep} {
		b.Run(name, func(b *testing.B) {
			table := tableOf(b, 1_000_000, shape)
			for b.Loop() {
				measureStudy(b, table)
			}
		})
	}
}

func measureStudy(b *testing.B, table *topic.Table) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	timed := func(unit string, work func()) {
		began := time.Now()
		work()
		b.ReportMetric(time.Since(began).Seconds(), unit)
	}
	l, before := New(Source{Live: func() *topic.Table { return table }}), heap()
	defer l.Close()
	paint := func() {
		for err := ErrPending; err == ErrPending; {
			_, err = l.Paint(b.Context(), 0, Zoom{}, Choice{})
		}
	}
	timed("s-first-picture", paint)
	timed("s-other-plans", func() {
		for _, r := range finish(b, l).Rows {
			if r.Problem != "" {
				b.Logf("no %s for budget %d: %s", r.Algorithm, r.Budget, r.Problem)
			}
		}
	})
	timed("s-view", paint)
	b.ReportMetric(heap()-before, "MiB-kept")
	l.Refresh()
	b.ReportMetric(heap()-before, "MiB-after-idle")
}
