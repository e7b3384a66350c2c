package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// twoDisks is a file system on which files cannot leave a folder.
type twoDisks struct {
	vfs.FS
	dir string
}

func (f twoDisks) Rename(from, to string) error {
	if strings.HasPrefix(from, f.dir) != strings.HasPrefix(to, f.dir) {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.EXDEV}
	}
	return f.FS.Rename(from, to)
}

func TestLogOnAnotherDisk(t *testing.T) {
	dir, logDir := t.TempDir(), filepath.Join(t.TempDir(), "new")
	p := Place{Dir: dir, LogDir: logDir, FS: twoDisks{vfs.OS(), filepath.Join(dir, RaftDir)}}
	open := func(p Place, problem string) {
		t.Helper()
		f, err := Open(p, hclog.NewNullLogger())
		if problem == "" {
			must.Do(t, err)
			must.Do(t, f.Close())
		} else if f != nil || DamageOf(err) != nil || !strings.Contains(err.Error(), problem) {
			t.Fatalf("got %v, want %q", err, problem)
		}
	}
	want := func(pattern string, n int) {
		t.Helper()
		if names, _ := filepath.Glob(filepath.Join(logDir, pattern)); len(names) != n {
			t.Fatalf("%s: %q", pattern, names)
		}
	}
	open(p, "")
	must.Do(t, os.WriteFile(filepath.Join(dir, RaftDir, LogFile), nil, 0o600))
	open(p, "")
	open(Place{Dir: dir}, "")
	restored := t.TempDir()
	open(Place{Dir: restored}, "")
	must.Do(t, os.WriteFile(filepath.Join(restored, RaftDir, StableFile), nil, 0o600))
	open(Place{Dir: restored, LogDir: logDir}, "")
	want("raft-*/stable.db", 1)
	open(Place{Dir: dir, LogDir: t.TempDir()}, "move that folder")
	want("raft-*", 2)
	want("raft-*/log.db", 1)

	must.Do(t, p.Begin(NextIdentity(Identity{}, "", &Damage{Part: PartRaft, Err: errors.New("x")})))
	open(p, "")
	want("raft-*/log.db", 0)
	want("raft-*/damaged-*/log.db", 1)

	twin := t.TempDir()
	must.Do(t, os.CopyFS(twin, os.DirFS(dir)))
	open(Place{Dir: twin}, "raft log of data folder "+dir)

	must.Do(t, os.RemoveAll(logDir))
	open(p, "mount its disk")
}

func TestMovedLogWithoutALink(t *testing.T) {
	dir, logDir := t.TempDir(), t.TempDir()
	f, err := Open(Place{Dir: dir}, hclog.NewNullLogger())
	must.Do(t, err)
	must.Do(t, errors.Join(f.SetHasLog(), f.Close(),
		os.Rename(f.RaftDir(), filepath.Join(logDir, RaftDir))))
	_, err = Open(Place{Dir: dir, LogDir: logDir}, hclog.NewNullLogger())
	if err == nil || !strings.Contains(err.Error(), "ln -sT") {
		t.Error(err)
	}
}
