package cluster_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/must"
)

// rejoining configures nodes like withSnapshots. They rejoin the cluster under a new id if their
// files are damaged.
func rejoining(i int, o *cluster.Options) {
	withSnapshots(i, o)
	o.OnDamage = cluster.OnDamageRejoin
}

// wantRejoined waits until a member has set its damaged files aside and votes under a new id, in
// the place of the old one. It checks that the member has every message, and that the status of the
// leader reports what happened.
func (h *chronicle) wantRejoined(m *clustertest.Member, old string) *report.AsideStatus {
	h.t.Helper()
	h.c.Eventually("the node to rejoin", func() bool {
		return m.Node != nil && m.NodeID() != old && cluster.Mends(m.Node) == ""
	})
	s := m.Status(testContext(h.t))
	if s.Aside == nil || s.Aside.Was != old && s.Aside.Part != "identity" {
		h.t.Fatalf("node %s, before %s, has set aside: %+v", m.NodeID(), old, s.Aside)
	}
	id := h.c.Leader().ClusterID()
	h.c.Eventually("the node to vote under its new id, and the leader to report why", func() bool {
		voters, self, told := 0, false, false
		for _, n := range h.c.Leader().Status(testContext(h.t)).Nodes {
			if votes(n.Role) {
				voters++
				self = self || n.ID == m.NodeID()
			}
			told = told || n.ID == m.NodeID() && n.Aside != nil &&
				n.Aside.Part == s.Aside.Part && n.Aside.Folder == s.Aside.Folder
		}
		return self && told && voters == len(h.c.Members)
	})
	if m.ClusterID() != id {
		h.t.Errorf("the node belongs to cluster %s, not %s", m.ClusterID(), id)
	}
	h.check(m, 5)
	return s.Aside
}

// wantKeepsID waits until a member votes again under its old id, and checks that it has every
// message.
func (h *chronicle) wantKeepsID(m *clustertest.Member, id string) {
	h.t.Helper()
	h.c.Eventually(fmt.Sprintf("node %d to vote again", m.Index), func() bool {
		return m.Node != nil && cluster.Mends(m.Node) == "" && m.Ready() == nil &&
			votes(roleOf(h.t, h.c.Leader(), m))
	})
	if m.NodeID() != id {
		h.t.Errorf("its id is %s, and was %s", m.NodeID(), id)
	}
	h.check(m, 5)
}

// wantPeers waits until a member has stored in its identity file that it is a voter, with n other
// voters.
func wantPeers(c *clustertest.Cluster, m *clustertest.Member, n int) {
	c.T.Helper()
	c.Eventually(fmt.Sprintf("node %d to store that it votes, with %d others", m.Index, n),
		func() bool {
			var id struct {
				Votes bool
				Peers map[string]string
			}
			b, err := os.ReadFile(filepath.Join(m.Dir, "identity.json"))
			return err == nil && json.Unmarshal(b, &id) == nil && id.Votes && len(id.Peers) == n
		})
}

// damageFile changes a file in place, since a node may have it open. It removes the file if
// damage returns nil.
func damageFile(t *testing.T, path string, damage func(b []byte) []byte) {
	t.Helper()
	good, err := os.ReadFile(path)
	must.Do(t, err)
	bad := damage(bytes.Clone(good))
	if bad == nil {
		must.Do(t, os.Remove(path))
		return
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must.Do(t, err)
	defer f.Close()
	must.Do(t, f.Truncate(int64(len(bad))))
	for i := range bad {
		if bad[i] != good[i] {
			_, err := f.WriteAt(bad[i:i+1], int64(i))
			must.Do(t, err)
		}
	}
}

// used returns b without the zeros at its end. The files of raft end with unused space.
func used(b []byte) []byte { return bytes.TrimRight(b, "\x00") }

func flipMiddle(b []byte) []byte { b[len(used(b))/2] ^= 16; return b }

func cutHalf(b []byte) []byte { return b[:len(used(b))/2] }

// flipMeta flips a bit of the newest meta page of a bolt file. Without further checks bolt would
// use the older meta page, and so lose the last commit.
func flipMeta(b []byte) []byte {
	newest := 0
	if le := binary.LittleEndian; le.Uint64(b[os.Getpagesize()+64:]) > le.Uint64(b[64:]) {
		newest = os.Getpagesize()
	}
	b[newest+50] ^= 1
	return b
}

// firstSegment has all entries of a short raft log.
const firstSegment = "raft/log-00000001.seg"

// flipEntry flips a bit in the last entry of a segment.
func flipEntry(b []byte) []byte { b[len(used(b))-1] ^= 8; return b }

func remove([]byte) []byte { return nil }

// TestDamagedNodeComesBack damages each kind of file that a node needs to start, on one node of
// three. The node is stopped or running. In some cases the others no longer have the log entries
// that it needs.
//
// Nothing that was acknowledged is lost, and the node does not lead again with the damage. It keeps
// its id if it still has everything that it has acknowledged and voted. Otherwise it rejoins under
// a new id. In the end it votes, has every message, and has the same state and files as the others.
// It fetches no history file that it already has.
func TestDamagedNodeComesBack(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 31)
	h.publish(40)
	for _, test := range []struct {
		file    string // pattern
		damage  func([]byte) []byte
		part    string // damaged part that the node reports; "": it keeps its id
		names   string // file name in the reported reason
		running bool   // the file is damaged while the node leads
		behind  bool   // the others no longer have the log entries that it needs
	}{
		{file: firstSegment, damage: flipEntry, part: "raft", running: true},
		{file: "raft/stable.db", damage: flipMeta, part: "raft", names: "stable.db"},
		{file: "identity.json", damage: flipMiddle, part: "identity", names: "identity.json",
			behind: true},
		{file: "history/MANIFEST", damage: flipMiddle, behind: true},
		{file: "snapshots/*.state", damage: flipMiddle},
	} {
		if testing.Short() && !test.running && test.part != "" {
			continue // each takes seconds
		}
		m := c.Followers()[0]
		if test.running {
			m = c.Leader()
		}
		for range 3 {
			h.publish(10)
			h.snapshot(m)
		}
		old := m.NodeID()
		wantPeers(c, m, 2)
		t.Logf("%s of node %d", test.file, m.Index)
		if test.running {
			h.damageRunning(m, test.file, test.damage)
		} else {
			c.Close(m)
			h.damage(m, test.file, test.damage)
		}
		if test.behind {
			h.outrunStopped()
		}
		before := historyOf(t, m.Dir)
		c.Restart(m)
		if test.part == "" {
			h.wantKeepsID(m, old)
		} else if a := h.wantRejoined(m, old); a.Part != test.part ||
			strings.Contains(a.Reason, "running") != test.running {
			t.Errorf("%s: %s", test.file, a)
		} else if !test.running && !strings.Contains(a.Reason, test.names) {
			t.Errorf("%s: the reason does not name the file: %s", test.file, a)
		}
		h.wantEqualFiles()
		if test.behind {
			wantKept(t, before, historyOf(t, m.Dir))
		}
	}
}

// damageRunning damages the last entry in the log of a running leader. The leader continues until
// it reads the entry, and a majority stores what it acknowledges. Then it fails, and records the
// damage for the next start, which may not read the entry.
func (h *chronicle) damageRunning(m *clustertest.Member, file string, damage func([]byte) []byte) {
	h.t.Helper()
	for damaged := false; !damaged; {
		// The node may store another entry meanwhile. Then that one is damaged, or none is.
		first := cluster.LastIndex(m.Node)
		h.damage(m, file, damage)
		h.publish(10)
		for i := first; i <= cluster.LastIndex(m.Node) && !damaged; i++ {
			err := cluster.ReadLog(m.Node, i)
			damaged = err != nil && !errors.Is(err, raft.ErrLogNotFound)
		}
	}
	<-m.Failed()
	if !errors.Is(m.Err(), datadir.ErrDamaged) {
		h.t.Errorf("the node failed with: %v", m.Err())
	}
	h.c.Crash(m)
	h.publish(10)
}

// damage damages all files of a member that match a pattern.
func (h *chronicle) damage(m *clustertest.Member, pattern string, damage func([]byte) []byte) {
	h.t.Helper()
	paths, err := filepath.Glob(filepath.Join(m.Dir, pattern))
	if err != nil || len(paths) == 0 {
		h.t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		damageFile(h.t, path, damage)
	}
}

// historyOf returns the history files of a node, by name.
func historyOf(t *testing.T, dir string) map[string]os.FileInfo {
	t.Helper()
	files := map[string]os.FileInfo{}
	paths, err := filepath.Glob(filepath.Join(dir, "history", "*.cnts"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no history in %s: %v", dir, err)
	}
	for _, path := range paths {
		if files[filepath.Base(path)], err = os.Stat(path); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// wantKept checks that no file was replaced by another one, not even by one with the same bytes.
func wantKept(t *testing.T, before, after map[string]os.FileInfo) {
	t.Helper()
	for name, was := range before {
		if is := after[name]; is != nil && !os.SameFile(was, is) {
			t.Errorf("%s was fetched or written again", name)
		}
	}
}

// TestDamagedFilesOfAVoter damages each kind of file that a voter of three needs to start, in each
// way, and starts the voter while no other node runs. It comes up with its whole log, or it reports
// the damage and does not use the file. It never refuses to start, and moves nothing but a
// manifest.
func TestDamagedFilesOfAVoter(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a node 50 times")
	}
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 34)
	h.publish(30)
	m := c.Followers()[0]
	h.snapshot(m)
	h.publish(10)
	wantPeers(c, m, 2)
	old := m.NodeID()
	c.Close(m)
	last, mends := c.Leader().Status(testContext(t)).CommitIndex, 0
	c.Stop()
	for _, file := range []string{"identity.json", "raft/log.db", firstSegment, "raft/stable.db",
		"history/MANIFEST"} {
		good, err := os.ReadFile(filepath.Join(m.Dir, file))
		if err != nil {
			t.Fatal(err)
		}
		list := kindsOfDamage(len(used(good)))
		list["removed"] = remove
		maps.DeleteFunc(list, func(name string, _ func([]byte) []byte) bool {
			return strings.Contains(name, "of byte") && rand.IntN(10) > 0
		})
		for name, damage := range list {
			o := clustertest.Defaults(t.TempDir())
			rejoining(0, &o)
			o.Join, o.HeartbeatTimeout, o.ElectionTimeout = []string{"127.0.0.1:1"}, 0, 0
			if err := os.CopyFS(o.DataDir, os.DirFS(m.Dir)); err != nil {
				t.Fatal(err)
			}
			damageFile(t, filepath.Join(o.DataDir, file), damage)
			n, err := cluster.Open(o)
			if err != nil {
				t.Errorf("%s, %s: %v", file, name, err)
				continue
			}
			switch at := cluster.LastIndex(n); {
			case cluster.Mends(n) == "" && (at+1 < last || n.NodeID() != old):
				t.Errorf("%s, %s: the last entry of the node is %d, before it was %d", file, name,
					at, last)
			case cluster.Mends(n) == "":
			case at != 0 || n.Ready() == nil || !strings.Contains(n.Ready().Error(), "damaged"):
				t.Errorf("%s, %s: the node waits for help with entry %d: %v", file, name, at,
					n.Ready())
			default:
				mends++
			}
			if err := n.Crash(); err != nil {
				t.Error(err)
			}
		}
	}
	if mends < 25 {
		t.Errorf("only %d cases of damage were noticed", mends)
	}
}

// TestAllDamaged damages the identities of all three nodes. No node starts a new cluster or moves a
// file. Each reports what it waits for.
func TestAllDamaged(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: func(i int, o *cluster.Options) {
		rejoining(i, o)
		o.BootstrapExpect = 3
	}})
	h := newChronicle(t, c, 32)
	h.publish(20)
	for _, m := range c.Members {
		c.Close(m)
		damageFile(t, filepath.Join(m.Dir, "identity.json"), flipMiddle)
	}
	for _, m := range c.Members {
		c.Restart(m)
	}
	c.Eventually("the nodes to see each other", func() bool {
		for _, m := range c.Members {
			if len(m.Status(testContext(t)).Nodes) < 3 ||
				!strings.Contains(m.Ready().Error(), "none leads") {
				return false
			}
		}
		return true
	})
	for _, m := range c.Members {
		cluster.Housekeep(m.Node, 20)
		s := m.Status(testContext(t))
		if m.Stream().Machine().LastSeq() != 0 || s.Leader != "" || s.CommitIndex != 0 {
			t.Fatalf("a new cluster was started: %+v", s)
		}
		if err := m.Ready(); err == nil ||
			!strings.Contains(err.Error(), "identity.json is damaged") ||
			!strings.Contains(err.Error(), "cantus recover "+m.Dir) {
			t.Errorf("node %d does not report what it waits for: %v", m.Index, err)
		}
		if left, _ := filepath.Glob(filepath.Join(m.Dir, "damaged-*")); len(left) > 0 {
			t.Errorf("%v was created", left)
		}
	}
}

// TestTwoOfThreeDamaged damages the raft files of two nodes of three. Only these two may have had
// an acknowledged message, so the third does not go on alone, and the two keep their ids. Each
// reports what it waits for. When the files of one are restored, the cluster works again, and the
// other rejoins under a new id.
func TestTwoOfThreeDamaged(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: rejoining})
	h := newChronicle(t, c, 35)
	h.publish(20)
	copyOf := t.TempDir()
	for _, m := range c.Members {
		wantPeers(c, m, 2)
	}
	for _, m := range c.Members {
		c.Crash(m)
	}
	a, b := c.Members[0], c.Members[1]
	if err := os.CopyFS(copyOf, os.DirFS(a.Dir)); err != nil {
		t.Fatal(err)
	}
	h.damage(a, firstSegment, flipEntry)
	h.damage(b, "raft/stable.db", flipMeta)
	for _, m := range c.Members {
		c.Restart(m)
	}
	c.Eventually("the nodes to see each other", func() bool {
		return strings.Contains(a.Ready().Error(), "of the 2 other nodes") &&
			strings.Contains(b.Ready().Error(), "of the 2 other nodes")
	})
	for _, m := range c.Members {
		s := m.Status(testContext(t))
		text := strings.Join(s.Problems, "; ")
		if s.Leader != "" || !strings.Contains(text, "no quorum: 1 of 3 voters are healthy") ||
			strings.Count(text, "comes back as a new node as soon as") != 2 {
			t.Errorf("node %d reports %+v", m.Index, s)
		}
		for _, n := range s.Nodes {
			if n.Role != report.RoleFollower {
				t.Errorf("node %d reports that %s is a %s", m.Index, n.Name, n.Role)
			}
		}
	}
	old := b.NodeID()
	c.Close(a)
	if err := errors.Join(os.RemoveAll(a.Dir), os.CopyFS(a.Dir, os.DirFS(copyOf))); err != nil {
		t.Fatal(err)
	}
	c.Restart(a)
	h.wantRejoined(b, old)
	for _, m := range c.Members {
		h.check(m, 5)
	}
	h.publish(10)
	h.wantEqualFiles()
}

// TestDamageIsRefused checks when a node with damaged files refuses to start: if it is configured
// to, if no other node could help it, and if the file is not damaged but wrong in another way.
func TestDamageIsRefused(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Configure: rejoining})
	newChronicle(t, c, 33).publish(10)
	m := c.Members[0]
	wantPeers(c, m, 0)
	c.Close(m)
	for name, test := range map[string]struct {
		file   string
		damage func([]byte) []byte
		o      func(o *cluster.Options)
		want   string
	}{
		"alone": {"raft/log.db", cutHalf, func(o *cluster.Options) {
			o.Join = []string{"127.0.0.1:1"}
		}, "empty the folder"},
		"alone, no join": {"identity.json", cutHalf, func(o *cluster.Options) {},
			"empty the folder"},
		"joins itself": {"identity.json", cutHalf, func(o *cluster.Options) {
			o.GossipListen, o.Join = "127.0.0.1:4793", []string{"127.0.0.1:4793"}
		}, "empty the folder"},
		"not allowed to rejoin": {"identity.json", cutHalf, func(o *cluster.Options) {
			o.Join, o.OnDamage = []string{"127.0.0.1:1"}, cluster.OnDamageRefuse
		}, "empty the folder"},
		"newer": {"identity.json", func([]byte) []byte {
			return []byte(`{"format":2,"node_id":"new"}`)
		}, func(o *cluster.Options) {
			o.Join = []string{"127.0.0.1:1"}
		}, "newer version"},
		"foreign": {"identity.json", func(b []byte) []byte {
			return []byte(`{"format":1,"node_id":"5d4a3c61-6b0f-4f0e-9a53-0d0f4c9f7a11"}`)
		}, func(o *cluster.Options) { o.Join = []string{"127.0.0.1:1"} }, "no cluster id"},
		"not readable": {"raft/log.db", remove, func(o *cluster.Options) {
			o.Join = []string{"127.0.0.1:1"}
			if err := os.Mkdir(filepath.Join(o.DataDir, "raft", "log.db"), 0o700); err != nil {
				t.Fatal(err)
			}
		}, "is a directory"},
	} {
		o := clustertest.Defaults(t.TempDir())
		rejoining(0, &o)
		if err := os.CopyFS(o.DataDir, os.DirFS(m.Dir)); err != nil {
			t.Fatal(err)
		}
		damageFile(t, filepath.Join(o.DataDir, test.file), test.damage)
		test.o(&o)
		n, err := cluster.Open(o)
		if err == nil {
			err = errors.Join(errors.New("the node came up"), n.Close())
		}
		if !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", name, err)
		}
		if left, _ := filepath.Glob(filepath.Join(o.DataDir, "damaged-*")); len(left) > 0 {
			t.Errorf("%s: %v was created", name, left)
		}
	}
}
