package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/cluster/gossip"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/stream"
)

// Status returns the state of the cluster. It asks the other nodes for theirs, which takes up to
// ask.Timeout.
func (n *Node) Status(ctx context.Context) report.Status {
	ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	answers, failed := n.asker.Statuses(ctx, n.aliveIDs())
	own, history := n.ownStatus(), n.stream.HistoryStatus()
	own.History = history.Size()
	answers[n.NodeID()] = own
	s := report.Status{
		ClusterID:      n.ClusterID(),
		NodeID:         n.NodeID(),
		Leader:         n.leaderAmong(answers),
		Term:           n.raft.CurrentTerm(),
		CommitIndex:    own.Commit,
		AppliedIndex:   own.Applied,
		FirstSeq:       own.First,
		AppliedSeq:     own.Seq,
		ClusterVersion: n.stream.Machine().ClusterVersion(),
		Topics:         n.stream.Table().Topics(),
		History:        history,
		CatchUp:        n.catchup.status(),
		Aside:          n.asideStatus(),
		LogFirstIndex:  n.raft.logFirst(),
		LogKnownBytes:  n.raft.guard.KnownBytes(),
	}
	if branch := n.lineage().Current(); branch != 0 {
		s.Branch = branch.String()
	}
	if s.History != nil {
		s.History.Repaired = n.repair.done.Load()
	}
	if list := n.Snapshots(); len(list) > 0 {
		s.Snapshot = &list[0]
	}
	servers := n.knownServers()
	s.Nodes = n.nodeStatuses(servers, s.Leader, answers, failed)
	s.Judge(votersOf(servers))
	if text := n.waitsFor(); text != "" && len(servers) == 0 {
		s.State, s.Healthy, s.Problems = report.StateWaiting, false, []string{text}
	}
	s.Warnings = n.entryTime.warnings(n.raft.voters(), s.Nodes, answers)
	if _, text := n.leapWarning(); text != "" {
		s.Warnings = append(s.Warnings, text)
	}
	if _, holders := n.stream.Droppable(true); len(holders) > 0 {
		s.Warnings = append(s.Warnings, holdWarning(holders))
	}
	if damaged := n.states.Damaged(); len(damaged) > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf("checkpoint file %v is damaged on this node "+
			`until it is fetched again: "cantus verify" tells which nodes lack it`, damaged[0].Sum))
	}
	if n.removed() { // this node cannot know whether the cluster is healthy
		s.State, s.Healthy, s.Problems = report.StateDown, false,
			[]string{"the node that answers: " + removedText}
	}
	return s
}

// holdWarning returns the warning about the processors and groups that hold retention up. It names
// a few.
func holdWarning(holders []stream.Holder) string {
	const named = 5
	var names []string
	for _, h := range holders[:min(named, len(holders))] {
		names = append(names, h.String())
	}
	if len(holders) > named {
		names = append(names, fmt.Sprintf("%d more", len(holders)-named))
	}
	return "messages beyond retention are kept for " + strings.Join(names, ", ") +
		": let them catch up, and processors save a checkpoint, or remove them with " +
		`"cantus processor remove" or "cantus group remove"`
}

// leaderAmong returns the id of the leader, or "" if there is none. If the raft of this node is in
// no cluster, the answers of the other nodes decide.
func (n *Node) leaderAmong(answers map[string]ask.Answer) string {
	if leader := n.raft.leaderID(); leader != "" || len(n.raft.servers()) > 0 {
		return leader
	}
	for id, a := range answers {
		if a.Leader {
			return id
		}
	}
	return ""
}

// nodeStatuses returns the status of all servers of the cluster, and of other nodes that are alive.
func (n *Node) nodeStatuses(servers []raft.Server, leader string,
	answers map[string]ask.Answer, failed map[string]error) []report.NodeStatus {
	self := gossip.Member{ID: n.NodeID(), Meta: n.gossip.OwnMeta(), Alive: true}
	members := map[string]gossip.Member{n.NodeID(): self}
	known := map[string]report.NodeStatus{n.NodeID(): statusOf(self)}
	tooOld := map[string]error{}
	for _, m := range n.gossip.Members() {
		members[m.ID], known[m.ID], tooOld[m.ID] = m, statusOf(m), n.checkVersion(m)
	}
	inCluster := map[string]bool{}
	for _, s := range servers {
		id := string(s.ID)
		ns, ok := known[id]
		if !ok {
			ns = report.NodeStatus{ID: id, RaftAddr: string(s.Address), LastContactMS: -1}
		}
		ns.Role = roleOf(s, id == leader, ns.Role == report.RoleReplica)
		known[id], inCluster[id] = ns, true
	}
	var out []report.NodeStatus
	for id, ns := range known {
		if !inCluster[id] {
			if !ns.Alive {
				continue
			}
			ns.Role = outsideRole(members[id].Meta, id == leader, len(servers) == 0)
		}
		a, answered := answers[id]
		if !answered {
			ns.Absence = n.absence(id, members[id], failed[id])
		}
		fill(&ns, a, answers[leader].Last)
		if err := tooOld[id]; err != nil && !ns.IsMember() {
			ns.Problem = "it cannot join: " + err.Error()
		}
		out = append(out, ns)
	}
	slices.SortFunc(out, func(a, b report.NodeStatus) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// statusOf returns what gossip knows about a node. Role is report.RoleReplica or "".
func statusOf(m gossip.Member) report.NodeStatus {
	s := report.NodeStatus{
		ID:            m.ID,
		Name:          m.Meta.Name,
		RaftAddr:      m.Meta.Raft,
		ClientAddr:    m.Meta.Client,
		HTTPAddr:      m.Meta.HTTP,
		Alive:         m.Alive,
		Version:       m.Meta.Version,
		LastContactMS: -1,
	}
	if m.Meta.Replica {
		s.Role = report.RoleReplica
	}
	return s
}

// outsideRole returns the role of a node that is none of the servers that this node knows. If this
// node knows none, because it belongs to no cluster yet, nodes with a cluster are members of that.
func outsideRole(m gossip.Meta, leads, knowsNone bool) string {
	switch {
	case m.Cluster == "":
		return report.RoleNew
	case !knowsNone:
		return report.RoleLeft
	case leads:
		return report.RoleLeader
	case m.Replica:
		return report.RoleReplica
	}
	return report.RoleFollower
}

func roleOf(s raft.Server, leads, replica bool) string {
	switch {
	case leads:
		return report.RoleLeader
	case s.Suffrage == raft.Voter:
		return report.RoleFollower
	case replica:
		return report.RoleReplica
	}
	return report.RoleNonVoter
}

// fill adds to s what the node itself has answered, unless s has an Absence. leaderLast is the last
// log entry of the leader.
func fill(s *report.NodeStatus, a ask.Answer, leaderLast uint64) {
	if s.Absence != "" {
		s.Problem = "does not answer: " + s.Absence
	} else {
		s.AppliedIndex, s.AppliedSeq, s.LastContactMS = a.Applied, a.Seq, a.ContactMS
		s.Problem, s.Aside = a.Problem, a.Aside
		s.DiskFreeBytes, s.HistoryBytes = a.DiskFree, a.History
		if leaderLast > a.Last {
			s.LagEntries = leaderLast - a.Last
		}
		if a.DiskLow && s.Problem == "" {
			s.Problem = report.DiskLow
		}
		if s.Role == report.RoleNonVoter && s.Problem == "" {
			s.Problem = fmt.Sprintf(
				"it has no vote yet: %d entries behind the leader; it must catch up and stay healthy for a while",
				s.LagEntries)
		}
	}
	s.Healthy = s.Problem == "" && s.IsMember()
}
