package transport

import (
	"time"

	"github.com/cantus-bus/cantus/internal/wire"
)

// pump writes everything that a connection sends. It runs on one goroutine and owns the opened
// subscriptions.
//
// In each turn, the pump gathers frames of the ready subscriptions: at most one DATA frame of each,
// and about writeBatch bytes in all. Then it takes the replies, and writes these first. It sleeps
// when there is nothing to send.
type pump struct {
	c   *conn
	out outgoing

	// round is the list of ready subscriptions. round[next:] are still to be served.
	round []*subscription
	next  int

	// awake are the subscriptions that the next tick looks at: see progress.go.
	awake    []*subscription
	idle     int    // number of idle subscriptions
	idleMark uint64 // seq of the last PROGRESS with id 0

	spare    []byte // the buffer for replies.take
	seen     seen
	names    []wire.TopicName
	now      time.Time // when this turn began
	topology uint64    // number of the last topology that was sent
	goodbye  bool      // GOODBYE was sent

	clock clock
}

// pump runs until the connection is over. topology is the number of the topology in WELCOME.
func (c *conn) pump(topology uint64) {
	defer close(c.pumpDone)
	p := &pump{c: c, topology: topology, now: time.Now()}
	p.out.pool = &c.server.buffers
	p.clock.start(p)
	defer p.clock.stop()
	defer p.out.park()
	defer p.out.release()
	for p.turn() {
	}
}

// turn gathers and writes once. It returns false at the end of the connection.
func (p *pump) turn() bool {
	p.now = time.Now()
	p.out.reset()
	last := p.c.finishing.Load() // before the replies are taken, so that they have the last frame
	if !last {
		if !p.clock.check(p) {
			return false
		}
		p.serveReady()
		p.sendTopology()
		p.sendGoodbye()
	}
	replies, cost := p.c.replies.take(p.spare)
	wrote := p.out.start(replies)
	if wrote && !p.write() {
		return false
	}
	p.out.release()
	p.keep(replies)
	p.c.settleBytes(cost)
	p.c.madeRoom()
	return !last && p.goOn(wrote)
}

// goOn decides what follows a turn. It returns false at the end of the connection.
func (p *pump) goOn(wrote bool) bool {
	switch {
	case p.goodbye && p.drained():
		p.leave()
		return false
	case wrote || p.more():
		return p.c.ctx.Err() == nil
	}
	return p.sleep()
}

// keep makes the buffer of the written replies the next spare one, unless it is too large.
func (p *pump) keep(replies []byte) {
	if replies != nil {
		p.spare = replies
	}
	if cap(p.spare) > keepReplies {
		p.spare = nil
	}
}

// sleep waits until there is something to do. A sleeping connection holds no write buffer.
func (p *pump) sleep() bool {
	p.out.park()
	select {
	case <-p.c.wake:
	case <-p.clock.timer.C:
		p.clock.fired = true
	case <-p.c.ctx.Done():
		return false
	}
	return true
}

// more reports whether subscriptions wait for their turn.
func (p *pump) more() bool { return p.next < len(p.round) || !p.c.ready.empty() }

// serveReady gives each ready subscription one turn, until writeBatch bytes are gathered. No
// subscription is served twice in a write, because its first view must be released before the next
// read.
func (p *pump) serveReady() {
	if p.next == len(p.round) {
		p.round, p.next = p.c.ready.take(p.round), 0
	}
	for p.next < len(p.round) && p.out.bytes < writeBatch {
		s := p.round[p.next]
		p.round[p.next] = nil
		p.next++
		s.queued.Store(false)
		p.serve(s)
	}
}

// sendTopology adds the newest topology, if the client has an older one.
func (p *pump) sendTopology() {
	if t := p.c.server.topology.Load(); t != nil && t.number > p.topology {
		p.topology = t.number
		if p.c.ignoresBranches(t.branches) {
			// The node has learned only now that its stream was restored. The client gets the
			// reason when it connects again.
			p.c.cancel()
			return
		}
		p.out.own = append(p.out.own, t.frames[p.c.version]...)
		p.c.metrics.frameOut[wire.TTopology].Inc()
	}
}

func (p *pump) sendGoodbye() {
	if !p.goodbye && p.c.draining.Load() {
		p.goodbye = true
		p.sendEmpty(wire.TGoodbye)
	}
}

// sendEmpty adds a frame without a body.
func (p *pump) sendEmpty(t wire.Type) {
	p.out.own = wire.AppendEmpty(p.out.own, t, 0)
	p.c.metrics.frameOut[t].Inc()
}

// drained reports whether the answers to all batches, producers and queries were sent. The reading
// goroutine counts a batch before it checks draining, and a producer or a query is counted until
// its answer is queued. So none of them can be missed here.
func (p *pump) drained() bool {
	return p.c.inflight.Load() == 0 && p.c.openingProducers.Load() == 0 &&
		p.c.queries.Load() == 0 && p.c.replies.size() == 0
}

// leave ends the subscriptions and closes the sending half of the connection. The reading goroutine
// drops what the client still sends until it notices that.
func (p *pump) leave() {
	p.out.reset()
	p.c.history.stop()
	p.endAll(coded(wire.CodeShutdown, "this node is shutting down: resume on another one"))
	if p.out.start(nil) && !p.write() {
		return
	}
	p.out.release()
	p.c.outputClosed.Store(true)
	half, ok := p.c.nc.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		p.c.cancel()
		return
	}
	p.c.nc.SetReadDeadline(time.Now().Add(p.c.opts.Linger))
}
