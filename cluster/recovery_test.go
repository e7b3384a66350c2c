package cluster_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/recovery"
)

// filesIn returns the names and contents of all files in a folder.
func filesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			b, rerr := os.ReadFile(path)
			names, err = append(names, strings.TrimPrefix(path, dir)+string(b)), rerr
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestRecover recovers the stream from the folder of one node, as if the other two were lost. The
// new cluster has every acknowledged message, accepts new nodes and new messages, and the old
// folder does not change.
func TestRecover(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 41)
	h.trimLogs()
	m := c.Members[2]
	c.Eventually("all messages to be applied", func() bool {
		return m.Stream().Machine().LastSeq() == uint64(len(h.all))
	})
	last := m.Status(testContext(t)).CommitIndex
	c.Stop()
	damageFile(t, filepath.Join(m.Dir, "history", "MANIFEST"), flipMiddle)
	damageFile(t, filepath.Join(m.Dir, "identity.json"), remove)
	for _, path := range globAll(t, filepath.Join(m.Dir, "snapshots", "*")) {
		damageFile(t, path, flipMiddle)
	}
	before := filesIn(t, m.Dir)
	looked, err := recovery.Run(testContext(t), recovery.Options{Dir: m.Dir})
	if err != nil || looked.Seq != uint64(len(h.all)) || looked.LastIndex < last ||
		looked.Missing != "" || looked.Restored != nil {
		t.Fatalf("%+v, %v, want seq %d and entry %d", looked, err, len(h.all), last)
	}
	data := filepath.Join(t.TempDir(), "data")
	r, err := recovery.Run(testContext(t), recovery.Options{Dir: m.Dir, DataDir: data})
	if err != nil || r.Restored == nil || r.Restored.Seq != looked.Seq {
		t.Fatalf("%+v, %v", r, err)
	}
	if !slices.Equal(before, filesIn(t, m.Dir)) {
		t.Error("the folder was changed")
	}
	if left := globAll(t, m.Dir+"*"); len(left) != 1 {
		t.Errorf("other files are left: %v", left)
	}
	again := clustertest.Start(t, 1,
		clustertest.Options{Configure: func(i int, o *cluster.Options) {
			if rejoining(i, o); i == 0 {
				o.DataDir = data
			}
		}})
	then := newChronicle(t, again, 42)
	then.all = h.all
	again.Add()
	again.Add()
	then.publish(10)
	for _, m := range again.Members {
		again.Eventually("the node to have all messages", func() bool {
			return m.Node != nil && m.Stream().Machine().LastSeq() == uint64(len(then.all))
		})
		then.check(m, 5)
	}
	then.wantEqualFiles()
}

// globAll returns the paths that match a pattern.
func globAll(t *testing.T, pattern string) []string {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestRecoverTellsWhatIsMissing checks that a recovery with missing entries or files fails and says
// what is missing. With the option Partial it recovers the rest.
func TestRecoverTellsWhatIsMissing(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 43)
	h.trimLogs()
	m := c.Members[0]
	snapshot := m.Snapshots()[0].Seq
	// The plan creates a history file that continues after the snapshot.
	if _, err := m.PlanNow(testContext(t)); err != nil {
		t.Fatal(err)
	}
	c.Eventually("history to be rewritten", func() bool {
		return len(m.Stream().HistoryFiles()) < 3
	})
	h.publish(3)
	_, err := recovery.Run(testContext(t), recovery.Options{Dir: m.Dir})
	if !errors.Is(err, datadir.ErrLocked) {
		t.Errorf("recovery of a running node: %v", err)
	}
	c.Stop()
	for name, test := range map[string]struct {
		file   string
		damage func([]byte) []byte
		says   string
		seq    uint64 // last one that can be recovered; 0: none, 1: one after the snapshot
	}{
		"an entry":  {firstSegment, flipEntry, "entries from there on are missing", 1},
		"the head":  {"raft/log.db", cutHalf, "may lack its newest entries", uint64(len(h.all))},
		"no log":    {"raft/log*", remove, "what came after the snapshot is missing", snapshot},
		"snapshots": {"s*/*", remove, "copy the files in snapshots from another node", 0},
	} {
		dir, data := filepath.Join(t.TempDir(), "old"), filepath.Join(t.TempDir(), "new")
		if err := os.CopyFS(dir, os.DirFS(m.Dir)); err != nil {
			t.Fatal(err)
		}
		for _, path := range globAll(t, filepath.Join(dir, test.file)) {
			damageFile(t, path, test.damage)
		}
		o := recovery.Options{Dir: dir, DataDir: data}
		r, err := recovery.Run(testContext(t), o)
		if !errors.Is(err, recovery.ErrPartial) || !strings.Contains(err.Error(), test.says) ||
			r.Restored != nil || len(globAll(t, data)) > 0 {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
		o.Partial = true
		r, err = recovery.Run(testContext(t), o)
		switch {
		case test.seq == 0:
			if !errors.Is(err, recovery.ErrPartial) {
				t.Errorf("%s: %+v, %v", name, r, err)
			}
		case err != nil || r.Restored == nil || !strings.Contains(r.Missing, test.says):
			t.Errorf("%s: %+v, %v", name, r, err)
		case test.seq == 1 && (r.Seq <= snapshot || r.Seq >= uint64(len(h.all))),
			test.seq > 1 && r.Seq != test.seq:
			t.Errorf("%s: recovered up to seq %d of %d, the snapshot has %d", name, r.Seq,
				len(h.all), snapshot)
		}
	}
}

// TestRecoverFromSeveral recovers from three folders, none of which has everything. One has lost
// its snapshots and the last entry of its log, one its whole log, and one its snapshots.
func TestRecoverFromSeveral(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 44)
	h.trimLogs()
	for _, m := range c.Members {
		c.Eventually("all messages to be applied", func() bool {
			return m.Stream().Machine().LastSeq() == uint64(len(h.all))
		})
	}
	c.Stop()
	a, b, whole := c.Members[0], c.Members[1], c.Members[2]
	h.damage(a, "s*/*", remove)
	h.damage(a, firstSegment, flipEntry)
	h.damage(b, "raft/log*", remove)
	o := recovery.Options{Dir: a.Dir, Also: []string{b.Dir}}
	if r, err := recovery.Run(testContext(t), o); !errors.Is(err, recovery.ErrPartial) ||
		r.Seq == 0 || r.Seq >= uint64(len(h.all)) {
		t.Errorf("without the entry: %+v, %v", r, err)
	}
	o.Also = append(o.Also, whole.Dir)
	h.damage(whole, "s*/*", remove)
	before := append(filesIn(t, a.Dir), append(filesIn(t, b.Dir), filesIn(t, whole.Dir)...)...)
	if r, err := recovery.Run(testContext(t), o); !errors.Is(err, recovery.ErrPartial) ||
		r.Seq != uint64(len(h.all)) {
		t.Errorf("with an entry that may not be the same: %+v, %v", r, err)
	}
	o.Partial = true
	if r, err := recovery.Run(testContext(t), o); err != nil || r.Seq != uint64(len(h.all)) ||
		!strings.Contains(r.Missing, "the entries are from another node") {
		t.Errorf("%+v, %v, want seq %d", r, err, len(h.all))
	}
	if !slices.Equal(before, append(filesIn(t, a.Dir),
		append(filesIn(t, b.Dir), filesIn(t, whole.Dir)...)...)) {
		t.Error("a folder was changed")
	}
}
