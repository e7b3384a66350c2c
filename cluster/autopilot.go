package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/cluster/gossip"
)

const (
	// minQuorum is the number of servers that a cluster must have before autopilot removes dead
	// ones.
	minQuorum = 3
	// maxTrailing is the number of entries that a healthy node may be behind the leader.
	maxTrailing = 256

	metaReplica = "replica" // key in autopilot.Server.Meta; set for replicas
)

// typeReplica is the autopilot type of nodes that never vote.
const typeReplica autopilot.NodeType = "replica"

// Autopilot runs on the leader. It makes stable nodes voters, and removes servers that have been
// dead for long.

// runAutopilot runs autopilot, and adds new nodes, until ctx ends.
func (l *leadership) runAutopilot(ctx context.Context) {
	pilot := autopilot.New(l.raft.changes(), (*integration)(l.Node),
		autopilot.WithPromoter(&promoter{deadFor: l.deadFor, limit: l.opts.CleanupDeadAfter,
			hasStates: l.supplyStates(ctx)}),
		autopilot.WithLogger(l.opts.Logger.Named("autopilot")),
		autopilot.WithUpdateInterval(l.opts.HeartbeatTimeout),
		autopilot.WithReconcileInterval(2*l.opts.HeartbeatTimeout))
	pilot.Start(ctx)
	l.keepMembers(ctx)
	<-pilot.Stop()
}

// promoter implements autopilot.Promoter. Stable nodes become voters when they have the files of
// checkpoints, except replicas. Servers that have been dead for longer than limit are removed.
type promoter struct {
	autopilot.StablePromoter
	deadFor   func(id string) time.Duration
	limit     time.Duration
	hasStates func(id string) bool
}

func isReplica(s *autopilot.ServerState) bool { return s.Server.Meta[metaReplica] != "" }

// GetNodeTypes implements autopilot.Promoter.
func (p *promoter) GetNodeTypes(_ *autopilot.Config,
	s *autopilot.State) map[raft.ServerID]autopilot.NodeType {
	types := make(map[raft.ServerID]autopilot.NodeType, len(s.Servers))
	for id, srv := range s.Servers {
		types[id] = autopilot.NodeVoter
		if isReplica(srv) {
			types[id] = typeReplica
		}
	}
	return types
}

// CalculatePromotionsAndDemotions implements autopilot.Promoter.
func (p *promoter) CalculatePromotionsAndDemotions(c *autopilot.Config,
	s *autopilot.State) autopilot.RaftChanges {
	all := p.StablePromoter.CalculatePromotionsAndDemotions(c, s)
	var changes autopilot.RaftChanges
	for _, id := range all.Promotions {
		if srv := s.Servers[id]; srv != nil && !isReplica(srv) && p.hasStates(string(id)) {
			changes.Promotions = append(changes.Promotions, id)
		}
	}
	return changes
}

// FilterFailedServerRemovals implements autopilot.Promoter. It returns the servers to remove.
func (p *promoter) FilterFailedServerRemovals(_ *autopilot.Config, _ *autopilot.State,
	failed *autopilot.FailedServers) *autopilot.FailedServers {
	expired := func(in []*autopilot.Server) (out []*autopilot.Server) {
		for _, s := range in {
			if p.deadFor(string(s.ID)) > p.limit {
				out = append(out, s)
			}
		}
		return out
	}
	return &autopilot.FailedServers{
		FailedNonVoters: expired(failed.FailedNonVoters),
		FailedVoters:    expired(failed.FailedVoters),
	}
}

// IsPotentialVoter implements autopilot.Promoter.
func (p *promoter) IsPotentialVoter(t autopilot.NodeType) bool { return t != typeReplica }

// integration implements autopilot.ApplicationIntegration.
type integration Node

func (i *integration) node() *Node { return (*Node)(i) }

// AutopilotConfig implements autopilot.ApplicationIntegration.
func (i *integration) AutopilotConfig() *autopilot.Config {
	return &autopilot.Config{
		CleanupDeadServers:      true,
		LastContactThreshold:    2 * i.opts.HeartbeatTimeout,
		MaxTrailingLogs:         maxTrailing,
		MinQuorum:               minQuorum,
		ServerStabilizationTime: i.opts.Stabilization,
	}
}

// NotifyState implements autopilot.ApplicationIntegration.
func (i *integration) NotifyState(*autopilot.State) { i.node().topology.refresh() }

// FetchServerStats implements autopilot.ApplicationIntegration.
func (i *integration) FetchServerStats(ctx context.Context,
	servers map[raft.ServerID]*autopilot.Server) map[raft.ServerID]*autopilot.ServerStats {
	n := i.node()
	var ids []string
	for id := range servers {
		if string(id) != n.NodeID() {
			ids = append(ids, string(id))
		}
	}
	stats := make(map[raft.ServerID]*autopilot.ServerStats, len(servers))
	answers, _ := n.asker.Statuses(ctx, ids)
	answers[n.NodeID()] = n.ownStatus()
	n.entryTime.learn(n.raft.voters(), answers)
	for id, a := range answers {
		stats[raft.ServerID(id)] = statsOf(a)
	}
	stats[raft.ServerID(n.NodeID())].LastContact = 0
	return stats
}

func statsOf(a ask.Answer) *autopilot.ServerStats {
	return &autopilot.ServerStats{
		LastContact: time.Duration(a.ContactMS) * time.Millisecond,
		LastTerm:    a.LastTerm,
		LastIndex:   a.Last,
	}
}

// KnownServers implements autopilot.ApplicationIntegration. It returns the nodes that gossip knows.
// Servers in raft's configuration that gossip does not know count as failed.
func (i *integration) KnownServers() map[raft.ServerID]*autopilot.Server {
	n := i.node()
	known := map[raft.ServerID]*autopilot.Server{}
	for _, s := range n.raft.servers() {
		known[s.ID] = &autopilot.Server{
			ID:          s.ID,
			Address:     s.Address,
			NodeStatus:  autopilot.NodeFailed,
			RaftVersion: 3,
		}
	}
	for _, m := range n.gossip.Members() {
		known[raft.ServerID(m.ID)] = serverOf(m)
	}
	known[raft.ServerID(n.NodeID())] = n.ownServer()
	return known
}

func (n *Node) ownServer() *autopilot.Server {
	own := n.gossip.OwnMeta()
	return &autopilot.Server{
		ID:          raft.ServerID(n.NodeID()),
		Name:        own.Name,
		Address:     raft.ServerAddress(own.Raft),
		NodeStatus:  autopilot.NodeAlive,
		RaftVersion: 3,
		IsLeader:    n.raft.isLeader(),
	}
}

func serverOf(m gossip.Member) *autopilot.Server {
	s := &autopilot.Server{
		ID:          raft.ServerID(m.ID),
		Name:        m.Meta.Name,
		Address:     raft.ServerAddress(m.Meta.Raft),
		NodeStatus:  autopilot.NodeFailed,
		Version:     m.Meta.Version,
		RaftVersion: 3,
		Meta:        map[string]string{},
	}
	if m.Alive {
		s.NodeStatus = autopilot.NodeAlive
	}
	if m.Meta.Replica {
		s.Meta[metaReplica] = "1"
	}
	return s
}

// RemoveFailedServer implements autopilot.ApplicationIntegration. Unlike RemoveNode, it allows the
// node to come back under its id.
func (i *integration) RemoveFailedServer(s *autopilot.Server) {
	n := i.node()
	n.tasks.Go(func() {
		n.log.Warn("removing a server that has been dead for long", "id", s.ID, "after",
			n.opts.CleanupDeadAfter)
		if err := n.raft.changes().RemoveServer(s.ID, 0, 0).Error(); err != nil {
			n.log.Warn("cannot remove a dead server", "id", s.ID, "error", err)
		}
	})
}
