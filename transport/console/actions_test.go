package console_test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/chromium"
	"github.com/cantus-bus/cantus/internal/must"
)

func (s stage) testReaders(t *testing.T) {
	n := startNode(t)
	n.fill(10, order)
	n.addReaders()
	p := s.open(t, n.url("/#/readers"))
	p.click("[aria-label=Processors]", "Set position")
	p.sees("dialog", "Old positionseq 10")
	p.enter("to", "4")
	for range 2 { // Enter in the field only shows the plan
		p.Call("Input.dispatchKeyEvent",
			chromium.Params{"type": "keyDown", "key": "Enter", "text": "\r"})
		p.sees("dialog", "New positionseq 4")
	}
	p.sees("dialog code", `"epoch":`)
	n.has("/v1/processors/totals", `"seq":10`)
	p.agree("back by 6 messages", "Set position", "Moved from seq 10 to seq 4")
	n.has("/v1/processors/totals", `"seq":4`)

	// A dialog that was overtaken is refused, and says so.
	p.sees("[aria-label=Processors] [title]", "4")
	p.click("[aria-label=Processors]", "Remove")
	n.call("/v1/processors/totals/rewind", `{"to":"7"}`)
	p.quiet()
	p.agree("Its position, seq 4", "Remove", "epoch")
	p.Complaints() // of the refusal
	p.sees("[aria-label=Processors] [title]", "7")
	p.click("[aria-label=Processors]", "Remove")
	p.agree("Its position, seq 7", "Remove", "is removed")
	n.has("/v1/processors", `"processors":[]`)

	p.click("tbody", "packers")
	p.click("tbody", "Redrive")
	p.agree("Redrive dead letter 11?", "Redrive", "1 dead letter redriven")
	n.has("/v1/groups/packers", `"dead":1`)
	p.click("#page", "Redrive all")
	p.agree("members of packers", "Redrive", "1 dead letter redriven")
	n.has("/v1/groups/packers", `"dead":0`)
	p.click("#page", "Set position")
	p.enter("to", "9")
	p.click("dialog", "Preview")
	p.agree("never handled", "Set position", "to seq 9")
	n.has("/v1/groups/packers", `"seq":9`)
	p.click("#page", "Remove")
	p.sees("dialog", "Remove group packers?")
	p.quiet()
	p.click("dialog footer", "Remove")
	p.sees("#page", "No groups")
	p.Complaints() // a refresh may have asked for the group just after its end
	n.has("/v1/groups", `"groups":[]`)
}

// testCluster runs the actions on a cluster of processes, and kills two of them.
func (s stage) testCluster(t *testing.T) {
	nodes := startCluster(t, s.binary(t), "CANTUS_HISTORY_WINDOW_BYTES=1MiB",
		"CANTUS_CLUSTER_STABILIZATION=100ms")
	home, peer := nodes[0], nodes[1]
	if home.status().Leader == home.status().NodeID {
		home, peer = peer, home
	}
	home.fill(30_000, order)
	homeID, peerID := home.status().NodeID, peer.status().NodeID
	row := func(id string) string { return fmt.Sprintf("[data-key='%s']", id) }
	p := s.open(t, home.url("/#/nodes"))
	p.click(row(homeID), "Make leader")
	p.agree("hands the leadership to", "Transfer", "leads")
	must.Eventually(t, "the new leader", func() bool { return home.status().Leader == homeID })

	p.visit("#/storage?node=" + peerID)
	p.click("#page", "Take a snapshot")
	p.agree("shortens its log", "Take snapshot", "up to seq 30,000")
	peer.has("/v1/snapshots", `"seq":30000`)
	p.click("#page", "Plan now")
	p.agree("sealed window", "Plan", "Generation ")
	home.has("/v1/plan?partition=shop/paris", `"generation":`)
	p.click("#page", "Verify")
	p.sees("#page", "The state of 3 nodes is equal at seq 30,000")
	must.Eventually(t, "the disks of all nodes", func() bool {
		return !slices.ContainsFunc(home.status().Nodes,
			func(n report.NodeStatus) bool { return n.HistoryBytes == 0 || n.DiskFreeBytes == 0 })
	})

	p.visit("#/nodes")
	peer.process.End(syscall.SIGKILL)
	p.sees("#pulse", "degraded")
	p.sees(row(peerID), "bad")
	p.sees("#page", "no node: if one fails, publishes stop")
	p.click(row(peerID), "Remove")
	p.agree("has 2 voters, and can lose none", "Remove", "is removed")
	equal(t, "the killed node is a member", isMember(home, peerID), false)
	s.addNode(p, home)
	p.quiet()

	home.process.End(syscall.SIGKILL)
	p.sees("#banner", "does not answer")
	p.counts(fmt.Sprintf("#banner a[href='%s']", nodes[2].url("/#/nodes")), 1)
	p.Audit()
	p.visit("#/messages")
	home.run(s.binary(t))
	p.counts("#banner *", 0)
	p.sees("tbody", "number 29999.")
	p.Complaints() // of the time without the node
}

// addNode adds a node that knows nothing of the cluster.
func (s stage) addNode(p page, home *node) {
	d := newNode(p.t, "d", "CANTUS_CLUSTER_BOOTSTRAP_EXPECT=0", "CANTUS_CLUSTER_JOIN=127.0.0.1:1")
	d.run(s.binary(p.t))
	var id string
	must.Eventually(p.t, "node d to answer", func() bool {
		id = d.idIfUp()
		return id != ""
	})
	p.click("#page", "Add a node")
	p.enter("id", id)
	p.enter("raft_addr", "no port")
	p.quiet()
	p.click("dialog footer", "Add")
	p.sees("dialog [role=status]", "want host:port")
	p.Complaints() // of the refusal
	p.counts("dialog fieldset:enabled", 1)
	p.enter("raft_addr", d.raft)
	p.sees("dialog", "has 3 voters, and can lose 1 node")
	p.enter("role", "replica")
	p.agree("It never votes", "Add", "The node is added")
	equal(p.t, "node d is a member", isMember(home, id), true)
}

func isMember(asked *node, id string) bool {
	return slices.ContainsFunc(asked.status().Nodes,
		func(n report.NodeStatus) bool { return n.ID == id && n.IsMember() })
}
