package transport_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
)

// stuckDisk is a disk for history whose reads can be blocked.
type stuckDisk struct {
	*vfs.Mem
	stuck   atomic.Bool
	waiting atomic.Int32  // blocked reads
	release chan struct{} // closed to continue them
	free    func()        // closes release
}

func newStuckDisk() *stuckDisk {
	d := &stuckDisk{Mem: vfs.NewMem(), release: make(chan struct{})}
	d.free = sync.OnceFunc(func() { d.stuck.Store(false); close(d.release) })
	d.SetHook(func(op vfs.Op, _ string) error {
		if d.stuck.Load() && (op == vfs.OpRead || op == vfs.OpOpen) {
			d.waiting.Add(1)
			<-d.release
		}
		return nil
	})
	return d
}

// TestBlockedHistoryRead checks that everything else goes on while a read of history is blocked:
// live delivery and new subscriptions on the same connection, other connections, applying for
// several turns of the ring, and archiving.
func TestBlockedHistoryRead(t *testing.T) {
	disk := newStuckDisk()
	f := start(t, overHistory, smallRing, func(s *setup) {
		s.stream.History.FS = disk
		s.options.Quantum = 16 << 10
	})
	t.Cleanup(disk.free) // before the server closes
	f.fill("cold/topic", 10_000, 1<<10)
	f.pushOut()
	p, other := f.connect(), f.connect()
	live := p.read(1, wire.Subscribe{Filters: []string{"live"}, Start: wire.StartNow})
	elsewhere := other.read(1, wire.Subscribe{Filters: []string{"live"}, Start: wire.StartNow})
	disk.stuck.Store(true)
	cold, gone := &feed{id: 2}, &feed{id: 3}
	for _, d := range []*feed{cold, gone} { // the first is blocked, the second waits for it
		p.subscribe(d.id, wire.Subscribe{Filters: []string{"cold/**"}})
		p.expectSubscribed(d.id)
	}
	must.Eventually(t, "a read is blocked", func() bool { return disk.waiting.Load() > 0 })
	p.send(wire.AppendEmpty(nil, wire.TUnsubscribe, gone.id))
	for i := range 5 {
		f.publish(message{"live", "x"})
		p.follow(func() bool { return len(live.messages) == i+1 }, live, cold, gone)
		other.follow(func() bool { return len(elsewhere.messages) == i+1 }, elsewhere)
		f.fill("busy/topic", 10_000, 1<<10) // pushes the live messages out of the ring
	}
	f.archived()
	late := &feed{id: 4}
	p.subscribe(late.id, wire.Subscribe{Filters: []string{"live"}, Start: wire.StartNow})
	p.follow(func() bool { return late.caughtUp == 1 }, live, cold, gone, late)
	f.publish(message{"live", "y"})
	p.follow(func() bool { return len(late.messages) == 1 }, live, cold, gone, late)
	if len(cold.messages) > 0 || cold.caughtUp > 0 { // gone may have ended before it read anything
		t.Fatalf("got %d cold messages: the disk was not blocked", len(cold.messages))
	}
	disk.free()
	p.follow(func() bool { return cold.caughtUp == 1 && gone.ended != nil }, live, cold, gone, late)
	if len(cold.messages) != 10_000 || gone.ended.Code != 0 || len(gone.messages) > 0 {
		t.Errorf("got %d cold messages, want 10000; the canceled subscription got %d and ended with %v",
			len(cold.messages), len(gone.messages), gone.ended)
	}
}

// TestCloseDuringReadOfHistory closes connections in different ways while history is read for them,
// and checks that nothing is left of them.
func TestCloseDuringReadOfHistory(t *testing.T) {
	disk := newStuckDisk()
	f := start(t, overHistory, func(s *setup) { s.stream.History.FS = disk })
	t.Cleanup(disk.free)
	f.fill("cold/topic", 3000, 1<<10)
	f.pushOut()
	disk.stuck.Store(true)
	gone, leaving := f.connect(), f.connect()
	for id := range uint32(3) {
		for _, p := range []*peer{gone, leaving} {
			p.subscribe(id+1, wire.Subscribe{Filters: []string{"cold/**"}})
			p.expectSubscribed(id + 1)
		}
	}
	must.Eventually(t, "a read is blocked", func() bool { return disk.waiting.Load() > 0 })
	gone.nc.Close()
	done := make(chan error, 1)
	go func() { done <- f.server.Shutdown(t.Context()) }()
	leaving.expect(wire.TGoodbye)
	disk.free()
	for ended := 0; ended < 3; {
		fr, err := leaving.next()
		if err != nil {
			t.Fatalf("%d of 3 subscriptions were ended: %v", ended, err)
		}
		if fr.Type == wire.TEnded {
			ended++
		}
	}
	leaving.nc.Close()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// archived waits until all sealed windows are on disk.
func (f *fixture) archived() {
	f.t.Helper()
	must.Eventually(f.t, "the windows are archived", func() bool {
		return f.broker.Stream().HistoryStatus().PendingWindows == 0
	})
}

// pushOut makes the ring drop its oldest messages, so that they can only be read from the disk. If
// the archiver is slow, the ring holds more than its size until other messages are appended.
func (f *fixture) pushOut() {
	f.t.Helper()
	f.archived()
	f.fill("busy/topic", 3000, 1<<10)
	f.archived()
}

// TestProgressThroughHistory checks a subscription that reads a long part of history without
// matches. It gets marks on the way, never after a match that is still to come, and CAUGHT_UP once.
// A client can resume at each mark.
func TestProgressThroughHistory(t *testing.T) { bubble.Test(t, t.Name(), progressThroughHistory) }

func progressThroughHistory(t *testing.T) {
	disk := vfs.NewMem()
	f := start(t, piped, overHistory, func(s *setup) {
		s.stream.History.FS, s.window = disk, 10<<10
		s.options.Progress, s.options.Heartbeat = 20*time.Millisecond, time.Hour
	})
	var matches []uint64
	for i := range 600 { // each a window of its own
		f.fill("busy/topic", 10, 1000)
		if i%200 == 100 {
			matches = append(matches, f.publish(message{"rare/topic", "x"}))
		}
	}
	f.archived()
	disk.SetHook(func(op vfs.Op, _ string) error { // so that each read takes longer than a tick
		if op == vfs.OpOpen {
			time.Sleep(time.Millisecond)
		}
		return nil
	})
	head := f.head()
	for _, filter := range []string{"rare/topic", "rare/**", "never/**"} {
		p := f.connect()
		d := p.read(1, wire.Subscribe{Filters: []string{filter}})
		p.follow(func() bool { return d.mark == head }, d)
		want, marks := len(matches), 2
		if strings.HasPrefix(filter, "never") {
			want, marks = 0, 1 // history is not read
		}
		if len(d.messages) != want || d.caughtUp != 1 || d.head != head ||
			len(d.progress) < marks {
			t.Errorf("%s: %d messages, caught up %d times, marks %v", filter, len(d.messages),
				d.caughtUp, d.progress)
		}
		for _, mark := range d.progress {
			again := p.read(2, wire.Subscribe{Filters: []string{filter}, Start: wire.StartSeq,
				Value: mark + 1})
			p.send(wire.AppendEmpty(nil, wire.TUnsubscribe, 2))
			p.follow(func() bool { return again.ended != nil }, d, again)
			left := 0
			for _, m := range d.messages {
				if m.seq > mark {
					left++
				}
			}
			if len(again.messages) != left {
				t.Errorf("%s: %d messages after mark %d, want %d", filter, len(again.messages),
					mark, left)
			}
		}
	}
}

// TestSlowClientReadsHistory checks a client that reads nothing while the ring turns over several
// times. When it reads again, it gets all messages in order, first from history and then from the
// tip.
func TestSlowClientReadsHistory(t *testing.T) {
	f := start(t, overHistory)
	p := f.connect()
	p.subscribe(1, wire.Subscribe{Filters: []string{"a/**"}, Credit: 1})
	p.expectSubscribed(1)
	d := &feed{id: 1}
	var want []delivered
	publish := func(n int) {
		for range n {
			payload := strings.Repeat("x", len(want)%3000)
			want = append(want, delivered{f.publish(message{"a/b", payload}), "a/b", payload})
			f.publish(message{"other", payload})
		}
	}
	fromHistory := func() uint64 { return f.broker.Stream().HistoryStatus().ReadMessages }
	for range 3 {
		publish(2000)
		before := fromHistory()
		p.send(wire.AppendCredit(nil, 1, 1<<30))
		p.follow(func() bool { return len(d.messages) == len(want) }, d)
		after := fromHistory()
		if after == before {
			t.Error("nothing was read from history")
		}
		publish(1)
		p.follow(func() bool { return len(d.messages) == len(want) }, d)
		if fromHistory() != after {
			t.Error("the last message was read from history, not from the tip")
		}
		p.send(wire.AppendEmpty(nil, wire.TUnsubscribe, 1))
		p.follow(func() bool { return d.ended != nil }, d)
		d.ended = nil
		p.subscribe(1, wire.Subscribe{Filters: []string{"a/**"}, Start: wire.StartSeq,
			Value: d.mark + 1, Prev: d.prev, Credit: 1})
		p.expectSubscribed(1)
	}
	equal(t, d.messages, want)
}
