package seqlog

import (
	"math/rand"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// model compares a log with a list of entries.
type model struct {
	disk *vfs.Mem
	log  *Log
	want []*raft.Log
	term uint64
	rand *rand.Rand
}

// watch checks what a power cut before each step on the disk would leave: one of the given lists.
// The step with the number failAt fails. watch returns where it collects the disks after the cuts.
func (m *model) watch(t *rapid.T, failAt int, lists ...[]*raft.Log) *[]*vfs.Mem {
	var disks []*vfs.Mem
	m.disk.SetHook(func(op vfs.Op, _ string) error {
		if op == vfs.OpRead || op == vfs.OpOpen {
			return nil
		}
		wantOneOf(t, open(t, on(m.disk.Crash(m.rand))), lists...)
		if disks = append(disks, m.disk.Crash(m.rand)); len(disks) == failAt {
			return &vfs.ShortWrite{Bytes: m.rand.Intn(200), Err: syscall.ENOSPC}
		}
		return nil
	})
	return &disks
}

// change makes a change of the log. The disk may become full or lose power meanwhile.
func (m *model) change(t *rapid.T, after []*raft.Log, do func() error) {
	failAt := rapid.IntRange(-20, 8).Draw(t, "step that fails")
	disks := m.watch(t, failAt, m.want, after)
	switch err := do(); {
	case err != nil && (failAt <= 0 || len(*disks) < failAt):
		t.Fatalf("%v", err)
	case err != nil:
		steps := len(*disks)
		_, last := m.log.bounds()
		if m.log.StoreLogs(entries(last+1, 1, 0)) == nil || len(*disks) > steps {
			t.Fatalf("the log writes after %v", err)
		}
		m.reopen(t, after)
	case len(*disks) > 0 && rapid.IntRange(0, 5).Draw(t, "power cut") == 5:
		m.disk = (*disks)[m.rand.Intn(len(*disks))]
		m.reopen(t, after)
	default:
		m.want = after
	}
}

// reopen opens the log again without closing it. The last change may have happened.
func (m *model) reopen(t *rapid.T, after []*raft.Log) {
	m.watch(t, 0, m.want, after)
	m.log = open(t, on(m.disk))
	m.want = wantOneOf(t, m.log, m.want, after)
}

func (m *model) store(t *rapid.T) {
	from := rapid.Uint64Range(1, 50).Draw(t, "first index")
	if n := len(m.want); n > 0 {
		from = m.want[n-1].Index + 1
	}
	m.term += rapid.Uint64Range(0, 1).Draw(t, "new term")
	list := entries(from, rapid.IntRange(1, 12).Draw(t, "entries"), m.term)
	if rapid.IntRange(0, 30).Draw(t, "large") == 30 { // its batch is padded
		list[0].Data = make([]byte, vfs.LargeWrite)
	}
	m.change(t, slices.Concat(m.want, list), func() error { return m.log.StoreLogs(list) })
}

func (m *model) cut(t *rapid.T) {
	first, last := m.log.bounds()
	low, high := uint64(0), rapid.Uint64Range(first, last+1).Draw(t, "index")
	if rapid.Bool().Draw(t, "end") {
		low, high = high, last
	}
	after := slices.DeleteFunc(slices.Clone(m.want), func(e *raft.Log) bool {
		return low <= e.Index && e.Index <= high
	})
	m.change(t, after, func() error { return m.log.DeleteRange(low, high) })
}

// TestCrashAtEveryStep cuts the power before each step of random changes, of Close and of Open.
// Each change is atomic and durable, no crash looks like damage, and writing goes on afterwards.
func TestCrashAtEveryStep(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{disk: newDisk(), rand: rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))}
		m.reopen(t, nil)
		t.Repeat(map[string]func(*rapid.T){
			"store":      m.store,
			"store more": m.store,
			"cut":        m.cut,
			"restart": func(t *rapid.T) {
				if m.watch(t, 0, m.want); rapid.Bool().Draw(t, "close") && m.log.Close() != nil {
					t.Fatal("Close has failed")
				}
				m.reopen(t, m.want)
			},
			"": func(t *rapid.T) {
				wantOneOf(t, m.log, m.want)
				wantOneOf(t, open(t, on(m.disk.Crash(nil))), m.want)
			},
		})
	})
}

// unsynced returns a disk whose log has the given entries, and a batch whose sync has failed.
func unsynced(t *testing.T) (m *vfs.Mem, synced []*raft.Log, at int) {
	m = newDisk()
	l := open(t, on(m))
	synced = fill(t, l, 1)
	m.SetHook(func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			return syscall.EIO
		}
		return nil
	})
	defer m.SetHook(nil)
	if l.StoreLogs(entries(3, 3, 1)) == nil {
		t.Fatal("no error")
	}
	return m, synced, int(l.last.end().offset)
}

func TestTornBatchIsDropped(t *testing.T) {
	for _, tear := range []func(b []byte, at int) []byte{
		func(b []byte, at int) []byte { return b[:at] },
		func(b []byte, at int) []byte { clear(b[at:]); return b },
		func(b []byte, at int) []byte { b[at]++; return b },
		func(b []byte, at int) []byte { rand.New(rand.NewSource(1)).Read(b[at:]); return b },
	} {
		for written := range int(batchSize(entries(3, 3, 1))) - alignment {
			m, want, at := unsynced(t)
			edit(t, m, pathOf(testDir, segmentName, 1), func(b []byte) []byte {
				return tear(b, at+written)
			})
			must.Do(t, open(t, on(m)).StoreLogs(entries(3, 1, 2)))
			wantOneOf(t, open(t, on(m)), append(want, entries(3, 1, 2)...))
		}
	}
}

func TestOpenWritesAnUnsyncedBatchAgain(t *testing.T) {
	m, _, _ := unsynced(t)
	ops := record(m, func() { wantOneOf(t, open(t, on(m)), entries(1, 5, 1)) })
	if !slices.Contains(ops, "write log-00000001.seg") {
		t.Errorf("Open trusts the page cache: %q", ops)
	}
	wantOneOf(t, open(t, on(m.Crash(nil))), entries(1, 5, 1))
}

func TestOpenKeepsOneMarkWhole(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for i := range 400 {
		m, want, _ := unsynced(t)
		if i%2 == 0 {
			edit(t, m, testHead, func(b []byte) []byte { b[recentMark]++; return b })
		}
		m.SetHook(func(op vfs.Op, name string) error {
			if op == vfs.OpSync && name == testHead {
				wantOneOf(t, open(t, on(m.Crash(r))), want, entries(1, 5, 1))
			}
			return nil
		})
		open(t, on(m))
	}
}
