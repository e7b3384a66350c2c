package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/cluster/report"
)

// ownStatus returns the state of this node as an answer to another node.
func (n *Node) ownStatus() ask.Answer {
	first, _ := n.stream.Bounds()
	a := ask.Answer{
		Leader:    n.raft.isLeader(),
		Applied:   n.positions.index.Load(),
		Seq:       n.stream.Machine().LastSeq(),
		First:     first,
		Last:      n.raft.LastIndex(),
		LastTerm:  n.raft.lastTerm(),
		Commit:    n.raft.CommitIndex(),
		ContactMS: -1,
		DiskLow:   n.disk.low.Load(),
		DiskFree:  max(0, n.disk.free.Load()),
		Problem:   n.problem(),
		Aside:     n.asideStatus().Brief(),
	}
	a.Clock, a.Heard = n.opts.clock().UnixNano(), time.Now()
	if t := n.raft.LastContact(); !t.IsZero() {
		a.ContactMS = time.Since(t).Milliseconds()
	}
	if a.Leader {
		a.ContactMS = 0
	}
	return a
}

// problem returns why this node is not healthy, or "" if it is.
func (n *Node) problem() string {
	if err := n.Err(); err != nil {
		return err.Error()
	}
	if n.removed() {
		return removedText
	}
	if p := n.catchup.problem(); p != "" && n.mending == nil {
		return p
	}
	if p := n.waitsAfterDamage(); p != "" {
		return p
	}
	if p := n.stream.Problem(); p != "" {
		return strings.TrimSuffix(p+"; "+n.repair.retry.Problem(), "; ")
	}
	return ""
}

// Ready returns nil if this node has caught up and knows a leader; see CaughtUp. Otherwise the
// error says what is missing.
func (n *Node) Ready() error {
	if err := n.Err(); err != nil {
		return err
	}
	if n.removed() {
		return fmt.Errorf("cluster: node %s: %s", n.NodeID(), removedText)
	}
	if n.raft.leaderID() == "" {
		return errors.New(cmp.Or(n.waits.last(), report.Electing))
	}
	switch target := n.positions.target.Load(); {
	case n.CaughtUp():
		return nil
	case target == 0:
		return fmt.Errorf("cluster: the leader has not said yet what is committed")
	default:
		return fmt.Errorf("cluster: applied %d of %d entries", n.positions.index.Load(), target)
	}
}

// waitsAfterDamage returns what this node waits for because its files are or were damaged. It
// returns "" if it runs on its files, or if the cluster has added it again.
func (n *Node) waitsAfterDamage() string {
	if n.mending != nil {
		return n.mending.status(n.opts.DataDir, n.catchup.status())
	}
	id := n.folder.Identity()
	if id.Aside == nil || n.raft.LastIndex() > 0 || n.raft.files.HasSnapshot() {
		return ""
	}
	cluster := "its cluster, whose id was lost,"
	if id.ClusterID != "" {
		cluster = "cluster " + id.ClusterID
	}
	return fmt.Sprintf("its files were damaged (%s) and are in %s: it waits, as a new node, until a leader of %s adds it, and never starts a cluster itself; "+
		"a leader needs a majority of the previous voters, of which this node was one",
		id.Aside.Part, id.Aside.Folder, cluster)
}

// asideStatus returns where the damaged files of this node are. It returns nil if the node never
// moved any aside, or if they were deleted since.
func (n *Node) asideStatus() *report.AsideStatus {
	a := n.folder.Identity().Aside
	if a == nil {
		return nil
	}
	folder := filepath.Join(n.opts.DataDir, a.Folder)
	if _, err := os.Stat(folder); err != nil {
		return nil
	}
	return &report.AsideStatus{
		Was: a.Was, At: a.At, Part: a.Part, Reason: a.Reason, Folder: folder, History: a.History,
	}
}
