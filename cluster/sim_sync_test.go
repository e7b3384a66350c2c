package cluster

import (
	"testing"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/bubble"
)

// TestLeaderSendsWhileItSyncs stops the disk of the leader. The followers get its entry, but nobody
// commits it before the leader has it too.
func TestLeaderSendsWhileItSyncs(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		c := newSimCluster(t, 1, simFounders)
		c.start()
		defer c.end()
		time.Sleep(20 * time.Second)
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
