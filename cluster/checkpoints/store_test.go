package checkpoints

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/vfs"
)

const (
	dir = "data/checkpoints"
	// chunk is the size of an upload's parts. They do not end where blocks end.
	chunk = 200_000
)

var errDown = errors.New("it is down")

// node is a Store on a disk in memory, and its Cluster.
type node struct {
	*Store
	t     *testing.T
	disk  *vfs.Mem
	peers map[string]*node // the nodes that are up
	clock atomic.Int64

	named   []File
	logTime int64
	barrier func() error // may be nil
	full    bool
}

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

func newNode(t *testing.T, disk *vfs.Mem) *node {
	n := &node{t: t, disk: disk, logTime: 1}
	must.Do(t, disk.MkdirAll("data"))
	var err error
	n.Store, err = Open(Options{FS: disk, Dir: dir, Cluster: n.cluster(), ScrubRate: 1 << 40,
		Log: hclog.NewNullLogger(), Now: func() time.Time { return time.Unix(0, n.clock.Load()) }})
	must.Do(t, err)
	t.Cleanup(func() { n.Close(time.Minute) })
	return n
}

// newNodes returns nodes that reach each other.
func newNodes(t *testing.T, ids ...string) map[string]*node {
	nodes := map[string]*node{}
	for _, id := range ids {
		nodes[id] = newNode(t, vfs.NewMem())
		nodes[id].peers = nodes
	}
	return nodes
}

type fakeCluster struct{ n *node }

func (n *node) cluster() Cluster          { return fakeCluster{n} }
func (c fakeCluster) Named() []File       { return c.n.named }
func (c fakeCluster) LogTime() int64      { return c.n.logTime }
func (c fakeCluster) CaughtUp() bool      { return true }
func (c fakeCluster) HasRoom(uint64) bool { return !c.n.full }

func (c fakeCluster) Barrier(context.Context) error {
	if c.n.barrier == nil {
		return nil
	}
	return c.n.barrier()
}

func (c fakeCluster) Hold(ctx context.Context, id string, f File) (bool, error) {
	if c.n.peers[id] == nil {
		return false, errDown
	}
	return c.n.peers[id].Hold(ctx, f)
}

func (c fakeCluster) Fetch(ctx context.Context, f File) error {
	for _, p := range c.n.peers {
		from, err := p.Open(f.Sum)
		if err != nil {
			continue
		}
		defer from.Close()
		to, err := c.n.Receive(ctx, f)
		if err != nil {
			return err
		}
		defer to.Close()
		if _, err := io.Copy(to, from); err != nil {
			return err
		}
		return to.Commit()
	}
	return errors.New("no node has it")
}

// newState returns a state of a little more than two blocks.
func newState(seed byte) (File, []byte) {
	b := make([]byte, 2*blockBytes+1000)
	_, _ = rand.New(rand.NewSource(int64(seed))).Read(b)
	return File{sha256.Sum256(b), uint64(len(b))}, b
}

// upload sends a state as a client does.
func (n *node) upload(f File, b []byte) (err error) {
	for at := uint64(0); at < f.Size && err == nil; {
		at, err = n.Write(n.t.Context(), f, at, b[at:min(at+chunk, f.Size)])
	}
	return err
}

func (n *node) wantState(f File, want []byte) {
	n.t.Helper()
	got := make([]byte, len(want))
	must.Do(n.t, n.ReadAt(n.t.Context(), f, 0, got[:chunk]))
	must.Do(n.t, n.ReadAt(n.t.Context(), f, chunk, got[chunk:]))
	if !bytes.Equal(got, want) {
		n.t.Fatal("the state has other bytes")
	}
}

// wantFiles checks that the folder has exactly these files.
func (n *node) wantFiles(files ...File) {
	n.t.Helper()
	var want []string
	for _, f := range files {
		want = append(want, f.Sum.String())
	}
	slices.Sort(want)
	if got, _ := n.disk.List(dir); !slices.Equal(got, want) {
		n.t.Fatalf("the folder has %v, want %v", got, want)
	}
}

// pass lets time pass on the node's clock and in the log, and sweeps before and after.
func (n *node) pass(d time.Duration) {
	must.Do(n.t, n.sweep(n.t.Context()))
	n.clock.Add(int64(d))
	n.logTime += int64(d)
	must.Do(n.t, n.sweep(n.t.Context()))
}

func (n *node) flipBit(f File, at int) {
	b, err := n.disk.Bytes(n.path(f.Sum))
	must.Do(n.t, err)
	b[at] ^= 1
	n.disk.SetBytes(n.path(f.Sum), b)
}

// TestCrashAtEveryStep cuts the power before each operation of an upload, and after the last one.
func TestCrashAtEveryStep(t *testing.T) {
	f, b := newState(1)
	n, r := newNode(t, vfs.NewMem()), rand.New(rand.NewSource(1))
	var during []*vfs.Mem
	n.disk.SetHook(func(vfs.Op, string) error {
		during = append(during, n.disk.Crash(nil), n.disk.Crash(r), n.disk.Crash(r))
		return nil
	})
	must.Do(t, n.upload(f, b))
	n.disk.SetHook(nil)
	newNode(t, n.disk.Crash(nil)).wantState(f, b)
	for _, disk := range during {
		again := newNode(t, disk)
		if again.Condition(f) == Missing {
			again.wantFiles()
			must.Do(t, again.upload(f, b))
		}
		again.wantState(f, b)
		again.wantFiles(f)
	}
}

// TestErrorAtEveryStep makes each operation of an upload fail once. If the node then says that it
// has the file, a power cut must not lose it.
func TestErrorAtEveryStep(t *testing.T) {
	f, b := newState(1)
	for failAt, ops := 0, 1; failAt < ops; failAt++ {
		n := newNode(t, vfs.NewMem())
		ops = 0
		n.disk.SetHook(func(vfs.Op, string) error {
			if ops++; ops == failAt+1 {
				return errDown
			}
			return nil
		})
		err := n.upload(f, b)
		n.disk.SetHook(nil)
		if has, _ := n.Hold(t.Context(), f); !has {
			if err == nil {
				t.Fatalf("operation %d failed, and the upload did not", failAt)
			}
			must.Do(t, n.upload(f, b))
		}
		newNode(t, n.disk.Crash(nil)).wantState(f, b)
	}
}

func TestUploadsContinueEachOther(t *testing.T) {
	f, b := newState(1)
	n := newNode(t, vfs.NewMem())
	for _, at := range []uint64{0, 0, 2 * chunk} {
		if next, err := n.Write(t.Context(), f, at, b[at:at+100]); next != 100 || err != nil {
			t.Fatalf("after a write at %d the node needs %d: %v", at, next, err)
		}
	}
	var uploads sync.WaitGroup
	for range 4 {
		uploads.Go(func() {
			if err := n.upload(f, b); err != nil {
				t.Error(err)
			}
		})
	}
	uploads.Wait()
	if next, err := n.Write(t.Context(), f, 0, b[:1]); next != f.Size || err != nil {
		t.Errorf("the node has the file, but needs %d: %v", next, err)
	}
	n.wantState(f, b)
	n.wantFiles(f)
}

func TestWritesKeepTheirRate(t *testing.T) {
	f, b := newState(1)
	n, began := newNode(t, vfs.NewMem()), time.Now()
	n.o.WriteRate = 10 * int64(f.Size)
	must.Do(t, n.upload(f, b))
	if took := time.Since(began); took < 99*time.Millisecond {
		t.Errorf("the upload took only %v", took)
	}
}

func TestWrongUploads(t *testing.T) {
	f, b := newState(1)
	_, wrong := newState(2)
	n := newNode(t, vfs.NewMem())
	if err := n.upload(f, wrong); !errors.Is(err, ErrWrongSum) {
		t.Errorf("other bytes: %v", err)
	}
	n.wantFiles()

	_, err := n.Write(t.Context(), f, 0, wrong[:chunk])
	must.Do(t, err)
	if err := n.upload(f, b); err == nil || errors.Is(err, ErrWrongSum) {
		t.Errorf("an upload that continues a wrong one must be told to try again: %v", err)
	}
	must.Do(t, n.upload(f, b))

	short := File{f.Sum, f.Size - 1}
	if err := n.upload(short, b); !errors.Is(err, ErrWrongSum) || n.Has(short) || !n.Has(f) {
		t.Errorf("another size: %v", err)
	}
	n.full = true
	if err := n.upload(newState(3)); !errors.Is(err, ErrNoRoom) {
		t.Errorf("a full disk: %v", err)
	}
	n.wantFiles(f)
}

func TestPartsAreBounded(t *testing.T) {
	nodes := newNodes(t, "a", "b")
	n := nodes["a"]
	for i := range maxParts / 2 {
		_, err := n.Write(t.Context(), File{processor.Sum{byte(i)}, 2}, 0, []byte{1})
		must.Do(t, err)
	}
	f, b := newState(1)
	if n.upload(f, b) == nil {
		t.Error("the node took one upload too many")
	}
	must.Do(t, nodes["b"].upload(f, b))
	n.wantState(f, b) // it can still fetch
	n.pass(partLife)
	n.wantFiles()
}

func TestDamageIsNoticedAndRepaired(t *testing.T) {
	f, b := newState(1)
	for name, damage := range map[string]func(*node){
		"read": func(n *node) {
			n.flipBit(f, len(b)-1)
			if n.ReadAt(t.Context(), f, f.Size-10, make([]byte, 10)) == nil {
				t.Error("the node returned damaged bytes")
			}
		},
		"scrub":     func(n *node) { n.flipBit(f, blockBytes); n.scrub(t.Context(), f) },
		"cut short": func(n *node) { n.disk.SetBytes(n.path(f.Sum), b[:10]) },
		"removed":   func(n *node) { must.Do(t, n.disk.Remove(n.path(f.Sum))) },
	} {
		nodes := newNodes(t, "a", "b")
		n := nodes["a"]
		n.named = []File{f}
		must.Do(t, errors.Join(n.upload(f, b), nodes["b"].upload(f, b)))
		damage(n)
		if n.Condition(f) == Whole || n.Has(f) || n.Lacking() != 1 {
			t.Errorf("%s: the damage was not noticed", name)
		}
		must.Do(t, n.complete(t.Context()))
		if n.Lacking() != 0 {
			t.Errorf("%s: the damage was not repaired", name)
		}
		n.wantState(f, b)
	}
}

// TestOnlyCopySurvivesAnError checks that a file is not given up because it could not be read once.
func TestOnlyCopySurvivesAnError(t *testing.T) {
	f, b := newState(1)
	n := newNode(t, vfs.NewMem())
	must.Do(t, n.upload(f, b))
	n.disk.SetHook(func(vfs.Op, string) error { return errDown })
	if n.ReadAt(t.Context(), f, 0, make([]byte, 1)) == nil {
		t.Fatal("the read did not fail")
	}
	n.disk.SetHook(nil)
	n.wantState(f, b)

	n.flipBit(f, 0)
	if has, err := newNode(t, n.disk).Hold(t.Context(), f); has {
		t.Errorf("after a restart the node holds a damaged file: %v", err)
	}
}

func TestSpread(t *testing.T) {
	f, b := newState(1)
	for name, c := range map[string]struct {
		// Each letter is a node. The upload goes to a.
		up     string
		voters []string // for each call; the last one stays
		want   string   // these must have the file afterwards; "": Spread must fail
	}{
		"alone":                       {"a", []string{"a"}, "a"},
		"one is down":                 {"ab", []string{"abc"}, "ab"},
		"no voter":                    {"abc", []string{"bcd"}, "bc"},
		"half":                        {"ab", []string{"abcd"}, ""},
		"its own copy does not count": {"ab", []string{"bcd"}, ""},
		"a voter is added":            {"ab", []string{"a", "ab"}, "ab"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, calls := newNodes(t, strings.Split(c.up, "")...), 0
			must.Do(t, nodes["a"].upload(f, b))
			err := nodes["a"].Spread(t.Context(), f, func() []string {
				calls++
				return strings.Split(c.voters[min(calls, len(c.voters))-1], "")
			})
			if (err == nil) != (c.want != "") {
				t.Fatalf("Spread returned %v", err)
			}
			for _, id := range c.want {
				newNode(t, nodes[string(id)].disk.Crash(nil)).wantState(f, b)
			}
		})
	}
}

func TestNewcomers(t *testing.T) {
	nodes := newNodes(t, "a", "b", "c")
	a, b, c := nodes["a"], nodes["b"], nodes["c"]
	var files [4]File // kept, replaced, lost, and saved later
	for i := range files {
		f, state := newState(byte(i))
		if files[i] = f; i != 2 {
			must.Do(t, a.upload(f, state))
		}
	}
	a.named, b.full = files[:3], true
	newcomers := a.Newcomers()
	if newcomers.Supply(t.Context(), "b") == nil {
		t.Error("a node without the files may vote")
	}
	a.named, b.full = []File{files[3], files[0], files[2]}, false
	must.Do(t, newcomers.Supply(t.Context(), "b"))
	b.wantFiles(files[0])
	must.Do(t, newcomers.Supply(t.Context(), "c"))
	c.wantFiles(files[0], files[3])
}

// TestSweep checks each condition under which a file that no applied entry names must stay.
func TestSweep(t *testing.T) {
	const window = processor.SaveWindow
	f, b := newState(1)
	for name, stay := range map[string]func(n *node) *node{
		"it is named": func(n *node) *node {
			n.named = []File{f}
			n.pass(time.Hour)
			return n
		},
		"an entry may still save it, whatever the clock says": func(n *node) *node {
			n.clock.Add(int64(time.Hour))
			n.pass(window)
			return n
		},
		"the log's time leaps after the upload": func(n *node) *node {
			n.pass(0)
			n.logTime += int64(time.Hour)
			n.pass(0)
			return n
		},
		"it is held again": func(n *node) *node {
			n.pass(window)
			n.Has(f)
			n.clock.Add(int64(time.Hour))
			n.pass(window)
			return n
		},
		"it is held during the barrier": func(n *node) *node {
			n.barrier = func() error { n.Has(f); return nil }
			n.pass(time.Hour)
			return n
		},
		"the node replays its log without a leader": func(n *node) *node {
			n = newNode(t, n.disk.Crash(nil))
			n.barrier = func() error { return errDown }
			n.pass(time.Hour)
			return n
		},
		"the node lagged when it was asked": func(n *node) *node {
			n.barrier = func() error { n.logTime += int64(time.Hour); return nil }
			n.pass(window)
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, vfs.NewMem())
			must.Do(t, n.upload(f, b))
			n = stay(n)
			n.t = t
			n.wantFiles(f)
			n.named, n.barrier = nil, nil
			n.pass(window + 1)
			n.wantFiles()
		})
	}
}
