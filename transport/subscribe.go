package transport

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

// openRequest is a valid SUBSCRIBE.
type openRequest struct {
	stream.ReaderOptions
	prev   uint64
	minSeq uint64
	wait   time.Duration // for minSeq
}

// subscribe opens a subscription. If it has to wait for its MinSeq, a helper opens it later. An
// error that concerns only the subscription does not end the connection.
func (c *conn) subscribe(f wire.Frame) error {
	if f.ID == 0 {
		return protocolError("subscription 0: ids begin at 1")
	}
	req, err := wire.DecodeSubscribe(f.Body)
	if err != nil && !wire.IsFilterError(err) {
		return malformed(f.Type, err)
	}
	var filters topic.Filters
	if err == nil {
		filters, err = c.checkSubscribe(&req)
	}
	if err != nil {
		c.ended(f.ID, wireErrorOr(err, wire.CodeBadFilter))
		return nil
	}
	s := &subscription{conn: c, id: f.ID}
	s.credit.Store(int64(min(req.Credit, math.MaxInt64)))
	if err := c.register(s); err != nil {
		if errors.Is(err, errDuplicate) {
			return protocolError("subscription %d is open already", f.ID)
		}
		c.ended(f.ID, WireError(err))
		return nil
	}
	c.begin(s, openRequest{
		ReaderOptions: stream.ReaderOptions{
			Filters: filters,
			Start:   req.Start,
			Value:   req.Value,
			Wake:    s.wake,
			Client:  &c.client,
		},
		prev:   req.Prev,
		minSeq: req.MinSeq,
		wait:   min(time.Duration(req.WaitMS)*time.Millisecond, maxSeqWait),
	})
	return nil
}

// checkSubscribe returns the filters, or an error if the node does not accept the subscription.
func (c *conn) checkSubscribe(req *wire.Subscribe) (topic.Filters, error) {
	filters, err := topic.ParseFilters(req.Filters)
	if err != nil {
		return nil, err
	}
	if c.draining.Load() {
		return nil, shuttingDown()
	}
	return filters, checkCaughtUp(c.broker, req.MinSeq)
}

var errDuplicate = errors.New("duplicate subscription")

// register adds s to subs. It returns errDuplicate if the id is in use, and a *wire.Error if the
// connection has too many subscriptions.
func (c *conn) register(s *subscription) error {
	c.subs.Lock()
	defer c.subs.Unlock()
	if _, taken := c.subs.byID[s.id]; taken {
		return errDuplicate
	}
	if len(c.subs.byID) >= c.opts.MaxSubscriptions {
		e := coded(wire.CodeTooManySubscriptions,
			"this connection has reached its limit of %d subscriptions: "+
				"end one, open another connection, or raise limits.subscriptions",
			c.opts.MaxSubscriptions)
		e.Detail = uint64(c.opts.MaxSubscriptions)
		return e
	}
	c.subs.byID[s.id] = s
	return nil
}

// begin opens the reader at once if the node has applied minSeq, so that the subscription sees
// everything that this connection publishes next. Otherwise a helper waits for minSeq.
func (c *conn) begin(s *subscription, o openRequest) {
	if o.minSeq <= c.stream.Machine().LastSeq() {
		c.open(s, o)
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, o.wait)
	s.stopWait = cancel
	c.helpers.Go(func() {
		defer cancel()
		err := waitSeq(ctx, c.broker, o.minSeq, o.wait)
		if err == nil {
			c.open(s, o)
			return
		}
		c.forget(s)
		if s.canceled.Load() {
			err = &wire.Error{}
		}
		c.ended(s.id, WireError(err))
	})
}

// open opens the reader and hands the subscription to the pump. SUBSCRIBED is queued before the
// subscription is ready. The pump takes the ready subscriptions before the replies, and writes the
// replies first, so the client gets SUBSCRIBED before the first DATA.
func (c *conn) open(s *subscription, o openRequest) {
	r, err := c.stream.OpenReader(o.ReaderOptions)
	if err != nil {
		c.forget(s)
		c.ended(s.id, wireErrorOr(err, wire.CodeInternal))
		return
	}
	oldest, _ := c.stream.Bounds()
	answer := wire.Subscribed{Next: r.Next(), Head: r.Head(), Oldest: oldest}
	s.reader, s.prev, s.mark, s.marked = r, o.prev, answer.Next-1, true
	c.metrics.subsOpened.Inc()
	c.metrics.subs.Inc()
	c.reply(wire.TSubscribed, func(dst []byte) []byte {
		return wire.AppendSubscribed(dst, s.id, &answer)
	})
	s.opened.Store(true)
	s.wake()
}

// unsubscribe tells the pump to end a subscription. An unknown one has just ended by itself.
func (c *conn) unsubscribe(f wire.Frame) error {
	if err := wire.DecodeEmpty(f.Body); err != nil {
		return malformed(f.Type, err)
	}
	if s := c.subscription(f.ID); s != nil {
		s.canceled.Store(true)
		if s.stopWait != nil {
			s.stopWait()
		}
		s.wake()
	}
	return nil
}

// addCredit allows a subscription to send more. An unknown one has just ended by itself.
func (c *conn) addCredit(f wire.Frame) error {
	n, err := wire.DecodeCredit(f.Body)
	if err != nil {
		return malformed(f.Type, err)
	}
	s := c.subscription(f.ID)
	if s == nil {
		return nil
	}
	had := s.credit.Load() // meanwhile only the pump changes it, and only downwards
	if n > math.MaxInt64 || had > math.MaxInt64-int64(n) {
		return protocolError("subscription %d: credit overflows: it has %d, %d more are too many",
			f.ID, had, n)
	}
	if now := s.credit.Add(int64(n)); now > 0 && now <= int64(n) {
		s.wake() // it had no credit before
	}
	return nil
}

// subscription returns the subscription with an id, or nil.
func (c *conn) subscription(id uint32) *subscription {
	c.subs.Lock()
	defer c.subs.Unlock()
	return c.subs.byID[id]
}

// subscriptions returns a copy of the list of subscriptions.
func (c *conn) subscriptions() []*subscription {
	c.subs.Lock()
	defer c.subs.Unlock()
	list := make([]*subscription, 0, len(c.subs.byID))
	return slices.AppendSeq(list, maps.Values(c.subs.byID))
}

// forget frees the id of a subscription. It must be called before ENDED is queued, because the
// client may use the id again after that frame.
func (c *conn) forget(s *subscription) {
	c.subs.Lock()
	delete(c.subs.byID, s.id)
	c.subs.Unlock()
}

// ended queues ENDED for a subscription that was not handed to the pump.
func (c *conn) ended(id uint32, e *wire.Error) {
	c.metrics.subEnded(e.Code)
	c.reply(wire.TEnded, func(dst []byte) []byte {
		return wire.AppendError(dst, wire.TEnded, id, e)
	})
}

// closeSubscriptions closes all readers. The pump and the helpers must have ended.
func (c *conn) closeSubscriptions() {
	c.subs.Lock()
	defer c.subs.Unlock()
	for _, s := range c.subs.byID {
		if s.opened.Load() {
			s.fetch.drop()
			s.reader.Close()
			c.metrics.subs.Dec()
		}
	}
	clear(c.subs.byID)
}
