package cluster

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/gossip"
	"github.com/cantus-bus/cantus/cluster/raftfsm"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/raftnet"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/startup"
	"github.com/cantus-bus/cantus/internal/bugs"
	"github.com/cantus-bus/cantus/internal/task"
)

// maxAppendEntries is the maximum number of entries that raft sends to a follower at once. 64
// entries are at most about 16 MiB. A follower can store that much without missing heartbeats,
// which wait in its main loop meanwhile.
const maxAppendEntries = 64

// raftConfig returns raft's configuration. DESIGN.md explains the guards around raft's faults.
func raftConfig(o Options, id string, elections chan<- bool) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(id)
	c.HeartbeatTimeout, c.ElectionTimeout = o.HeartbeatTimeout, o.ElectionTimeout
	c.LeaderLeaseTimeout, c.CommitTimeout = o.LeaseTimeout, o.CommitTimeout
	c.MaxAppendEntries = maxAppendEntries
	c.BatchApplyCh = true      // raft stores waiting entries together
	c.ShutdownOnRemove = false // a removed node keeps running, to say that it was removed
	// Raft must not take snapshots or delete entries by itself: snapshotter does that.
	c.SnapshotThreshold, c.TrailingLogs = math.MaxUint64, math.MaxUint64
	c.SnapshotInterval = 24 * time.Hour
	c.NoLegacyTelemetry = true
	c.RestoreCommittedLogs = bugs.ReplayCommitted
	c.NotifyCh = elections
	c.Logger = o.Logger.Named("raft")
	return c
}

// consensus is this node's part in raft: raft itself, and the network and the stores on which it
// runs. A node calls listen, open and start, in this order.
//
//	stores       the log and the vote on disk
//	└ guard      fails the node if a store returns an error or hangs
//	  └ overlap  lets a leader send entries while it writes them
//	    └ cache  the newest entries, for followers
//	      └ logs what raft gets: see startup.Files.Open
type consensus struct {
	*raft.Raft // set by start
	n          *Node

	layer     *raftnet.Layer
	transport *raftnet.Transport
	stores    raftlog.Stores
	guard     *raftlog.Guard
	overlap   *raftlog.Overlap
	logs      raft.LogStore
	holds     *raftlog.Holds // entries that other nodes still need
	adapter   *raftfsm.FSM
	files     startup.Files
	onFiles   atomic.Bool // raft runs on the files of this node
	elections chan bool   // from raft: this node has become leader, or is no longer leader
	calls     task.Group  // calls that wait for an answer of raft; see await
}

func newConsensus(n *Node) *consensus {
	return &consensus{n: n, holds: raftlog.NewHolds(), elections: make(chan bool, 16)}
}

// listen opens raft's port, and tells other nodes its address.
func (c *consensus) listen() error {
	o := &c.n.opts
	l, err := o.network.listen(o.RaftListen)
	if err != nil {
		return fmt.Errorf("raft on %s: %w", o.RaftListen, err)
	}
	c.layer = raftnet.NewLayer(raftnet.LayerOptions{
		Listener:  l,
		Advertise: o.advertised(l.Addr()),
		ClusterID: c.n.ClusterID,
		Check:     c.n.checkPeer,
		Dial:      o.network.dial,
	})
	c.transport = raftnet.NewTransport(raftnet.TransportOptions{
		Layer:   c.layer,
		Locate:  c.n.raftAddrOf,
		Holds:   c.holds,
		Durable: func(index uint64) error { return c.overlap.Await(index) },
		Ending:  c.n.ctx,
		Log:     c.n.log,
		Metrics: c.n.metrics.set,
	})
	c.n.gossip.Update(func(m *gossip.Meta) {
		m.Raft, m.Ask = c.layer.Advertise, c.layer.Advertise
	})
	return nil
}

// open opens the stores.
func (c *consensus) open() (err error) {
	if c.stores, err = c.openStores(); err != nil {
		return err
	}
	o := &c.n.opts
	begun := c.n.folder.SetHasLog
	if o.LogStore == LogStoreMemory || c.n.mending != nil {
		begun = func() error { return nil }
	}
	c.guard = raftlog.NewGuard(c.stores, raftlog.GuardOptions{
		StallLimit: o.StallLimit,
		Fail:       c.n.fail,
		Begun:      begun,
		Applied:    c.n.positions.index.Load,
		Metrics:    raftlog.NewMetrics(c.n.metrics.set),
	})
	c.overlap = raftlog.NewOverlap(c.guard, c.leadsOthers)
	return nil
}

// leadsOthers reports whether this node leads, and needs another node for a majority.
func (c *consensus) leadsOthers() bool {
	if !c.onFiles.Load() || !c.isLeader() {
		return false
	}
	voters := 0
	for _, s := range c.servers() {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters > 1
}

// openStores opens the stores of the log and the vote. If the files of this node are damaged, it
// returns empty stores in memory.
func (c *consensus) openStores() (raftlog.Stores, error) {
	if c.n.mending != nil {
		return raftlog.InMemory(), nil
	}
	stores := raftlog.InMemory()
	if c.n.opts.LogStore != LogStoreMemory {
		var err error
		stores, err = raftlog.Open(c.n.folder.RaftDir(), raftlog.Kind(c.n.opts.LogStore), c.n.log)
		if err != nil {
			return stores, err
		}
	}
	if c.n.opts.wrapStores != nil {
		stores = c.n.opts.wrapStores(stores)
	}
	return stores, nil
}

// start starts raft. The node must have opened its snapshots.
func (c *consensus) start() error {
	n := c.n
	c.files = startup.Files{
		Folder:    n.folder,
		Snapshots: n.snapshots,
		Stable:    c.guard,
		InMemory:  n.opts.LogStore == LogStoreMemory,
		Log:       n.log,
	}
	if h := n.opts.Stream.History; h != nil {
		c.files.HistoryDir = h.Dir
	}
	c.adapter = raftfsm.New(raftfsm.Options{
		Stream:     n.stream,
		Snapshots:  n.snapshots,
		Context:    n.ctx,
		Cluster:    n.ClusterID,
		Settle:     n.proposer.Applied,
		Applied:    n.advance,
		Configured: n.membersChanged,
		Sealed:     func() { task.Kick(n.snapshotter.sealed) },
		Fail:       n.fail,
	})
	logs := raftlog.NewCache(c.overlap, raftlog.CacheBytes)
	if n.mending != nil {
		return c.startIdle(logs)
	}
	return c.startOnFiles(logs)
}

// startOnFiles starts raft from the snapshot and the log of this node.
func (c *consensus) startOnFiles(logs raft.LogStore) (err error) {
	if c.logs, err = c.files.Open(logs); err != nil {
		return err
	}
	last, err := c.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}
	state := last > 0 || c.files.HasSnapshot() || c.n.folder.Identity().Aside != nil
	c.n.gossip.Update(func(m *gossip.Meta) { m.State = state })
	if c.Raft, err = c.newRaft(c.n.snapshots); err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	c.adapter.Started()
	c.onFiles.Store(true)
	c.n.stream.Start()
	return nil
}

// startIdle starts raft on an empty log in memory, because the files of this node are damaged.
// Other nodes can still fetch the snapshots whose files are whole.
func (c *consensus) startIdle(logs raft.LogStore) (err error) {
	if c.n.snapshots != nil {
		c.n.snapshots.DropDamaged()
	}
	c.logs = logs
	c.n.gossip.Update(func(m *gossip.Meta) { m.State = true })
	if c.n.folder.Provisional { // the node has no id of its own, so no leader may add it
		c.n.gossip.Update(func(m *gossip.Meta) { m.Raft = "" })
	}
	c.n.log.Error("this node's files are damaged: it does not run on them, and asks the others for help",
		"part", c.n.mending.damage.Part, "error", c.n.mending.damage)
	c.Raft, err = c.newRaft(nil)
	return err
}

// newRaft starts raft on c.logs. Raft panics if an entry is missing or cannot be read. newRaft
// returns such a panic as an error.
func (c *consensus) newRaft(snapshots *snapshot.Store) (r *raft.Raft, err error) {
	damaged := func(err error) error {
		return c.files.RaftDamage(fmt.Errorf("%w: data folder %s is damaged: %s", err,
			c.n.opts.DataDir, datadir.HowToMend))
	}
	config := raftConfig(c.n.opts, c.n.NodeID(), c.elections)
	if err := raft.ValidateConfig(config); err != nil {
		return nil, err
	}
	defer func() {
		switch p := recover().(type) {
		case nil:
		case runtime.Error: // probably a mistake in this program
			err = fmt.Errorf("%w: data folder %s may be damaged: %s", p, c.n.opts.DataDir,
				datadir.HowToMend)
		case error:
			err = damaged(p)
		default:
			err = damaged(fmt.Errorf("%v", p))
		}
	}()
	var store raft.SnapshotStore = raft.NewDiscardSnapshotStore()
	if snapshots != nil {
		store = snapshots
	}
	r, err = raft.NewRaft(config, c.adapter, c.logs, c.overlap, store, c.transport)
	if err != nil { // raft cannot read its log, its vote or its snapshot
		return nil, damaged(errors.Join(err, c.adapter.RestoreError()))
	}
	return r, nil
}

// logFirst returns the index of the first entry in the log, or 0 if there is none or the log cannot
// be read.
func (c *consensus) logFirst() uint64 {
	first, err := c.logs.FirstIndex()
	if err != nil {
		return 0
	}
	return first
}

// lastTerm returns the term of the last log entry, or 0 if it cannot be read.
func (c *consensus) lastTerm() uint64 {
	var l raft.Log
	if err := c.logs.GetLog(c.LastIndex(), &l); err != nil {
		return 0
	}
	return l.Term
}
