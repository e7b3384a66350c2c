package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftfsm"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/faults"
	"github.com/cantus-bus/cantus/internal/pause"
)

// Snapshots returns the snapshots from which this node could start, newest first. It returns none
// if the node keeps no history.
func (n *Node) Snapshots() (list []report.SnapshotInfo) {
	if n.snapshots == nil {
		return nil
	}
	for _, k := range n.snapshots.Usable() {
		list = append(list, k.Manifest.Info())
	}
	return list
}

// TakeSnapshot takes a snapshot of what this node has applied, and deletes the log before it as far
// as possible. If nothing was applied since the last snapshot, it returns that one. If ctx ends,
// TakeSnapshot returns, but the snapshot is still taken.
func (n *Node) TakeSnapshot(ctx context.Context) (report.SnapshotInfo, error) {
	if n.snapshots == nil {
		return report.SnapshotInfo{}, stream.Refuse(fsm.Invalid, "%v", raftfsm.ErrSnapshotsOff)
	}
	defer n.stream.Hurry()()
	done := make(chan error, 1)
	if !n.tasks.Go(func() { done <- n.snapshotter.take(n.ctx) }) {
		return report.SnapshotInfo{}, stream.ErrClosed
	}
	select {
	case err := <-done:
		if err != nil {
			return report.SnapshotInfo{}, fmt.Errorf("cluster: snapshot: %w", err)
		}
	case <-ctx.Done():
		return report.SnapshotInfo{}, ctx.Err()
	}
	m, ok := n.snapshots.Newest()
	if !ok {
		return report.SnapshotInfo{},
			stream.Refuse(fsm.Unavailable,
				"no message was published yet, so there is nothing to take a snapshot of")
	}
	return m.Info(), nil
}

// snapshotPast takes a snapshot for another node, which needs one that includes the entry index. It
// does nothing if there is such a snapshot, or if this node has not applied the entry.
func (n *Node) snapshotPast(ctx context.Context, index uint64) {
	if n.snapshots == nil || n.positions.index.Load() < index {
		return
	}
	if m, ok := n.snapshots.Newest(); ok && m.Index >= index {
		return
	}
	if _, err := n.TakeSnapshot(ctx); err != nil {
		n.log.Warn("cannot take the snapshot that another node needs", "past", index, "error", err)
	}
}

// openSnapshots opens the folder of snapshots. It returns nil if this node keeps no history.
func (n *Node) openSnapshots() (*snapshot.Store, error) {
	if n.stream.History() == nil {
		return nil, nil
	}
	return snapshot.Open(placeOf(&n.opts).HistoryFS,
		filepath.Join(n.opts.DataDir, datadir.SnapshotDir), n.log, snapshot.Options{
			// History must have all windows that were sealed before the snapshot, except those that
			// retention has dropped since. The log also says that they were dropped.
			Covers:        func(m *snapshot.Manifest) bool { return n.stream.Covers(m.WindowSeq) },
			Held:          n.raft.holds.Has,
			BeforeInstall: n.folder.SetOvertaken,
			Spare:         filepath.Join(n.opts.DataDir, datadir.SpareDir),
		})
}

// snapshotter takes snapshots and trims the log, which means that it deletes the oldest entries.
type snapshotter struct {
	n        *Node
	sealed   chan struct{} // capacity 1: a window was sealed
	taking   lock
	trimming sync.Mutex
}

func newSnapshotter(n *Node) *snapshotter {
	return &snapshotter{n: n, sealed: make(chan struct{}, 1), taking: newLock()}
}

// run trims the log whenever a window was sealed, until ctx ends. If enough entries were applied
// since the last snapshot, it takes one first. A snapshot has the messages that are not in history.
// These are fewest right after a window was sealed.
func (s *snapshotter) run(ctx context.Context) {
	if s.n.snapshots == nil {
		return
	}
	s.copyNewest() // the newest snapshot may come from another node or a backup
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.sealed:
		}
		s.n.snapshots.Tidy()
		if s.n.raft.adapter.SinceSnapshot() < s.n.opts.SnapshotBytes {
			s.trimLog(ctx)
			continue
		}
		if err := s.take(ctx); err != nil && ctx.Err() == nil {
			s.n.log.Warn("cannot take a snapshot: the log grows until the next attempt, at the end of a window",
				"error", err)
		}
	}
}

// take takes a snapshot if anything was applied since the last one, and trims the log.
func (s *snapshotter) take(ctx context.Context) error {
	if s.taking.acquire(ctx) != nil {
		return stream.ErrClosed
	}
	defer s.taking.release()
	start := time.Now()
	err := s.askRaft(ctx)
	switch {
	case errors.Is(err, raft.ErrNothingNewToSnapshot):
		return nil
	case err != nil:
		s.n.metrics.snapshotErrors.Inc()
		return err
	}
	faults.Pass(faults.Closed)
	s.n.metrics.snapshots.Inc()
	if m, ok := s.n.snapshots.Newest(); ok {
		s.n.log.Info("snapshot taken", "id", m.ID(), "seq", m.Seq, "bytes", m.StateSize, "took",
			time.Since(start).Round(time.Millisecond))
	}
	s.copyNewest()
	s.trimLog(ctx)
	return nil
}

// notYet is the beginning of raft's error while a configuration change is not applied here.
const notYet = "cannot take snapshot now"

// askRaft makes raft take a snapshot. If a configuration change is not applied yet, it waits for
// that. This usually takes a moment. But without a leader, the node never learns that the change is
// committed, so askRaft gives up if there is none for two election timeouts.
func (s *snapshotter) askRaft(ctx context.Context) error {
	for leaderless := time.Now(); ; pause.For(ctx, retryPause) {
		err := s.n.raft.Snapshot().Error()
		if err == nil || ctx.Err() != nil || !strings.HasPrefix(err.Error(), notYet) {
			return err
		}
		if s.n.raft.leaderID() != "" {
			leaderless = time.Now()
		} else if time.Since(leaderless) > 2*s.n.opts.ElectionTimeout {
			return fmt.Errorf("no leader is known: %w", err)
		}
	}
}

// copyNewest makes the second copy of the newest snapshot. If that fails, the next snapshot gets a
// copy again.
func (s *snapshotter) copyNewest() {
	if err := s.n.snapshots.CopyNewest(); err != nil {
		s.n.log.Warn("cannot keep a second copy of the newest snapshot", "error", err)
	}
}

// trimLog deletes the entries up to trimLimit.
func (s *snapshotter) trimLog(ctx context.Context) {
	s.trimming.Lock()
	defer s.trimming.Unlock()
	if err := s.deleteUpTo(ctx, s.trimLimit()); err != nil {
		// If the disk has failed, the guard has failed the node.
		s.n.log.Warn("cannot trim the log", "error", err)
	}
}

// deleteUpTo deletes the entries up to limit, in chunks, until ctx ends.
func (s *snapshotter) deleteUpTo(ctx context.Context, limit uint64) error {
	first, err := s.n.raft.logs.FirstIndex()
	if err != nil {
		return err
	}
	for first > 0 && first <= limit && ctx.Err() == nil {
		high := min(limit, first/raftlog.TrimChunk*raftlog.TrimChunk+raftlog.TrimChunk-1)
		if err := s.n.raft.logs.DeleteRange(first, high); err != nil {
			return err
		}
		faults.Pass(faults.Trim)
		s.n.metrics.trimmed.Add(float64(high - first + 1))
		first = high + 1
	}
	return nil
}

// trimLimit returns the newest entry that may be deleted, or 0 if none may be. Such an entry must
//   - be in the second newest snapshot, so that one damaged snapshot does no harm;
//   - be followed by Options.LogKeepBytes of entries, for nodes that were away for a while;
//   - not be needed by a node that is fetching a snapshot.
func (s *snapshotter) trimLimit() uint64 {
	list := s.n.snapshots.Usable()
	keep := s.n.raft.guard.KeepFrom(s.n.opts.LogKeepBytes)
	if len(list) < snapshot.Retained || keep == 0 {
		return 0
	}
	s.n.raft.holds.Keep(func(id string) bool {
		// A node that has lost its disk is still asked under its old id for a while.
		_, ok := s.n.raft.server(id)
		return ok
	})
	return min(list[snapshot.Retained-1].Manifest.Index, keep-1, s.n.raft.holds.Lowest()-1)
}
