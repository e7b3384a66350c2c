package raftnet

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/internal/bugs"
	"github.com/cantus-bus/cantus/internal/meter"
	"github.com/cantus-bus/cantus/internal/task"
)

const (
	// rpcQueue is how many requests may wait between the transport and raft.
	rpcQueue = 64
	// rpcsInFlight is 1, which switches pipelining off. With raft's default of 2, one failed append
	// can stop the replication to a follower forever.
	rpcsInFlight = 1 + bugs.Pipeline
	rpcTimeout   = 10 * time.Second
	connPool     = 3 // idle connections that are kept for each node
)

// Transport implements raft.Transport. It differs from raft.NetworkTransport in these points:
//
//   - Heartbeats go through raft's main loop. Raft's shortcut for them changes term and state in a
//     race with the main loop.
//   - Pre-votes are forwarded. Raft switches them off silently if a transport lacks the method.
//   - InstallSnapshot never reaches raft. A late or repeated snapshot would roll the state machine
//     back. One for a follower whose own log is longer would be sent forever. See install.go.
//   - Each request goes to the node that raft means, and to no other node at its address. See
//     requests.go.
type Transport struct {
	*raft.NetworkTransport
	locate  func(id string) (addr string, ok bool)
	rpcs    chan raft.RPC // to raft
	once    sync.Once     // for closing done
	done    chan struct{} // closed by Close
	stopped chan struct{} // closed when forwardLoop has returned
	refused prometheus.Counter
	sent    prometheus.Counter

	installs chan struct{}               // holds a token for each InstallSnapshot being answered
	answers  task.Group                  // goroutines that answer them
	install  atomic.Pointer[InstallFunc] // nil while the node is starting
	holds    *raftlog.Holds
	durable  func(index uint64) error
	ending   context.Context
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// TransportOptions are what a Transport needs from its node. All fields but Locate must be set.
type TransportOptions struct {
	Layer *Layer
	// Locate returns the current address of a node. The address in raft's configuration may be out
	// of date. It is used if Locate is nil or returns false.
	Locate func(id string) (addr string, ok bool)
	// Holds keeps the log for nodes that fetch a snapshot.
	Holds *raftlog.Holds
	// Durable waits until this node has synced its entries up to an index. See raftlog.Overlap.
	Durable func(index uint64) error
	// Ending ends when nothing should wait for other nodes any more.
	Ending  context.Context
	Log     hclog.Logger
	Metrics *meter.Set
}

// NewTransport returns a running Transport. It owns the layer and closes it.
func NewTransport(o TransportOptions) *Transport {
	// raft's transport logs each closed connection as an error; raft itself logs what matters
	quiet := hclog.NewNullLogger()
	if o.Log.IsDebug() {
		quiet = o.Log.Named("raft-net")
	}
	g := &Transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:                  o.Layer,
			MaxPool:                 connPool,
			MaxRPCsInFlight:         rpcsInFlight,
			Timeout:                 rpcTimeout,
			Logger:                  quiet,
			MsgpackUseNewTimeFormat: true,
		}),
		locate:  o.Locate,
		rpcs:    make(chan raft.RPC, rpcQueue),
		done:    make(chan struct{}),
		stopped: make(chan struct{}),
		refused: o.Metrics.Counter("raft_snapshots_refused_total",
			"Snapshots of leaders that this node could not take."),
		sent: o.Metrics.Counter("raft_snapshots_sent_total",
			"Snapshots sent to nodes that need entries from before the beginning of the log."),
		installs: make(chan struct{}, maxInstalls),
		holds:    o.Holds,
		durable:  o.Durable,
		ending:   o.Ending,
	}
	go g.forwardLoop()
	return g
}

// forwardLoop passes requests to raft, in order, until Close.
func (g *Transport) forwardLoop() {
	defer close(g.stopped)
	for {
		select {
		case rpc := <-g.NetworkTransport.Consumer():
			if !g.admit(rpc) {
				continue
			}
			select {
			case g.rpcs <- rpc:
			case <-g.done:
				return
			}
		case <-g.done:
			return
		}
	}
}

// Consumer implements raft.Transport.
func (g *Transport) Consumer() <-chan raft.RPC { return g.rpcs }

// SetHeartbeatHandler implements raft.Transport. It does nothing, so that heartbeats go through
// raft's main loop.
func (g *Transport) SetHeartbeatHandler(f func(raft.RPC)) {
	if bugs.FastHeartbeat {
		g.NetworkTransport.SetHeartbeatHandler(f)
	}
}

// ElectNow makes this node's raft start an election at once, as if a leader transferred the
// leadership to it.
func (g *Transport) ElectNow(header raft.RPCHeader) {
	rpc := raft.RPC{
		Command:  &raft.TimeoutNowRequest{RPCHeader: header},
		RespChan: make(chan raft.RPCResponse, 1),
	}
	select {
	case g.rpcs <- rpc:
	case <-g.done:
	}
}

// Close implements raft.WithClose. When it returns, nothing is sent or received any more. It may be
// called more than once.
func (g *Transport) Close() error {
	g.once.Do(func() { close(g.done) })
	err := g.NetworkTransport.Close()
	g.CloseStreams()
	<-g.stopped
	return err
}

// Await waits until all snapshots that leaders have sent are answered, for at most limit. It must
// be called after Close.
func (g *Transport) Await(limit time.Duration) { g.answers.Close(limit) }
