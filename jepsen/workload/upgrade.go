package workload

import (
	"context"
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/jepsen/history"
)

const (
	// The old build runs for upgradeAfter, so that it leaves history and snapshots behind.
	upgradeAfter = 5 * time.Second
	upgradePause = 2 * time.Second // between two nodes: both builds run together at least this long
)

func upgradeWorkload() Workload {
	return Workload{
		Name:    "upgrade",
		About:   "a stream while one node after the other is upgraded from an old build to the new one",
		Upgrade: true,
		Env:     tinyHistory(),
		Start: func(_ context.Context, w *World) error {
			topics := w.addTopics(randomTopics(w.source("topics"), "upgrade", 50))
			w.addPublishers(4, publisher{topics: topics, size: 2000})
			w.addReaders(topics, w.Cluster.Voters())
			w.publishers.Go(func() { w.forcePlans(2 * time.Second) })
			w.publishers.Go(func() { w.oldPublisher(topics[0]) })
			w.readers.Go(w.oldReader)
			w.publishers.Go(w.upgrade)
			return nil
		},
	}
}

// upgrade restarts each node with the new build, one after the other. It upgrades all nodes, even
// if the run is short. Then it restarts them until publishing ends.
func (w *World) upgrade() {
	pause.For(w.publish, upgradeAfter)
	old := w.clusterVersion()
	for i, n := range w.Cluster.Nodes {
		for !n.TryClaim() {
			if !pause.For(w.read, pollPause) {
				return
			}
		}
		w.restart(n, func() {
			if i > 0 {
				// The cluster version must not grow while a node is down: it may come back with the
				// old build.
				pause.For(w.read, upgradePause/2)
				w.checkClusterVersion(0, old) // a node that has just started may be behind
			}
			n.SetBinary(w.NewBinary)
		})
		n.Release()
		w.note(fmt.Sprintf("%s was upgraded, its state is %s", n.Name, n.State()))
		pause.For(w.publish, upgradePause)
	}
	w.restartAll()
}

// clusterVersion returns the cluster version that the leader reports. It asks until there is a
// leader that answers. Builds that report none know only the first version.
func (w *World) clusterVersion() uint64 {
	for more := true; more; more = pause.For(w.read, pollPause) {
		for _, n := range w.Cluster.Nodes {
			if s, err := n.Status(w.read); err == nil && s.Leader == s.NodeID && s.NodeID != "" {
				return max(s.ClusterVersion, fsm.FirstVersion)
			}
		}
	}
	return fsm.FirstVersion
}

// checkClusterVersion reports each node with the new build whose cluster version is not between
// least and most.
func (w *World) checkClusterVersion(least, most uint64) {
	for _, n := range w.Cluster.Nodes {
		if s, err := n.Status(w.read); err == nil && n.Binary() == w.NewBinary &&
			(s.ClusterVersion < least || s.ClusterVersion > most) {
			w.mu.Lock()
			w.problems = append(w.problems, fmt.Sprintf("%s has cluster version %d, want %d",
				n.Name, s.ClusterVersion, most))
			w.mu.Unlock()
		}
	}
}

// CheckUpgrade returns what went wrong with the upgrade: nodes that do not run the new build or are
// not up, and cluster versions that grew too early or not at all.
func (w *World) CheckUpgrade() (problems []string) {
	for _, n := range w.Cluster.Nodes {
		if n.Binary() != w.NewBinary || n.State() != history.NodeUp {
			problems = append(problems, n.Name+" was not upgraded")
		}
	}
	w.checkClusterVersion(fsm.NewestVersion, fsm.NewestVersion)
	w.mu.Lock()
	defer w.mu.Unlock()
	return append(problems, w.problems...)
}
