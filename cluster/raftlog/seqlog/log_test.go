package seqlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

const (
	testDir  = "/raft"
	testHead = testDir + "/log.db"
)

// failer is a *testing.T or a *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func newDisk() *vfs.Mem {
	m := vfs.NewMem()
	_ = m.MkdirAll(testDir) // never fails without a hook
	return m
}

func on(m vfs.FS) Options { return Options{FS: m, Head: testHead, SegmentBytes: 512} }

func open(t failer, o Options) *Log {
	t.Helper()
	l, err := Open(o)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	return l
}

// entries returns n entries from an index on. Their content depends on index and term.
func entries(from uint64, n int, term uint64) (list []*raft.Log) {
	for index := from; len(list) < n; index++ {
		e := &raft.Log{Index: index, Term: term, Type: raft.LogType(index % 6)}
		if k := int(index+term) % 4; k > 0 {
			e.Data = bytes.Repeat(fmt.Appendf(nil, "%d of %d;", index, term), k)
			e.AppendedAt = time.Unix(1_800_000_000, int64(index))
		}
		if index%5 == 0 {
			e.Extensions = []byte("more")
		}
		list = append(list, e)
	}
	return list
}

// fill stores the entries 1 to 2*batches and returns them.
func fill(t testing.TB, l *Log, batches int) []*raft.Log {
	t.Helper()
	all := entries(1, 2*batches, 1)
	for batch := range slices.Chunk(all, 2) {
		must.Do(t, l.StoreLogs(batch))
	}
	return all
}

// content reads all entries of a log.
func content(l *Log) (list []*raft.Log, err error) {
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	for _, index := range []uint64{first - 1, last + 1} {
		if err := l.GetLog(index, new(raft.Log)); err != raft.ErrLogNotFound {
			return nil, fmt.Errorf("entry %d of a log from %d to %d: %v", index, first, last, err)
		}
	}
	for index := first; last > 0 && index <= last && err == nil; index++ {
		list = append(list, new(raft.Log))
		err = l.GetLog(index, list[len(list)-1])
	}
	return list, err
}

func same(a, b []*raft.Log) bool { return len(a)+len(b) == 0 || reflect.DeepEqual(a, b) }

// wantOneOf returns the content of a log, which must be one of the given lists.
func wantOneOf(t failer, l *Log, lists ...[]*raft.Log) []*raft.Log {
	t.Helper()
	got, err := content(l)
	if err != nil || !slices.ContainsFunc(lists, func(w []*raft.Log) bool { return same(got, w) }) {
		t.Fatalf("the log has other entries: %d, want %d: %v", len(got), len(lists[0]), err)
	}
	return got
}

// record returns the operations that do makes on a disk.
func record(m *vfs.Mem, do func()) (ops []string) {
	m.SetHook(func(op vfs.Op, name string) error {
		ops = append(ops, string(op)+" "+filepath.Base(name))
		return nil
	})
	defer m.SetHook(nil)
	do()
	return ops
}

func TestEachChangeCostsOneSyncAndNoFile(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	fill(t, l, 1)
	for _, change := range []func() error{
		func() error { return l.StoreLogs(entries(3, 2, 1)) },
		func() error { return l.DeleteRange(4, 4) },
		func() error { return l.DeleteRange(1, 1) },
		func() error { return l.DeleteRange(2, 3) },
	} {
		got := record(m, func() { must.Do(t, change()) })
		want := []string{"write log-00000001.seg", "sync log-00000001.seg", "write log.db"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	l := open(t, on(newDisk()))
	if l.StoreLogs(entries(0, 1, 1)) == nil {
		t.Error("entry 0 was stored")
	}
	all := fill(t, l, 3)
	for name, err := range map[string]error{
		"a gap":            l.StoreLogs(entries(8, 1, 1)),
		"a gap in a batch": l.StoreLogs(append(entries(7, 1, 1), entries(9, 1, 1)...)),
		"a repetition":     l.StoreLogs(entries(6, 1, 2)),
		"too much data":    l.StoreLog(&raft.Log{Index: 7, Data: make([]byte, maxData+1)}),
		"long extensions":  l.StoreLog(&raft.Log{Index: 7, Extensions: make([]byte, 1<<16)}),
		"a hole":           l.DeleteRange(2, 5),
	} {
		if err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	must.Do(t, l.StoreLogs(entries(7, 1, 1)))
	wantOneOf(t, l, append(all, entries(7, 1, 1)...))
	// Raft would empty such a log whenever it restores a snapshot.
	if _, ok := any(l).(raft.MonotonicLogStore); ok {
		t.Error("the log tells raft that it is monotonic")
	}
}

func onDisk(t testing.TB, segmentBytes int64) Options {
	return Options{vfs.OS(), filepath.Join(t.TempDir(), "log.db"), segmentBytes}
}

func TestLargestEntryIsReadableAndLeavesNoBuffer(t *testing.T) {
	o := onDisk(t, 1<<20)
	l := open(t, o)
	must.Do(t, l.StoreLog(&raft.Log{Index: 1, Data: make([]byte, maxData)}))
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the second one empties pools
	if runtime.ReadMemStats(&stats); stats.HeapAlloc > maxData/2 {
		t.Errorf("the heap has %d bytes", stats.HeapAlloc)
	}
	must.Do(t, l.Close())
	l = open(t, o)
	defer l.Close()
	var e raft.Log
	if err := l.GetLog(1, &e); err != nil || len(e.Data) != maxData {
		t.Errorf("%d bytes, %v", len(e.Data), err)
	}
}

func TestFilesAreUsedAgain(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	fill(t, l, 100)
	must.Do(t, l.DeleteRange(1, 200))
	if files, _ := Files(m, testDir); len(files) != 1+maxSpares {
		t.Errorf("an empty log has the files %q", files)
	}
	all := fill(t, l, 10)
	if files, _ := Files(m, testDir); len(files) != 1+maxSpares {
		t.Errorf("a short log has the files %q", files)
	}
	crashed := m.Crash(nil)
	l.Shrink()
	if spares, _ := list(m, testDir, spareName); len(spares) > 0 {
		t.Errorf("spare files after Shrink: %v", spares)
	}
	l = open(t, on(crashed))
	wantOneOf(t, l, all)
	must.Do(t, l.DeleteRange(20, 20))
	if spares, _ := list(l.FS, testDir, spareName); len(spares) > 1 {
		t.Errorf("old spare files stay: %v", spares)
	}
}

func TestWritesDoNotWaitWhileFilesAreRemoved(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	fill(t, l, 100)
	next := uint64(201)
	m.SetHook(func(op vfs.Op, _ string) error {
		if op != vfs.OpRemove {
			return nil
		}
		next++
		return l.StoreLogs(entries(next-1, 1, 1))
	})
	must.Do(t, l.DeleteRange(1, 200))
	if len(wantOneOf(t, l, entries(201, int(next-201), 1))) == 0 {
		t.Error("no file was removed")
	}
}

func TestReadOfAnEntryThatIsBeingCut(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	fill(t, l, 10)
	m.SetHook(func(vfs.Op, string) error {
		m.SetHook(nil)
		return l.DeleteRange(1, 19)
	})
	if err := l.GetLog(1, new(raft.Log)); err != raft.ErrLogNotFound {
		t.Errorf("got %v, want %v", err, raft.ErrLogNotFound)
	}
}

func TestCloseBesideWritesCutsAndReads(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	var wg sync.WaitGroup
	var stored uint64
	repeat := func(do func(first, last uint64) error) {
		wg.Go(func() {
			var err error
			for ; err == nil; runtime.Gosched() {
				err = do(l.bounds())
			}
			if !errors.Is(err, fs.ErrClosed) {
				t.Error(err)
			}
		})
	}
	repeat(func(_, last uint64) error {
		if stored = last; last == 2000 {
			wg.Go(func() { _ = l.Close() })
		}
		return l.StoreLogs(entries(last+1, 2, 1))
	})
	repeat(func(first, last uint64) error { return l.DeleteRange(first, last-min(last, 20)) })
	repeat(func(first, _ uint64) error {
		var e raft.Log
		switch err := l.GetLog(first, &e); {
		case err == nil && !reflect.DeepEqual(&e, entries(first, 1, 1)[0]):
			return fmt.Errorf("entry %d is %+v", first, e)
		case err != raft.ErrLogNotFound:
			return err
		}
		return nil
	})
	wg.Wait()
	first, _ := l.bounds()
	wantOneOf(t, open(t, on(m.Crash(nil))), entries(first, int(stored-first+1), 1))
}

// TestLargeAndSmallBatchesOnDisk mixes writes past the system's cache with others, in files that
// are used again, while another goroutine reads the newest entry through the cache.
func TestLargeAndSmallBatchesOnDisk(t *testing.T) {
	o := Options{FS: vfs.OS(), Head: filepath.Join(t.TempDir(), "log.db"), SegmentBytes: 1 << 20}
	l, r := open(t, o), rand.New(rand.NewSource(1))
	var reader sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer func() { stop(); reader.Wait() }()
	reader.Go(func() {
		for ; ctx.Err() == nil; runtime.Gosched() {
			_, last := l.bounds()
			if err := l.GetLog(last, new(raft.Log)); err != nil && err != raft.ErrLogNotFound {
				t.Error(err)
				return
			}
		}
	})
	var want []*raft.Log
	for index := uint64(1); index <= 200; index++ {
		e := &raft.Log{Index: index, Data: make([]byte, 1+r.Intn(4*vfs.LargeWrite))}
		r.Read(e.Data)
		must.Do(t, l.StoreLog(e))
		if end := l.last.end().offset; len(e.Data) > vfs.LargeWrite && end%vfs.PageSize != 0 {
			t.Fatalf("a large batch ends at byte %d", end)
		}
		if want = append(want, e); len(want) == 60 {
			wantOneOf(t, l, want)
			must.Do(t, l.DeleteRange(0, want[39].Index))
			want = want[40:]
		}
	}
	stop()
	reader.Wait()
	must.Do(t, l.Close())
	l = open(t, o)
	wantOneOf(t, l, want)
	must.Do(t, l.Close())
}
