package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/boltstore"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/internal/must"
)

// TestDamagedEntryAtSnapshot damages the log entry with which the snapshot ends. The entries after
// it cannot be applied then, because nothing proves that they follow the snapshot. The result must
// say that they are missing.
func TestDamagedEntryAtSnapshot(t *testing.T) {
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, datadir.RaftDir), 0o700))
	s, err := boltstore.Open(filepath.Join(dir, datadir.RaftDir, datadir.LogFile), 0)
	must.Do(t, err)
	must.Do(t, s.StoreLogs([]*raft.Log{
		{Index: 4, Term: 1},
		{Index: 5, Term: 1, Extensions: []byte{1, 2, 3, 4}}, // a wrong checksum
		{Index: 6, Term: 1},
		{Index: 7, Term: 1},
	}))
	must.Do(t, s.Close())
	r := recovery{dir: dir}
	last := r.applyLog(t.Context(), nil, &snapshot.Manifest{Index: 5, Term: 1})
	if last.Index != 5 || !strings.Contains(r.result.Missing, "the 2 entries after it are missing") {
		t.Errorf("applied up to entry %d, missing: %q", last.Index, r.result.Missing)
	}
}

func TestLogOfAnotherNodeIsReported(t *testing.T) {
	other := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(other, datadir.RaftDir), 0o700))
	s, err := boltstore.Open(filepath.Join(other, datadir.RaftDir, datadir.LogFile), 0)
	must.Do(t, err)
	must.Do(t, s.Close())
	r := recovery{dir: t.TempDir(), o: Options{Also: []string{other}}}
	if r.applyLog(t.Context(), nil, nil); !strings.Contains(r.result.Missing, "another node") {
		t.Errorf("missing: %q", r.result.Missing)
	}
}
