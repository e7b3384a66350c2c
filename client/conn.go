package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/client/internal/topics"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/internal/wire/dialer"
)

// maxSpareOut is the size in bytes of the largest write buffer that a connection keeps for reuse.
const maxSpareOut = 4 << 20

// maxSilentHeartbeats is the number of heartbeat intervals without a frame from the server after
// which a connection is closed.
const maxSilentHeartbeats = 3

// errIDsUsedUp ends a connection that has used all its request ids.
var errIDsUsedUp = errors.New("all request ids of the connection are used up")

// conn is one connection to a server after the handshake. Three goroutines serve it until fail is
// called: readLoop, writeLoop and heartbeatLoop. They never wait for a consumer or a producer:
// frames for subscriptions go to queues that the credit limits, and frames to send go to a buffer
// that the producers' inflight limits bound.
type conn struct {
	c         *Client
	addr      string
	nodeID    string
	nc        net.Conn
	r         *wire.Reader
	heartbeat time.Duration // interval between pings
	names     topics.Received
	done      chan struct{} // closed by fail
	wake      chan struct{} // holds one token: there is something to write
	leaving   atomic.Bool   // the server is going away; give it no new work
	hasLeader atomic.Bool   // the server knows a leader
	version   uint16        // protocol version
	// stream of the server; nil until the server knows it, then it never changes
	stream     atomic.Pointer[branch.Lineage]
	framesRead atomic.Uint64
	progress   atomic.Uint64 // of idle subscriptions; stored under mu

	mu struct {
		sync.Mutex
		// why the connection ended; set before done is closed
		err error
		out []byte // complete frames that are not written yet
		// last id given to a request or subscription; they share one sequence
		lastID  uint32
		pending map[uint32]pending // requests without an answer
		links   map[uint32]*link   // subscriptions
		aliases dialer.Aliases     // by topics.Table number
	}
}

// pending is a batch or a request that waits for its answer.
type pending struct {
	p   *Producer
	b   *batch
	gen uint32

	want    wire.Type  // of the reply to a request
	replied chan reply // nil for a batch; has room for the reply
	op      string     // for the errors of a request
}

// usable reports whether the connection can take new work.
func (cn *conn) usable() bool {
	select {
	case <-cn.done:
		return false
	default:
		return !cn.leaving.Load()
	}
}

// fail closes the connection and reports err to everything that waits on it. Only the first call
// has an effect.
func (cn *conn) fail(err error) {
	cn.mu.Lock()
	if cn.mu.err != nil {
		cn.mu.Unlock()
		return
	}
	cn.mu.err = fmt.Errorf("server %s: %w", cn.addr, err)
	waiting, links := cn.mu.pending, cn.mu.links
	for _, l := range links {
		l.endIdleLocked() // the read loop may still have frames
	}
	cn.mu.pending, cn.mu.links, cn.mu.out = nil, nil, nil
	err = cn.mu.err
	cn.mu.Unlock()
	_ = cn.nc.Close()
	close(cn.done)
	if !errors.Is(err, ErrClosed) {
		cn.c.log.Warn("connection lost", "server", cn.addr, "node", cn.nodeID, "cause", err)
	}
	for _, w := range waiting {
		if w.replied != nil {
			w.replied <- reply{err: err}
		}
	}
	for _, l := range links {
		l.push(item{kind: itemLost, err: err})
	}
}

// nextIDLocked returns the id for a new request.
func (cn *conn) nextIDLocked() (uint32, error) {
	if cn.mu.err != nil {
		return 0, cn.mu.err
	}
	if cn.mu.lastID == math.MaxUint32-1 { // MaxUint32 means no request
		return 0, errIDsUsedUp
	}
	cn.mu.lastID++
	return cn.mu.lastID, nil
}

// send queues the frames that add appends. It does nothing if the connection has ended.
func (cn *conn) send(add func(out []byte) []byte) {
	cn.mu.Lock()
	if cn.mu.err == nil {
		cn.mu.out = add(cn.mu.out)
	}
	cn.mu.Unlock()
	cn.wakeWriter()
}

func (cn *conn) wakeWriter() { notify(cn.wake) }

// writeLoop writes the queued frames to the socket, as many as possible at once.
func (cn *conn) writeLoop() {
	var spare []byte
	for {
		select {
		case <-cn.done:
			return
		case <-cn.wake:
		}
		cn.mu.Lock()
		buf := cn.mu.out
		cn.mu.out = spare[:0]
		cn.mu.Unlock()
		if len(buf) > 0 {
			if _, err := cn.nc.Write(buf); err != nil {
				cn.fail(err)
				return
			}
		}
		if spare = buf; cap(spare) > maxSpareOut {
			spare = nil
		}
	}
}

// heartbeatLoop pings the server and closes the connection if the server is silent for too long.
func (cn *conn) heartbeatLoop() {
	t := time.NewTicker(cn.heartbeat)
	defer t.Stop()
	var last uint64
	for silent := 0; ; {
		select {
		case <-cn.done:
			return
		case <-t.C:
		}
		if now := cn.framesRead.Load(); now != last {
			last, silent = now, 0
		} else if silent++; silent >= maxSilentHeartbeats {
			cn.fail(fmt.Errorf("no frame from the server for %v",
				time.Duration(silent)*cn.heartbeat))
			return
		}
		cn.send(func(out []byte) []byte { return wire.AppendEmpty(out, wire.TPing, 0) })
	}
}

// dial connects to a server and performs the handshake. The goroutines of the returned connection
// are not running yet.
func (c *Client) dial(caller context.Context, addr string) (*conn, error) {
	ctx, cancel := context.WithTimeout(caller, c.o.DialTimeout)
	defer cancel()
	stop := context.AfterFunc(c.ctx, cancel)
	defer stop()
	dialed, err := dialer.Connect(ctx, c.o.Dial, addr, &wire.Hello{
		MinVersion:  wire.MinVersion,
		MaxVersion:  wire.Version,
		Role:        wire.RoleClient,
		ClusterID:   c.o.ClusterID,
		Client:      c.o.Name,
		HeartbeatMS: uint32(c.o.Heartbeat.Milliseconds()),
	})
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && caller.Err() == nil && err != nil {
		late := fmt.Errorf("no answer within %v", c.o.DialTimeout)
		if errors.Is(err, dialer.ErrNoWelcome) {
			late = fmt.Errorf("%w: %w", dialer.ErrNoWelcome, late)
		}
		err = late
	}
	if err != nil {
		return nil, fmt.Errorf("server %s: %w", addr, connectError(err))
	}
	cn := &conn{
		c:    c,
		addr: addr,
		nc:   dialed.Conn,
		r:    dialed.Reader,
		done: make(chan struct{}),
		wake: make(chan struct{}, 1),
	}
	cn.mu.pending = map[uint32]pending{}
	cn.mu.links = map[uint32]*link{}
	if err := cn.onWelcome(&dialed.Welcome); err != nil {
		_ = cn.nc.Close()
		return nil, fmt.Errorf("server %s: %w", addr, err)
	}
	return cn, nil
}

// connectError returns the error of dialer.Connect, with an answer other than WELCOME as an *Error.
func connectError(err error) error {
	var answer *dialer.AnswerError
	switch {
	case !errors.As(err, &answer):
		return err
	case answer.Type == wire.TError:
		return remote("connect", answer.Refusal)
	}
	return &Error{Op: "read welcome", Code: CodeProtocol,
		Message: fmt.Sprintf("got a frame of type %v", answer.Type)}
}

// onWelcome checks that the server belongs to the right cluster, and stores what it says.
func (cn *conn) onWelcome(w *wire.Welcome) error {
	o := &cn.c.o
	if o.ClusterID != "" && w.Topology.ClusterID != o.ClusterID {
		return &Error{Op: "read welcome", Code: CodeWrongCluster,
			Message: fmt.Sprintf("want cluster %q, the server belongs to %q", o.ClusterID,
				w.Topology.ClusterID)}
	}
	cn.nodeID = w.NodeID
	cn.heartbeat = o.Heartbeat
	if ms := time.Duration(w.HeartbeatMS) * time.Millisecond; ms > 0 {
		cn.heartbeat = min(max(ms, minHeartbeat), maxHeartbeat)
	}
	cn.version = w.Version
	return cn.onTopology(&w.Topology)
}
