package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/client/internal/retry"
	"github.com/cantus-bus/cantus/internal/wire"
)

// opOpen is the operation in the errors of Client.Producer.
const opOpen = "open producer"

// openTimeout limits one attempt to open a producer.
const openTimeout = 5 * time.Second

// A producer checks its deadlines at intervals between maintainMin and maintainMax.
const (
	maintainMin = 5 * time.Millisecond
	maintainMax = time.Second
)

// openFirst opens the producer for the first time. It retries until ctx ends or RetryTimeout has
// passed.
func (p *Producer) openFirst(ctx context.Context) error {
	caller := ctx
	if p.o.RetryTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.o.RetryTimeout)
		defer cancel()
	}
	var cause error // of the last attempt that ctx did not end: it says more
	for try := 0; ; try++ {
		_, changed := p.c.watch()
		err := p.connect(ctx)
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		var e *Error
		tooMany := errors.As(err, &e) && e.Code == CodeTooManyProducers
		if err == nil || tooMany || errors.Is(err, ErrClosed) || errors.Is(err, ErrWrongCluster) {
			return err
		}
		if retry.Sleep(ctx, retry.Backoff(try), changed) != nil {
			return p.notOpened(caller, cause)
		}
		if p.c.ctx.Err() != nil {
			return ErrClosed
		}
	}
}

// notOpened returns the error of openFirst after its time is over. err is that of the last attempt.
func (p *Producer) notOpened(caller context.Context, err error) error {
	if caller.Err() != nil {
		return withContextError(caller, err)
	}
	return &Error{Op: opOpen, Code: CodeUnavailable, Cause: gaveUp(p.o.RetryTimeout, err)}
}

// retryState is the state of maintain between attempts to connect.
type retryState struct {
	tries int       // attempts since the last success, whatever their results
	acks  uint64    // acks at the last attempt
	next  time.Time // earliest time of the next attempt
}

// topologyChanged brings the next attempt forward, because there may be a new leader.
func (t *retryState) topologyChanged(now time.Time) {
	soon := now.Add(retry.Jitter(retry.MaxTopologyPause))
	if t.next.Before(now) || t.next.After(soon) {
		t.next = soon
	}
}

// maintain checks deadlines and keeps the producer connected to the leader, until the producer
// fails or is closed.
func (p *Producer) maintain() {
	var t retryState
	for p.alive() {
		topology, changed := p.c.watch()
		p.expire()
		timer := time.NewTimer(p.reconnectIfDue(&t, &topology))
		select {
		case <-p.wake:
		case <-timer.C:
		case <-p.connDone():
		case <-changed:
			t.topologyChanged(time.Now())
		case <-p.ctx.Done():
			p.mu.Lock()
			p.failLocked(fmt.Errorf("producer: %w", ErrClosed))
			p.mu.Unlock()
		}
		timer.Stop()
	}
}

// runCallbacks reports outcomes until the producer has failed or was closed and every outcome is
// reported.
func (p *Producer) runCallbacks() {
	for p.alive() {
		<-p.callbackWake
		p.deliver()
	}
	p.deliver()
}

// alive reports whether the producer can still publish. When it returns false, every message has an
// outcome.
func (p *Producer) alive() bool { return p.failure() == nil }

// failure returns why the producer can no longer publish, or nil.
func (p *Producer) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.err
}

// connDone returns a channel that is closed when the connection ends. It returns nil if that is
// known already.
func (p *Producer) connDone() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.conn == nil || !p.mu.conn.usable() {
		return nil
	}
	return p.mu.conn.done
}

// deliver reports the outcomes of settled batches.
func (p *Producer) deliver() {
	for {
		p.mu.Lock()
		list := p.mu.settled
		p.mu.settled = nil
		p.mu.delivering = len(list) > 0
		p.mu.Unlock()
		if len(list) == 0 {
			return
		}
		for _, b := range list {
			if p.o.OnAck != nil {
				p.o.OnAck(b.ack)
			}
			b.runCallbacks()
		}
		p.mu.Lock()
		for _, b := range list {
			p.releaseLocked(b)
		}
		p.sendIfReadyLocked()
		p.mu.Unlock()
	}
}

// deadlineLocked returns the time at which the oldest message without an outcome is given up. Zero
// means never.
func (p *Producer) deadlineLocked() time.Time {
	switch {
	case p.o.RetryTimeout < 0:
	case len(p.mu.queue) > 0:
		return p.mu.queue[0].began.Add(p.o.RetryTimeout)
	case p.mu.current != nil && p.mu.current.count() > 0:
		return p.mu.current.began.Add(p.o.RetryTimeout)
	}
	return time.Time{}
}

// expire gives up the messages that have been retried for too long.
func (p *Producer) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.opening == newNumbers {
		p.roomChangedLocked() // the callers of queueAtomic check their own deadlines
	}
	d := p.deadlineLocked()
	if d.IsZero() || time.Now().Before(d) {
		return
	}
	cause := p.whyGiveUpLocked()
	if len(p.mu.queue) > 0 || p.o.StopOnGiveUp {
		p.abandonLocked(cause)
	}
	if d := p.deadlineLocked(); !d.IsZero() && !time.Now().Before(d) {
		p.dropCurrentLocked(cause)
	}
}

// whyGiveUpLocked returns the cause for messages whose RetryTimeout has passed.
func (p *Producer) whyGiveUpLocked() error {
	return gaveUp(p.o.RetryTimeout, cmp.Or(p.mu.lastFailure, errors.New("no answer from the server")))
}

// reconnectIfDue connects to the best node if that is necessary and the pause is over. It returns
// how long to wait before the next check.
func (p *Producer) reconnectIfDue(t *retryState, topology *Topology) time.Duration {
	p.mu.Lock()
	resendCause, cn, acks := p.mu.resendCause, p.mu.conn, p.mu.acks
	deadline := p.deadlineLocked()
	p.mu.Unlock()
	idle := min(max(p.o.RetryTimeout/8, maintainMin), maintainMax)
	if p.o.RetryTimeout < 0 {
		idle = maintainMax
	}
	healthy := resendCause == nil && cn != nil && cn.usable()
	if healthy && (topology.LeaderID == "" || topology.LeaderID == cn.nodeID) {
		if time.Since(t.next) > retry.MaxBackoff {
			// the connection has been good for a while, not just until the next refusal
			t.tries = 0
		}
		return idle
	}
	if wait := time.Until(t.next); wait > 0 {
		return min(wait, idle)
	}
	ctx, cancel := p.ctx, context.CancelFunc(func() {})
	if !deadline.IsZero() {
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(maintainMin))
	}
	defer cancel()
	if err := p.connect(ctx); err != nil {
		p.connectFailed(err)
	}
	// Only an ack resets the pause: a server that keeps refusing is retried as slowly as one that
	// does not answer.
	if acks != t.acks {
		t.tries, t.acks = 0, acks
	}
	t.next = time.Now().Add(min(retry.Backoff(t.tries), idle))
	t.tries++
	return min(time.Until(t.next), idle)
}

// connectFailed stores why there is no connection, for the errors of waiting messages. The producer
// fails if all servers belong to another cluster, because then there will never be a connection.
func (p *Producer) connectFailed(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.resendCause, p.mu.lastFailure = err, err
	if errors.Is(err, ErrWrongCluster) {
		p.failLocked(fmt.Errorf("publish: %w", err))
	}
}

// connect connects to the leader, or to another node, which forwards to the leader. It opens the
// producer if necessary and sends everything that has no outcome, in order. It changes nothing if
// the current connection works and the leader cannot be reached.
func (p *Producer) connect(ctx context.Context) error {
	p.mu.Lock()
	if p.mu.err != nil { // opening the id now would fence another producer
		defer p.mu.Unlock()
		return p.mu.err
	}
	old, need := p.mu.conn, p.mu.opening
	avoid := p.avoidLocked()
	p.mu.Unlock()
	cn, err := p.c.connForPublish(ctx, avoid)
	if err != nil {
		return err
	}
	var opened wire.ProducerOpened
	if err = p.checkStream(cn.stream.Load()); err == nil && need != noOpening {
		opened, err = p.open(ctx, cn)
	}
	if err != nil {
		avoid.Add(cn.addr)
		return cn.sayWhy(ctx, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil || need != p.mu.opening {
		return p.mu.err
	}
	if old != nil && old.usable() && p.mu.resendCause == nil && need == noOpening &&
		cn.nodeID != p.c.Topology().LeaderID {
		return nil
	}
	if !p.openedLocked(need, &opened) {
		return p.mu.err
	}
	if p.mu.stream == nil {
		p.mu.stream = cn.stream.Load()
	}
	p.sendAllLocked(cn)
	return nil
}

// avoidLocked returns the addresses to try last. There are none while the current connection works.
func (p *Producer) avoidLocked() *retry.Avoided {
	old := p.mu.conn
	if old != nil && p.mu.resendCause == nil && old.usable() {
		return new(retry.Avoided)
	}
	if p.mu.acks != p.avoidSince {
		p.avoid, p.avoidSince = nil, p.mu.acks
	}
	if old != nil {
		p.avoid.Add(old.addr)
	}
	return &p.avoid
}

// sendAllLocked starts a new generation on cn: it sends everything that has no outcome.
func (p *Producer) sendAllLocked(cn *conn) {
	if p.mu.conn != nil {
		p.mu.conn.forget(p)
		p.relinked.Add(1)
	}
	p.mu.conn, p.mu.resendCause = cn, nil
	p.mu.gen++
	for _, b := range p.mu.queue {
		if !b.settled {
			p.sendLocked(b)
		}
	}
	p.sendIfReadyLocked()
}
