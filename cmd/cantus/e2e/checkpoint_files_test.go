package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/backup"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/recovery"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// largeState returns a state that is a file, and takes several calls.
func largeState(seed byte) []byte {
	b := make([]byte, 1_200_000)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func statePath(dir string, state []byte) string {
	return filepath.Join(dir, datadir.CheckpointDir, fmt.Sprintf("%x", sha256.Sum256(state)))
}

func hasState(m *clustertest.Member, state []byte) bool {
	b, _ := os.ReadFile(statePath(m.Dir, state))
	return bytes.Equal(b, state)
}

// connectTo returns a client whose first connection is to one node.
func (w *world) connectTo(m *clustertest.Member) *client.Client {
	w.Helper()
	return w.connect(func(o *client.Options) { o.Servers = []string{w.ports[m.NodeID()][0]} })
}

// stateProcessor takes over the processor of these tests, which keeps two checkpoints.
func (w *world) stateProcessor(c *client.Client) *client.Processor {
	w.Helper()
	p, err := c.Processor(w.ctx, "p", client.ProcessorOptions{Filters: []string{"in"}, Keep: 2})
	w.must(err)
	return p
}

// saveState processes one more message and saves a state. It returns the processor's epoch.
func (w *world) saveState(c *client.Client, state []byte) (epoch uint64) {
	w.Helper()
	_, err := clustertest.Publish(w.ctx, w.cluster.Leader(), clustertest.Message{Topic: "in"})
	w.must(err)
	p := w.stateProcessor(c)
	for span, err := range p.Spans(w.ctx) {
		w.must(err)
		w.must(span.Output().Commit(w.ctx))
		break
	}
	w.must(p.Checkpoint(w.ctx, p.Position(), "v1", bytes.NewReader(state)))
	w.must(p.Close(w.ctx))
	return p.Epoch()
}

// wantRestoredState takes the processor over and checks its state. It returns the new epoch.
func (w *world) wantRestoredState(c *client.Client, want []byte) (epoch uint64) {
	w.Helper()
	p := w.stateProcessor(c)
	var got []byte
	w.must(p.Restore(w.ctx, client.Restorer{
		Load: func(_ client.Checkpoint, r io.Reader) (err error) {
			got, err = io.ReadAll(r)
			return err
		},
		Apply: func(client.Message) error { return nil },
	}))
	if !bytes.Equal(got, want) {
		w.Fatalf("the restored state of %d bytes is not the saved one", len(got))
	}
	w.must(p.Close(w.ctx))
	return p.Epoch()
}

// TestCheckpointSurvivesItsNode saves a state on a follower while another one is down. The nodes
// keep no history.
func TestCheckpointSurvivesItsNode(t *testing.T) {
	t.Parallel()
	w, state := start(t, 3, nil), largeState(1)
	leader, followers := w.cluster.Leader(), w.cluster.Followers()
	w.kill(followers[1])
	w.saveState(w.connectTo(followers[0]), state)
	if !hasState(leader, state) || !hasState(followers[0], state) {
		t.Fatal("the checkpoint was acknowledged before a majority had it")
	}
	w.kill(followers[0])
	w.restart(followers[1])
	w.wantRestoredState(w.connectTo(followers[1]), state)

	w.join(true)
	w.eventually("the file on a new node", func() bool {
		return hasState(w.cluster.Members[3], state)
	})
}

// TestCheckpointNeedsAMajorityOfDisks has a majority for the log, but not for the file.
func TestCheckpointNeedsAMajorityOfDisks(t *testing.T) {
	t.Parallel()
	w := start(t, 3, func(w *world) {
		w.change = func(o *cluster.Options) {
			if o.Name != "node0" {
				o.MinFreeBytes = 1 << 20
				o.FreeBytes = func(string) (int64, error) { return 2 << 20, nil }
			}
		}
	})
	p := w.stateProcessor(w.connect())
	state := largeState(1)
	sum, size, n := sha256.Sum256(state), uint64(len(state)), w.cluster.Members[0]
	_, err := n.WriteState(w.ctx, sum, size, 0, state)
	w.must(err)
	if err := n.SpreadState(w.ctx, sum, size); err == nil ||
		!strings.Contains(err.Error(), "nearly full") {
		t.Errorf("only one disk has room, but SpreadState returned %v", err)
	}
	w.must(p.Checkpoint(w.ctx, p.Position(), "", bytes.NewReader(state[:500_000])))
	w.must(p.Close(w.ctx))
}

// TestRemovedNodeHandsItsCheckpointsOver removes the node with the only copy of a file, while the
// disk of the other one is too full for it. So that one votes only on the order of an operator.
func TestRemovedNodeHandsItsCheckpointsOver(t *testing.T) {
	t.Parallel()
	withheld := &logWatch{text: "gets no vote until it has the files"}
	w, state := start(t, 1, func(w *world) {
		w.change = func(o *cluster.Options) {
			o.Logger = hclog.New(&hclog.LoggerOptions{Output: withheld})
		}
	}), largeState(1)
	first := w.cluster.Leader()
	w.saveState(w.connect(), state)
	w.change = func(o *cluster.Options) {
		o.MinFreeBytes, o.FreeBytes = 1<<20, func(string) (int64, error) { return 2 << 20, nil }
	}
	second := w.add(false)
	w.eventually("the leader to withhold the vote", withheld.seen.Load)
	w.must(first.AddNode(w.ctx, second.NodeID(), "", true))
	if err := w.cluster.Leader().RemoveNode(w.ctx, first.NodeID()); err == nil ||
		!strings.Contains(err.Error(), "a checkpoint that the others lack") {
		t.Errorf("RemoveNode returned %v", err)
	}
}

// logWatch notes whether a log has had a text.
type logWatch struct {
	text string
	seen atomic.Bool
}

func (l *logWatch) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(l.text)) {
		l.seen.Store(true)
	}
	return len(line), nil
}

// differences returns what verify finds if it does not wait long for repairs.
func (w *world) differences(m *clustertest.Member) []string {
	w.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	w.must(err)
	s := httpapi.NewServer(httpapi.Options{Node: m.Node, RequestTimeout: 300 * time.Millisecond})
	done := make(chan error)
	go func() { done <- s.Serve(l) }()
	defer func() { w.must(errors.Join(s.Close(), <-done)) }()
	c, err := control.New([]string{l.Addr().String()})
	w.must(err)
	defer c.Close()
	var v httpapi.Verification
	if err := c.Get(w.ctx, "/v1/verify", &v); err != nil {
		return []string{err.Error()}
	}
	return v.Differences
}

func TestDamagedCheckpointIsNamedAndRepaired(t *testing.T) {
	t.Parallel()
	w, state := start(t, 2, nil), largeState(1)
	a, b := w.cluster.Members[0], w.cluster.Members[1]
	w.saveState(w.connect(), state)
	damaged := slices.Clone(state)
	damaged[len(damaged)-1] ^= 1
	w.must(os.WriteFile(statePath(a.Dir, state), damaged, 0o600))
	if a.ReadState(w.ctx, sha256.Sum256(state), uint64(len(state)), 0, damaged) == nil {
		t.Fatal("the node served damaged bytes")
	}
	w.wantRestoredState(w.connectTo(a), state)
	w.eventually("the repair", func() bool { return hasState(a, state) })

	w.eventually("verify to name both copies, and the status to warn", func() bool {
		_ = os.Remove(statePath(a.Dir, state))
		w.must(os.WriteFile(statePath(b.Dir, state), state[:10], 0o600))
		file := statePath("", state)
		found := w.differences(a)
		return slices.Contains(found, "node "+a.NodeID()+": "+file+" is missing") &&
			slices.Contains(found, "node "+b.NodeID()+": "+file+" is damaged") &&
			strings.Contains(fmt.Sprint(b.Status(w.ctx).Warnings), "is damaged on this node")
	})
	w.must(os.WriteFile(statePath(b.Dir, state), state, 0o600)) // as from a backup
	w.wantRestoredState(w.connectTo(b), state)
	w.wantRestoredState(w.connectTo(a), state)
	w.eventually("no differences", func() bool { return len(w.differences(a)) == 0 })
}

// startOn starts a cluster of one node on a restored data folder.
func startOn(t *testing.T, dir string) *world {
	return start(t, 1, func(w *world) {
		keepHistory(w)
		keep := w.change
		w.change = func(o *cluster.Options) {
			keep(o)
			o.DataDir = dir
		}
	})
}

// cutSource ends the first transfer of a state early, as a node does that finds damage in it.
type cutSource struct {
	backup.Source
	state []byte
}

func (s cutSource) Open(ctx context.Context, sum [sha256.Size]byte,
	offset int64) (io.ReadCloser, error) {
	if offset == 0 && sum == sha256.Sum256(s.state) {
		return io.NopCloser(bytes.NewReader(s.state[:1000])), nil
	}
	return s.Source.Open(ctx, sum, offset)
}

func TestCheckpointsInBackupAndRecovery(t *testing.T) {
	t.Parallel()
	w, older, newer := start(t, 1, keepHistory), largeState(2), largeState(3)
	c, node, dir := w.connect(), w.cluster.Leader(), t.TempDir()
	var epoch uint64
	for i, state := range [][]byte{largeState(1), older, newer} {
		epoch = w.saveState(c, state)
		made, err := backup.Make(w.ctx, backup.Options{Dir: dir,
			Source: cutSource{backup.NewControlSource(w.controlOf(node.NodeID())), state}})
		w.must(err)
		if len(made.Checkpoints) != min(i+1, 2) || made.FetchedBytes >= 2*int64(len(state)) {
			t.Fatalf("backup %d has %v, and fetched %d bytes", i, made.Checkpoints, made.FetchedBytes)
		}
	}
	w.cluster.Stop()
	wantState := func(t *testing.T, data string, state []byte) {
		t.Parallel()
		again := startOn(t, data)
		if e := again.wantRestoredState(again.connect(), state); e <= epoch+1 {
			t.Errorf("epoch %d follows %d, so an old instance may have it too", e, epoch)
		}
	}

	restored := filepath.Join(t.TempDir(), "data")
	_, err := backup.Restore(w.ctx, dir, restored, nil)
	w.must(err)
	w.must(os.WriteFile(filepath.Join(dir, "files", filepath.Base(statePath("", older))), newer,
		0o600))
	if _, err := backup.Check(w.ctx, dir, nil); !errors.Is(err, backup.ErrNotWhole) {
		t.Errorf("the check of a damaged backup returned %v", err)
	}

	recovered := recovery.Options{Dir: node.Dir, DataDir: filepath.Join(t.TempDir(), "data")}
	w.must(os.Remove(statePath(node.Dir, newer)))
	if _, err := recovery.Run(w.ctx, recovered); !errors.Is(err, recovery.ErrPartial) {
		t.Errorf("the recovery without a file returned %v", err)
	}
	recovered.Partial = true
	_, err = recovery.Run(w.ctx, recovered)
	w.must(err)
	t.Run("restored", func(t *testing.T) { wantState(t, restored, newer) })
	t.Run("recovered", func(t *testing.T) { wantState(t, recovered.DataDir, older) })
}
