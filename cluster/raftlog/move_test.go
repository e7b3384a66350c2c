package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/boltstore"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

var (
	quiet     = hclog.NewNullLogger()
	otherKind = map[Kind]Kind{Bolt: Sequential, Sequential: Bolt}
)

// steppedFS calls step before each change of a name and each sync of a folder.
type steppedFS struct {
	vfs.FS
	step func() error
}

func (f steppedFS) do(op func() error) error {
	if err := f.step(); err != nil {
		return err
	}
	return op()
}

func (f steppedFS) Remove(p string) error  { return f.do(func() error { return f.FS.Remove(p) }) }
func (f steppedFS) SyncDir(p string) error { return f.do(func() error { return f.FS.SyncDir(p) }) }

func (f steppedFS) Rename(from, to string) error {
	return f.do(func() error { return f.FS.Rename(from, to) })
}

// newFolder returns a folder with a log of n entries.
func newFolder(t testing.TB, kind Kind, n int) (f folder, list []*raft.Log) {
	for i := range n {
		list = append(list, &raft.Log{Index: uint64(100 + i), Term: 3, Data: fmt.Append(nil, i)})
	}
	f = folder{vfs.OS(), t.TempDir()}
	s, err := f.openLog(kind, quiet)
	must.Do(t, err)
	must.Do(t, errors.Join(s.StoreLogs(list), s.Close()))
	return f, list
}

func copyOf(t *testing.T, f folder) folder {
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS(f.dir)))
	return folder{vfs.OS(), dir}
}

// wantLog opens a log as the given kind, and checks its entries and its files.
func wantLog(t *testing.T, f folder, kind Kind, want []*raft.Log) {
	t.Helper()
	s, err := f.openLog(kind, quiet)
	must.Do(t, err)
	defer s.Close()
	must.Do(t, compare(s, want))
	files := []string{datadir.LogFile}
	if kind == Sequential && len(want) > 0 {
		files = []string{"log-00000001.seg", datadir.LogFile}
	}
	names, _ := f.fs.List(f.dir)
	if first, last, _ := Bounds(s); s.kind != kind || !slices.Equal(names, files) ||
		last > 0 && int(last-first+1) != len(want) {
		t.Fatalf("want %s, got %s with entries %d to %d in %q", kind, s.kind, first, last, names)
	}
}

func TestMove(t *testing.T) {
	for _, n := range []int{0, moveEntries + 1} {
		f, want := newFolder(t, Bolt, n)
		wantLog(t, f, Sequential, want)
		wantLog(t, f, Bolt, want)
	}
}

// TestMoveStopsAtEveryStep ends the process before each step, or lets the step fail. The next start
// may ask for either kind.
func TestMoveStopsAtEveryStep(t *testing.T) {
	for from, to := range otherKind {
		good, want := newFolder(t, from, 5)
		stayed := 0
		for failAt, steps := 1, 1; steps >= failAt-1; failAt++ {
			f := copyOf(t, good)
			steps = 0
			s, err := folder{steppedFS{f.fs, func() error {
				if steps++; steps != failAt {
					return nil
				}
				wantLog(t, copyOf(t, f), from, want)
				wantLog(t, copyOf(t, f), to, want)
				return syscall.ENOSPC
			}}, f.dir}.openLog(to, quiet)
			if err == nil {
				must.Do(t, errors.Join(compare(s, want), s.Close()))
				if s.kind == from {
					stayed++
				}
			}
			wantLog(t, f, to, want)
		}
		if stayed == 0 {
			t.Errorf("a node whose move from %s fails never starts", from)
		}
	}
}

// fickleLog is a log whose entries are different each time.
type fickleLog struct {
	raft.LogStore
	reads *byte
}

func (l fickleLog) GetLog(index uint64, e *raft.Log) error {
	*l.reads++
	*e = raft.Log{Index: index, Data: []byte{*l.reads}}
	return nil
}

func TestMoveComparesTheCopy(t *testing.T) {
	f, want := newFolder(t, Bolt, 5)
	if f.move(fickleLog{logOf(t, []uint64{1}), new(byte)}, Sequential, quiet) == nil {
		t.Error("a wrong copy was accepted")
	}
	wantLog(t, f, Bolt, want)
}

func TestReadableReadsSegments(t *testing.T) {
	f, _ := newFolder(t, Sequential, 3)
	must.Do(t, os.WriteFile(f.path(datadir.StableFile), nil, 0o600))
	must.Do(t, Readable(f.dir))
	must.Do(t, os.Mkdir(f.path("log-00000099.seg"), 0o700)) // reading a folder fails
	if Readable(f.dir) == nil {
		t.Error("no error for a segment that cannot be read")
	}
}

func TestBoltFileBesideSegmentsIsDamage(t *testing.T) {
	f, _ := newFolder(t, Sequential, 5)
	other, _ := newFolder(t, Bolt, 0)
	must.Do(t, os.Rename(other.path(datadir.LogFile), f.path(datadir.LogFile)))
	for kind := range otherKind {
		_, err := Open(f.dir, kind, quiet)
		if datadir.DamageOf(err) == nil || !strings.Contains(err.Error(), datadir.LogFile) {
			t.Errorf("as %s: %v", kind, err)
		}
	}
}

func TestOlderProgramsSeeANewerVersion(t *testing.T) {
	f, want := newFolder(t, Sequential, 5)
	if _, err := boltstore.Open(f.path(datadir.LogFile), 0); !errors.Is(err,
		datadir.ErrNewerVersion) {
		t.Error(err)
	}
	wantLog(t, f, Sequential, want)
}

// TestVersion1 reads files that the first version of the sequential log has written.
func TestVersion1(t *testing.T) {
	_, want := newFolder(t, Bolt, 5)
	wantLog(t, copyOf(t, folder{dir: filepath.Join("testdata", "v1")}), Sequential, want)
}

func BenchmarkStore(b *testing.B) {
	for _, size := range []int{256, 256 << 10} {
		for _, kind := range []Kind{Sequential, Bolt} {
			b.Run(fmt.Sprintf("%d/%s", size, kind), func(b *testing.B) {
				s, err := Open(b.TempDir(), kind, quiet)
				must.Do(b, err)
				defer s.Close()
				list := []*raft.Log{{Data: []byte(strings.Repeat("x", size))}}
				b.ReportAllocs()
				for b.Loop() {
					list[0].Index++
					must.Do(b, s.Logs.StoreLogs(list))
					if i := list[0].Index; i%TrimChunk == 0 {
						must.Do(b, s.Logs.DeleteRange(0, i-1))
					}
				}
			})
		}
	}
}
