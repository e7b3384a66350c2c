package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/wire"
)

// conn is one connection. It has two goroutines: serve reads frames and handles them, and pump
// writes everything. Short-lived helpers answer queries, open producers, and wait for the MinSeq of
// a subscription.
//
// Lock order: none. subs, ready.mu, history.mu and replies.mu are never held together.
type conn struct {
	server  *Server
	client  stream.Client
	opts    *Options
	broker  Broker
	stream  *stream.Stream
	metrics *metrics
	log     hclog.Logger

	nc net.Conn

	// ctx ends when the connection is over. Then nc is closed. Everything that blocks watches ctx.
	ctx    context.Context
	cancel context.CancelFunc
	// leaving ends with ctx, or when the connection begins to drain. Fetches do not wait after it.
	leaving context.Context
	leave   context.CancelFunc

	// Owned by the reading goroutine.

	frames    *wire.Reader
	aliases   aliases
	peer      bool // the client is a node that forwards batches
	heartbeat time.Duration
	version   uint16 // of the protocol. Constant after the handshake; the pump reads it too

	received atomic.Uint64 // bytes read so far. If it grows, the client is alive
	// stalled is true while the reading goroutine waits for room or for the broker. The silence of
	// the client means nothing then.
	stalled          atomic.Bool
	openingProducers atomic.Int32 // OPEN_PRODUCER requests in progress. At most MaxOpenProducers
	queries          atomic.Int32 // QUERY and CALL requests in progress. At most MaxQueries
	inflight         atomic.Int64 // bytes of publishes whose acks were not written yet

	handshakeDone atomic.Bool
	// draining is true after Shutdown: publishes are refused, and GOODBYE was or will be sent.
	draining atomic.Bool
	// finishing is true when the last frame is in replies. The pump writes them and stops.
	finishing atomic.Bool
	// outputClosed is true when the pump has written its last frame. Input is dropped from then on.
	outputClosed atomic.Bool

	replies replies
	ready   readyQueue
	history historyReader
	wake    chan struct{} // capacity 1: the pump has something to do
	room    chan struct{} // capacity 1: the reading goroutine should check hasRoom again

	subs struct {
		sync.Mutex
		byID map[uint32]*subscription // Invariant: at most opts.MaxSubscriptions
	}

	pumpDone chan struct{}
	helpers  sync.WaitGroup
}

func newConn(s *Server, nc net.Conn) *conn {
	c := &conn{
		server:   s,
		opts:     &s.opts,
		broker:   s.opts.Broker,
		stream:   s.opts.Broker.Stream(),
		metrics:  s.metrics,
		nc:       nc,
		client:   stream.Client{Protocol: "binary", Addr: nc.RemoteAddr().String()},
		log:      s.opts.Logger.With("client", nc.RemoteAddr()),
		wake:     make(chan struct{}, 1),
		room:     make(chan struct{}, 1),
		pumpDone: make(chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	c.leaving, c.leave = context.WithCancel(c.ctx)
	c.frames = wire.NewReader(countingReader{c}, wire.MaxHandshakeFrame)
	c.aliases.table = c.stream.Table()
	c.subs.byID = make(map[uint32]*subscription)
	return c
}

// countingReader reads from the connection and counts the bytes, once per system call.
type countingReader struct{ c *conn }

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.c.nc.Read(p)
	r.c.received.Add(uint64(n))
	r.c.metrics.bytesIn.Add(float64(n))
	return n, err
}

// serve runs the connection until it ends.
func (c *conn) serve() {
	defer c.server.remove(c)
	unhook := context.AfterFunc(c.ctx, func() { c.nc.Close() })
	defer unhook()
	defer c.nc.Close()
	defer c.cancel()

	welcome, err := c.handshake()
	if err != nil {
		close(c.pumpDone)
		c.refuse(err)
		return
	}
	c.replies.add(0, func(dst []byte) []byte { return append(dst, welcome.frame...) })
	c.handshakeDone.Store(true)
	go c.pump(welcome.topology)
	c.end(c.readFrames())
	c.release()
}

// end ends the connection after readFrames returned err. If the client caused the error, it gets an
// ERROR frame first.
func (c *conn) end(err error) {
	e := c.clientFault(err)
	if e == nil {
		c.cancel()
		<-c.pumpDone
		return
	}
	c.log.Info("connection ended for an error of the client", "error", e)
	c.replyError(0, e)
	c.finish()
	<-c.pumpDone
	linger(c.nc, c.opts.Linger)
}

// clientFault returns the error that the client gets for err, and counts it. It returns nil if the
// client closed the connection, the network failed, or the server ended the connection itself.
func (c *conn) clientFault(err error) *wire.Error {
	if c.outputClosed.Load() || c.ctx.Err() != nil {
		return nil
	}
	e := WireError(err)
	switch {
	case e != nil:
	case errors.Is(err, io.ErrUnexpectedEOF):
		c.metrics.cutShort.Inc()
		e = protocolError("connection ended within a frame")
	default:
		c.log.Debug("connection closed", "reason", err)
		return nil
	}
	c.metrics.protocolError(e.Code)
	return e
}

// finish makes the pump write the replies and stop.
func (c *conn) finish() {
	c.finishing.Store(true)
	c.signal()
}

// release frees everything that the connection holds. The caller must have stopped the pump.
func (c *conn) release() {
	c.cancel()
	c.helpers.Wait() // they end with c.ctx
	c.history.stop()
	c.frames.Close()
	c.replies.close()
	c.metrics.inflight.Sub(float64(c.inflight.Swap(0)))
	c.closeSubscriptions()
}

// drain starts the graceful end of the connection. Shutdown calls it.
func (c *conn) drain() {
	c.draining.Store(true)
	c.leave()
	// handshakeDone is read after draining is set. So either the handshake is canceled here, or
	// the pump starts and sees draining.
	if !c.handshakeDone.Load() {
		c.cancel()
	}
	c.signal()
}

// signal wakes the pump. It never blocks.
func (c *conn) signal() { task.Kick(c.wake) }

// writeLast writes the last frame of a connection that has no pump, and waits until the client has
// closed the connection. Each of the two takes at most limit.
func writeLast(nc net.Conn, frame []byte, limit time.Duration) {
	nc.SetWriteDeadline(time.Now().Add(limit))
	if _, err := nc.Write(frame); err != nil {
		return
	}
	linger(nc, limit)
}

// linger closes the sending half of nc and drops input until the client closes the connection, or
// until limit is over. If nc were closed at once while there is unread input, the connection would
// be reset, and the reset can reach the client before the last frame.
func linger(nc net.Conn, limit time.Duration) {
	half, ok := nc.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	nc.SetReadDeadline(time.Now().Add(limit))
	io.Copy(io.Discard, nc)
}
