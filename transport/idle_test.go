package transport_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/wire"
)

// idleClient connects with the newest version, opens n subscriptions, and waits until all are idle.
func (f *fixture) idleClient(n int) *peer {
	p := f.dial()
	p.hello(wire.Hello{MinVersion: wire.Version, MaxVersion: wire.Version})
	for i := range uint32(n) {
		p.read(i+1, wire.Subscribe{Filters: []string{fmt.Sprint("cs/pg/tenant/table/", i+1)}})
	}
	for range n {
		p.expect(wire.TIdle)
	}
	return p
}

func (p *peer) expectSeq(t wire.Type, id uint32, want uint64) {
	p.t.Helper()
	f := p.expect(t)
	seq, err := wire.DecodeSeq(f.Body)
	must.Do(p.t, err)
	if f.ID != id || seq != want {
		p.t.Fatalf("got %v %d with seq %d, want %d with %d", t, f.ID, seq, id, want)
	}
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestIdleSubscriptionsCostNothing publishes in the subtree of many idle subscriptions. They must
// take little memory, cause no reads, and get one frame a tick together.
func TestIdleSubscriptionsCostNothing(t *testing.T) {
	const n = 5000
	bubble.Test(t, t.Name(), func(t *testing.T) {
		f := start(t, piped, func(s *setup) {
			s.options.Heartbeat, s.options.MaxSubscriptions = time.Hour, n
		})
		before := liveHeap()
		p := f.idleClient(n)
		each := (liveHeap() - before) / n
		if t.Logf("%d bytes for each subscription", each); each > 500 {
			t.Error("the limit is 500")
		}
		for range 3 {
			f.fill("cs/pg/tenant/table/busy", 1000, 10)
			p.expectSeq(wire.TProgress, 0, f.head())
		}
		if st := f.broker.Stream().Tip().Stats(); st.Wakes+st.IndexReads+st.LinearReads > 0 {
			t.Errorf("idle subscriptions were woken or have read: %+v", st)
		}
		seq := f.publish(message{"cs/pg/tenant/table/7", "x"})
		p.expect(wire.TData)
		p.expectSeq(wire.TProgress, 0, seq)
		p.expectSeq(wire.TIdle, 7, seq)
	})
}

// TestCommonProgressDoesNotOvertakeMatch lets a tick come when an idle subscription has been woken,
// but not served.
func TestCommonProgressDoesNotOvertakeMatch(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		f := start(t, piped, func(s *setup) { s.options.Heartbeat = time.Hour })
		p := f.idleClient(2)
		p.send(frame(wire.TPing))
		synctest.Wait() // the pump waits until the client reads
		seq := f.publish(message{"cs/pg/tenant/table/1", "x"})
		time.Sleep(2 * time.Second)
		p.expect(wire.TPong)
		p.expectSeq(wire.TProgress, 1, seq-1)
		p.expectSeq(wire.TProgress, 0, seq)
		p.expect(wire.TData)
	})
}

// TestNotIdleBeforeMatch is the same for a subscription that the tick would have made idle.
func TestNotIdleBeforeMatch(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		f := start(t, piped, func(s *setup) { s.options.Heartbeat = time.Hour })
		p := f.idleClient(0)
		p.read(1, wire.Subscribe{Filters: []string{"a"}})
		time.Sleep(1500 * time.Millisecond)
		p.send(frame(wire.TPing))
		synctest.Wait()
		f.publish(message{"a", "x"})
		time.Sleep(time.Second)
		p.expect(wire.TPong)
		p.expect(wire.TData)
	})
}
