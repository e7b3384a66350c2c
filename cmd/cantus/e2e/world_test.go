package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/loopback"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/tipstore"
	"github.com/cantus-bus/cantus/transport"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// waitLimit is the limit of every wait for something that must happen. It is long because the
// machine may be busy. No test measures time.
const waitLimit = 60 * time.Second

// smallTip is the smallest tip with which a subscription can resume after a short sleep. It wraps
// after 8 MiB.
var smallTip = tipstore.Options{SizeBytes: 8 << 20, ChunkBytes: 2 << 20}

// wholeTip is large enough for everything that a test publishes.
var wholeTip = tipstore.Options{SizeBytes: 1 << 30, ChunkBytes: 8 << 20}

// fullSize reports whether the cases run at their full size.
func fullSize() bool { return os.Getenv("CANTUS_E2E_LONG") != "" }

// world is a cluster with clients. Only the test goroutine may call its methods, unless their
// comment says that they are safe for concurrent use.
type world struct {
	testing.TB
	ctx      context.Context
	cluster  *clustertest.Cluster
	addrs    []string // client addresses of the nodes
	ledger   *ledger
	tip      tipstore.Options       // tip of nodes that start from now on
	change   func(*cluster.Options) // sets further options of nodes; may be nil
	replicas map[int]bool           // members that never vote
	history  bool                   // nodes keep history, so that no message is ever gone

	mu sync.RWMutex // locked for writing while nodes stop and start
	// ports has the client and control plane addresses by node id. A restarted node uses the same.
	ports map[string][2]string
}

// start starts n nodes. change may set options before; it may be nil.
func start(t testing.TB, n int, change func(*world)) *world {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real nodes")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*waitLimit)
	t.Cleanup(cancel)
	w := &world{
		TB:       t,
		ctx:      ctx,
		ledger:   newLedger(t),
		tip:      smallTip,
		ports:    map[string][2]string{},
		replicas: map[int]bool{},
	}
	if change != nil {
		change(w)
	}
	w.cluster = clustertest.Start(t, n, clustertest.Options{Configure: w.configure, Serve: w.serve})
	for _, m := range w.cluster.Members {
		w.addrs = append(w.addrs, w.ports[m.NodeID()][0])
	}
	w.shareAddrs()
	return w
}

// keepHistory makes nodes keep history, with windows that are much smaller than the tip.
func keepHistory(w *world) {
	w.history = true
	w.change = func(o *cluster.Options) {
		o.Stream.History = &stream.HistoryOptions{}
		o.History = cluster.HistoryPolicy{
			WindowBytes:        512 << 10,
			PlanWindows:        3,
			StoresPerPartition: 4,
		}
	}
}

// withAndWithoutHistory runs a case twice: with only the tip, and with nearly the whole stream in
// history.
func withAndWithoutHistory(t *testing.T, run func(t *testing.T, change func(*world))) {
	t.Parallel()
	t.Run("tip", func(t *testing.T) { t.Parallel(); run(t, func(*world) {}) })
	t.Run("history", func(t *testing.T) { t.Parallel(); run(t, keepHistory) })
}

// planNow makes the leader plan the sealed windows, if history is kept. It ignores an error, since
// the leader may change meanwhile.
func (w *world) planNow() {
	w.Helper()
	if !w.history {
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, waitLimit)
	defer cancel()
	if _, err := w.cluster.Leader().PlanNow(ctx); err != nil {
		w.Logf("plan: %v", err)
	}
}

// wantHistoryRead checks that some node has read history for a reader.
func (w *world) wantHistoryRead() {
	w.Helper()
	read := uint64(0)
	for _, m := range w.cluster.Running() {
		read += m.Stream().HistoryStatus().ReadMessages
	}
	if read == 0 {
		w.Error("no reader read from history: the test does not cover it")
	}
}

func (w *world) configure(i int, o *cluster.Options) {
	o.Stream.Tip = w.tip
	o.Replica = w.replicas[i]
	if w.change != nil {
		w.change(o)
	}
}

// serve starts the data plane and the control plane of a node. A restarted node gets the addresses
// that it had before.
func (w *world) serve(n *cluster.Node) (addr string, stop func(), err error) {
	at, known := w.ports[n.NodeID()]
	if !known {
		if at, err = freePair(); err != nil {
			return "", nil, err
		}
		w.ports[n.NodeID()] = at
	}
	data, err := net.Listen("tcp", at[0])
	if err != nil {
		return "", nil, err
	}
	control, err := net.Listen("tcp", at[1])
	if err != nil {
		return "", nil, fmt.Errorf("%w (close: %v)", err, data.Close())
	}
	s := transport.NewServer(transport.Options{Broker: n, Progress: 20 * time.Millisecond})
	h := httpapi.NewServer(httpapi.Options{Node: n})
	var loops sync.WaitGroup
	loops.Go(func() { report(w, "serve data", s.Serve(data)) })
	loops.Go(func() { report(w, "serve control", h.Serve(control)) })
	return data.Addr().String(), func() {
		report(w, "close data", s.Close())
		report(w, "close control", h.Close())
		loops.Wait()
	}, nil
}

func report(t testing.TB, what string, err error) {
	if err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func freePair() (pair [2]string, err error) {
	addrs, err := loopback.Addrs(len(pair))
	copy(pair[:], addrs)
	return pair, err
}

// shareAddrs sets the addresses that the nodes tell each other.
func (w *world) shareAddrs() {
	for _, m := range w.cluster.Running() {
		at := w.ports[m.NodeID()]
		m.SetAddrs(at[0], at[1])
	}
}

// kill stops a node like a crash.
func (w *world) kill(m *clustertest.Member) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cluster.Crash(m)
}

// close stops a node gracefully.
func (w *world) close(m *clustertest.Member) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cluster.Close(m)
}

// restart starts a stopped node again, with the same data folder.
func (w *world) restart(m *clustertest.Member) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cluster.Restart(m)
	w.shareAddrs()
}

// add starts another node.
func (w *world) add(replica bool) *clustertest.Member {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicas[len(w.cluster.Members)] = replica
	m := w.cluster.Add()
	w.shareAddrs()
	w.addrs = append(w.addrs, w.ports[m.NodeID()][0])
	return m
}

// join adds a node and waits until it is a voter or, for a read replica, a member.
func (w *world) join(replica bool) {
	w.Helper()
	m := w.add(replica)
	w.eventually("the new node to be a member", func() bool {
		for _, n := range w.cluster.Leader().Topology().Nodes {
			if n.ID == m.NodeID() && (n.Voter || replica) {
				return true
			}
		}
		return false
	})
}

// someAddr returns the client address of a random node. It is safe for concurrent use.
func (w *world) someAddr(r *rand.Rand) string {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.addrs[r.IntN(len(w.addrs))]
}

// restartAll kills all nodes at once and starts them again.
func (w *world) restartAll() {
	w.Helper()
	all := w.cluster.Running()
	for _, m := range all {
		w.kill(m)
	}
	for _, m := range all {
		w.restart(m)
	}
	w.cluster.Leader()
}

// changeLeader hands the leadership over, or kills the leader and restarts it after another node
// has become the leader.
func (w *world) changeLeader(kill bool) {
	w.Helper()
	if dead := w.dropLeader(kill); dead != nil {
		w.restart(dead)
		w.cluster.Leader()
	}
}

// dropLeader hands the leadership over, or kills the leader and returns it. It waits for a new
// leader.
func (w *world) dropLeader(kill bool) (dead *clustertest.Member) {
	w.Helper()
	old := w.cluster.Leader()
	if kill {
		w.kill(old)
		w.cluster.Leader()
		return old
	}
	ctx, cancel := context.WithTimeout(w.ctx, waitLimit)
	defer cancel()
	if err := old.TransferLeader(ctx, ""); err != nil {
		w.Logf("transfer: %v", err) // there may have been another election before
	}
	w.cluster.Leader()
	return nil
}

// oldest returns the oldest seq that the tips of all nodes still have. It is safe for concurrent
// use.
func (w *world) oldest() (seq uint64) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, m := range w.cluster.Running() {
		first, _ := m.Stream().Tip().Bounds()
		seq = max(seq, first)
	}
	return seq
}

// connect returns a client that knows all nodes. It is safe for concurrent use.
func (w *world) connect(change ...func(*client.Options)) *client.Client {
	w.Helper()
	o := client.Options{
		Servers:      w.addrs,
		ConnectWait:  waitLimit,
		RetryTimeout: waitLimit,
		Heartbeat:    500 * time.Millisecond,
	}
	for _, c := range change {
		c(&o)
	}
	c, err := client.Connect(w.ctx, o)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = c.Close() })
	return c
}

// must fails the test if err is not nil.
func (w *world) must(err error) {
	w.Helper()
	must.Do(w, err)
}

// eventually waits until ok returns true.
func (w *world) eventually(what string, ok func() bool) {
	w.Helper()
	must.Eventually(w, what, ok)
}
