package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/bubble"
)

// withLeader runs a test on a simulated cluster that has elected a leader.
func withLeader(t *testing.T, test func(*testing.T, *simCluster)) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		c := newSimCluster(t, 1, simFounders)
		c.start()
		defer c.end()
		time.Sleep(20 * time.Second)
		test(t, c)
	})
}

// TestLeaderSendsWhileItSyncs stops the disk of the leader. The followers get its entry, but nobody
// commits it before the leader has it too.
func TestLeaderSendsWhileItSyncs(t *testing.T) {
	withLeader(t, func(t *testing.T, c *simCluster) {
		leader := c.leader()
		before := leader.process().node.raft.LastIndex()
		leader.disk.pause()
		result := submitTo(t, leader.process().node, "x")
		time.Sleep(simStall / 2)
		for _, n := range c.nodes {
			if r := n.process().node.raft; r.LastIndex() <= before || r.CommitIndex() > before {
				t.Errorf("%s has entry %d and has committed %d, but the leader has synced %d", n.name,
					r.LastIndex(), r.CommitIndex(), before)
			}
		}
		leader.disk.resume()
		if r := <-result; r.Code != fsm.OK {
			t.Error(r)
		}
	})
}

func TestFollowersSyncBeforeTheyAnswer(t *testing.T) {
	withLeader(t, func(t *testing.T, c *simCluster) {
		leader := c.leader()
		for _, n := range c.nodes {
			if n != leader {
				n.disk.pause()
				defer n.disk.resume()
			}
		}
		result := submitTo(t, leader.process().node, "x")
		if time.Sleep(200 * time.Millisecond); len(result) > 0 {
			t.Errorf("only the leader has synced the message: %v", <-result)
		}
	})
}

// TestNewTermWaitsForTheLog lets one write of the leader hang. The node must not enter the next
// term, in which it would answer for that entry.
func TestNewTermWaitsForTheLog(t *testing.T) {
	withLeader(t, func(t *testing.T, c *simCluster) {
		leader, gate := c.leader(), make(chan struct{})
		defer close(gate)
		old := leader.process().node
		term := old.raft.CurrentTerm()
		leader.disk.change(func() { leader.disk.gate = gate })
		submitTo(t, old, "x")
		time.Sleep(100 * time.Millisecond)
		leader.disk.change(func() { leader.disk.gate = nil })
		other := c.nodes[(slices.Index(c.nodes, leader)+1)%simFounders].process().node
		other.raft.transport.ElectNow(raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax})
		time.Sleep(200 * time.Millisecond)
		if a, b := old.raft.CurrentTerm(), other.raft.CurrentTerm(); a != term || b == term {
			t.Errorf("after term %d, the old leader is in term %d and the candidate in %d", term, a, b)
		}
	})
}
