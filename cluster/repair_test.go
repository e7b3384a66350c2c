package cluster_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// unplanned configures nodes like withHistory, but only PlanNow makes plans.
func unplanned(i int, o *cluster.Options) {
	withHistory(i, o)
	o.History.PlanWindows = -1
}

// damageRandomly truncates a file, overwrites it with zeros or flips a bit, and returns which.
func damageRandomly(t *testing.T, path string) (what string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	switch rand.IntN(4) {
	case 0:
		what, b = "cut", b[:rand.IntN(len(b))]
	case 1:
		what, b = "zeroed", make([]byte, len(b))
	default:
		what = "a bit flipped"
		b[rand.IntN(len(b))] ^= 1 << rand.IntN(8)
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return what
}

// readFrom reads all messages from seq start on and compares them with what was published. It
// returns false if damage ended the read early.
func (h *chronicle) readFrom(m *clustertest.Member, start uint64) bool {
	h.t.Helper()
	fs, err := topic.ParseFilters([]string{"**"})
	if err != nil {
		h.t.Fatal(err)
	}
	r, err := m.Stream().OpenReader(stream.ReaderOptions{Filters: fs, Start: wire.StartSeq,
		Value: start})
	if err != nil {
		h.t.Fatal(err)
	}
	defer r.Close()
	var v tipstore.View
	defer v.Release()
	next := start
	for next <= uint64(len(h.all)) {
		if err := r.Read(&v, tipstore.Limit{Bytes: 4 << 10}); err != nil {
			if !errors.Is(err, subtree.ErrCorrupt) {
				h.t.Fatalf("read on after %d: %v", next, err)
			}
			return false
		}
		for _, part := range v.Parts {
			for ; len(part) > 0; part = part[record.Scan(part):] {
				rec := record.First(part)
				got := clustertest.Message{Topic: m.Stream().Table().Name(topic.ID(rec.Topic())),
					Payload: string(rec.Payload()), Seq: rec.Seq()}
				if got != h.all[next-1] {
					h.t.Fatalf("wrong message %d served: %+v, want %+v", next, got, h.all[next-1])
				}
				next++
			}
		}
		v.Release()
	}
	return true
}

// wantIntactFiles compares the hashes of the history files of a node with its manifest.
func wantIntactFiles(t *testing.T, m *clustertest.Member) {
	t.Helper()
	for _, f := range m.Stream().HistoryFiles() {
		if b, err := os.ReadFile(filepath.Join(m.Dir, "history", f.Name())); err != nil ||
			sha256.Sum256(b) != f.SHA256 {
			t.Errorf("node %d: %s does not match its hash (%v)", m.Index, f.Name(), err)
		}
	}
}

// TestDamageIsRepaired damages history files of each kind on one node. A reader or a scrub finds
// the damage, and the node fetches the file from another node. Meanwhile no reader gets a wrong
// message.
func TestDamageIsRepaired(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: unplanned})
	h := newChronicle(t, c, 21)
	h.publish(150)
	if _, err := c.Leader().PlanNow(testContext(t)); err != nil {
		t.Fatal(err)
	}
	h.publish(30)
	h.wantEqualFiles()
	repaired := uint64(0)
	for round := range 6 {
		m := c.Members[round%3]
		kind := []subtree.Kind{subtree.KindWindow, subtree.KindGeneration}[round%2]
		files := m.Stream().HistoryFiles()
		candidates := slices.DeleteFunc(slices.Clone(files), func(f subtree.Meta) bool {
			return f.Kind != kind
		})
		if len(candidates) == 0 {
			t.Fatalf("there is no %v among %+v", kind, files)
		}
		f := candidates[rand.IntN(len(candidates))]
		what := damageRandomly(t, filepath.Join(m.Dir, "history", f.Name()))
		if round < 3 {
			if err := scrub(testContext(t), m); err != nil {
				t.Fatal(err)
			}
		}
		c.Eventually(f.Name()+" ("+what+") to be repaired", func() bool {
			h.readFrom(m, f.FirstSeq)
			_ = scrub(t.Context(), m) // a reader does not read every byte
			st := m.Status(testContext(t)).History
			return len(st.Damaged) == 0 && h.readFrom(m, 1) && st.Repaired > 0
		})
		wantIntactFiles(t, m)
		if kept, err := os.ReadDir(filepath.Join(m.Dir, "history", "quarantine")); err != nil ||
			len(kept) == 0 {
			t.Errorf("the damaged file is not kept in quarantine: %v, %v", kept, err)
		}
		repaired += m.Status(testContext(t)).History.Repaired
	}
	if repaired == 0 {
		t.Error("nothing was repaired")
	}
	h.wantEqualFiles()
}

// TestRepairByOtherFiles damages a window file on a node after all other nodes have replaced theirs
// by files of a plan. The node replaces the window by these files.
func TestRepairByOtherFiles(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: func(i int, o *cluster.Options) {
		unplanned(i, o)
		if i == 0 {
			o.Stream.History.RewriteRate = 1
		}
	}})
	h := newChronicle(t, c, 22)
	h.publish(150)
	if _, err := c.Leader().PlanNow(testContext(t)); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Members[1:] {
		c.Eventually("windows to be rewritten", func() bool {
			st := m.Stream().HistoryStatus()
			return st.Generations > 0 && st.PendingGenerations == 0
		})
	}
	m := c.Members[0]
	f := m.Stream().HistoryFiles()[2]
	if f.Kind != subtree.KindWindow {
		t.Fatal("the window is already replaced: the test shows nothing")
	}
	damageRandomly(t, filepath.Join(m.Dir, "history", f.Name()))
	if err := scrub(testContext(t), m); err != nil {
		t.Fatal(err)
	}
	c.Eventually("the window to be replaced", func() bool {
		return len(m.Stream().HistoryStatus().Damaged) == 0
	})
	if !h.readFrom(m, 1) {
		t.Error("the window is still damaged")
	}
	wantIntactFiles(t, m)
}

// TestDamageWithoutHelp damages a file on a single node. The node reports it, serves all other
// files, and keeps the damaged one.
func TestDamageWithoutHelp(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Configure: unplanned})
	h := newChronicle(t, c, 23)
	h.publish(100)
	h.wantEqualFiles()
	m := c.Leader()
	files := m.Stream().HistoryFiles()
	f := files[0]
	c.Eventually("the tip to drop the file's messages", func() bool {
		h.publish(1)
		first, _ := m.Stream().Tip().Bounds()
		return first > f.LastSeq
	})
	path := filepath.Join(m.Dir, "history", f.Name())
	damaged := make([]byte, f.Size) // a reader may not need a single bit
	if err := os.WriteFile(path, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := scrub(testContext(t), m); err != nil {
		t.Fatal(err)
	}
	c.Eventually("the status to report the problem and a failed repair", func() bool {
		st := m.Status(testContext(t))
		tried := slices.ContainsFunc(st.Nodes, func(n report.NodeStatus) bool {
			return strings.Contains(n.Problem, "repair "+f.Name())
		})
		return !st.Healthy && len(st.History.Damaged) == 1 && tried
	})
	if h.readFrom(m, 1) || !h.readFrom(m, f.LastSeq+1) {
		t.Error("the damaged file is served, or another one is not")
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != string(damaged) {
		t.Errorf("the damaged file was changed: %v", err)
	}
}

// unlimited is a rate limit that never waits.
type unlimited struct{}

func (unlimited) Wait(ctx context.Context, _ int) error { return ctx.Err() }

// scrub checks all history files of a member.
func scrub(ctx context.Context, m *clustertest.Member) error {
	return m.Stream().History().Scrub(ctx, unlimited{})
}
