package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/cluster/checkpoints"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/exchange"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/processor"
)

// stateWait is how long a client waits for this node to fetch a state. Then it tries another node.
const stateWait = 5 * time.Second

// openStates opens the folder with the files of checkpoints. Nodes without history have it too.
func (n *Node) openStates() (*checkpoints.Store, error) {
	o := checkpoints.Options{
		FS:      placeOf(&n.opts).HistoryFS,
		Dir:     filepath.Join(n.opts.DataDir, datadir.CheckpointDir),
		Cluster: statesNode{n},
		Log:     n.log,
		Now:     n.opts.clock,
	}
	if h := n.opts.Stream.History; h != nil {
		o.ScrubInterval, o.ScrubRate, o.WriteRate = h.ScrubInterval, h.ScrubRate, h.RewriteRate
	}
	return checkpoints.Open(o)
}

// keepStates fetches and removes files of checkpoints until ctx ends. A node that does not run on
// its files leaves them alone.
func (n *Node) keepStates(ctx context.Context) {
	if n.mending == nil {
		n.states.Run(ctx)
	}
}

// WriteState implements transport.Broker.
func (n *Node) WriteState(ctx context.Context, sum processor.Sum, size, offset uint64,
	data []byte) (uint64, error) {
	next, err := n.states.Write(ctx, checkpoints.File{Sum: sum, Size: size}, offset, data)
	switch {
	case errors.Is(err, checkpoints.ErrWrongSum):
		return 0, stream.Refuse(fsm.WrongSum, "it must not change while it is saved")
	case errors.Is(err, checkpoints.ErrNoRoom):
		return 0, stream.Refuse(fsm.DiskFull, "%v", err)
	}
	return next, unavailable(err)
}

// SpreadState implements transport.Broker.
func (n *Node) SpreadState(ctx context.Context, sum processor.Sum, size uint64) error {
	f := checkpoints.File{Sum: sum, Size: size}
	if !n.states.Has(f) {
		return stream.Refuse(fsm.Unavailable, "this node has no state %v of %d bytes: upload it",
			sum, size)
	}
	if err := n.Barrier(ctx); err != nil { // a node that lags may not know the voters
		return unavailable(err)
	}
	return unavailable(n.states.Spread(ctx, f, n.raft.voters))
}

// ReadState implements transport.Broker.
func (n *Node) ReadState(ctx context.Context, sum processor.Sum, size, offset uint64,
	p []byte) error {
	ctx, cancel := context.WithTimeout(ctx, stateWait)
	defer cancel()
	return unavailable(n.states.ReadAt(ctx, checkpoints.File{Sum: sum, Size: size}, offset, p))
}

// unavailable returns an error as a refusal that sends the client to another node.
func unavailable(err error) error {
	if err == nil {
		return nil
	}
	return stream.Refuse(fsm.Unavailable, "%v", err)
}

// supplyStates returns a function that reports whether a node has the files that a voter needs, and
// makes it fetch them if not. The function is not safe for concurrent use.
func (n *Node) supplyStates(ctx context.Context) func(id string) bool {
	newcomers, logged := n.states.Newcomers(), map[string]bool{}
	return func(id string) bool {
		ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
		defer cancel()
		err := newcomers.Supply(ctx, id)
		if err != nil && !logged[id] {
			logged[id] = true
			n.log.Info("a node gets no vote until it has the files of checkpoints", "error", err)
		}
		return err == nil
	}
}

// handOverStates waits until a majority of the other voters has each file that the node id has. It
// does nothing if that node does not answer: then its copies are lost anyway.
func (n *Node) handOverStates(ctx context.Context, id string) error {
	named := statesNode{n}.Named()
	if len(named) == 0 {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	list, _ := n.files.list(asking, id)
	whole := map[string]bool{}
	for _, f := range list.Checkpoints {
		whole[f.SHA256] = !f.Missing && !f.Damaged
	}
	others := func() []string {
		return slices.DeleteFunc(n.raft.voters(), func(v string) bool { return v == id })
	}
	for _, f := range named {
		if !whole[f.Sum.String()] {
			continue
		}
		if err := n.states.Spread(ctx, f, others); err != nil {
			return fmt.Errorf("cluster: remove node %s: it has a checkpoint that the others lack: %w",
				id, err)
		}
	}
	return nil
}

// statesNode implements checkpoints.Cluster.
type statesNode struct{ *Node }

func (n statesNode) Named() []checkpoints.File {
	return checkpoints.Named(n.stream.Machine().Processors())
}

func (n statesNode) LogTime() int64 { return n.stream.Machine().LastTime() }

func (n statesNode) HasRoom(bytes uint64) bool {
	free, least := n.disk.free.Load(), n.opts.MinFreeBytes
	return free < 0 || least <= 0 || free-int64(bytes) >= least
}

func (n statesNode) Fetch(ctx context.Context, f checkpoints.File) error {
	return n.files.newFetcher(nil).Checkpoint(ctx, n.states, f)
}

func (n statesNode) Hold(ctx context.Context, id string, f checkpoints.File) (bool, error) {
	if id == n.NodeID() {
		return n.states.Hold(ctx, f)
	}
	addr, ok := n.raftAddrOf(id)
	if !ok {
		return false, errors.New("gossip does not know it")
	}
	return n.files.client.Hold(ctx, exchange.Peer{ID: id, Addr: addr}, f)
}
