package transport

import (
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

// serve gives a subscription its turn: it adds at most one DATA frame, and the marks that are due.
// Afterwards the subscription is in the ready queue, or waits for a fetch, or sleeps until
// something wakes it, or has ended.
func (p *pump) serve(s *subscription) {
	switch {
	case !s.opened.Load() || s.ended || s.fetch.running():
		return
	case s.canceled.Load():
		p.end(s, &wire.Error{})
		return
	}
	p.clock.startTicks(p)
	p.keepAwake(s)
	if s.fetch != nil {
		p.serveFetched(s)
		return
	}
	p.sendCaughtUp(s)
	if s.credit.Load() <= 0 {
		return // credit wakes it
	}
	s.reader.Arm()
	if s.reader.Slow() {
		p.startFetch(s)
		return
	}
	v := p.out.view()
	// The end of the tip is read after Arm, so that every later match wakes the subscription.
	_, lastSeq := p.c.stream.Tip().Bounds()
	if p.sendRead(s, v, s.reader.Read(v, p.limit(s))) && s.reader.Position() < lastSeq {
		p.c.ready.push(s)
	}
}

// sendRead sends the result of a read: a DATA frame, or progress if nothing matched. It returns
// false if the subscription has ended.
func (p *pump) sendRead(s *subscription, v *tipstore.View, err error) bool {
	if err != nil {
		p.out.giveBack(v)
		p.end(s, wireErrorOr(err, wire.CodeInternal))
		return false
	}
	if v.Count == 0 {
		p.out.giveBack(v)
		p.sendProgress(s)
	} else {
		p.sendData(s, v)
	}
	p.sendCaughtUp(s)
	return true
}

// limit returns the limit of the next read. Until CAUGHT_UP was sent, no read goes beyond head.
func (p *pump) limit(s *subscription) tipstore.Limit {
	l := tipstore.Limit{Bytes: int(min(int64(p.c.opts.Quantum), s.credit.Load()))}
	if !s.caughtUp {
		l.UpTo = s.reader.Head() // not 0: if it were, CAUGHT_UP would have been sent
	}
	return l
}

// sendData adds a DATA frame with the records of the view, after the names of topics that the
// client does not know.
func (p *pump) sendData(s *subscription, v *tipstore.View) {
	p.sendTopicNames(v)
	header := wire.AppendDataHeader
	if s.reader.InHistory() {
		header = wire.AppendHistoryHeader
	}
	p.out.own = header(p.out.own, s.id, s.prev, uint32(v.Count), v.Parts)
	s.prev, s.mark, s.marked = v.Last, v.Last, true
	p.setIdle(s, false)
	s.credit.Add(-int64(v.Bytes))
	bytes := v.Bytes // addView may release v
	m := p.c.metrics
	m.delivered.Add(float64(v.Count))
	m.frameOut[wire.TData].Inc()
	copied := p.out.addView(v, p.c.opts.CopyBelow)
	m.copiedBytes.Add(float64(copied))
	m.directBytes.Add(float64(bytes - copied))
}

// sendTopicNames adds the names of the view's topics that the connection has not sent yet.
func (p *pump) sendTopicNames(v *tipstore.View) {
	p.names = p.names[:0]
	table, last, any := p.c.stream.Table(), uint32(0), false
	for _, run := range v.Parts {
		for len(run) > 0 {
			id := record.Record(run).Topic()
			run = run[record.Scan(run):]
			if id == last && any {
				continue
			}
			last, any = id, true
			if p.seen.add(id) {
				p.names = append(p.names, wire.TopicName{ID: id, Name: table.Name(topic.ID(id))})
			}
		}
	}
	if len(p.names) > 0 {
		p.out.own = wire.AppendTopicNames(p.out.own, p.names)
		p.c.metrics.frameOut[wire.TTopicNames].Inc()
	}
}

// sendCaughtUp adds CAUGHT_UP, once, when all matches up to head were sent.
func (p *pump) sendCaughtUp(s *subscription) {
	if s.caughtUp || s.reader.Position() < s.reader.Head() {
		return
	}
	s.caughtUp = true
	p.sendSeq(wire.TCaughtUp, s.id, s.reader.Head())
}

// end closes a subscription and adds ENDED with the reason. Its id is free before the client can
// see the frame.
func (p *pump) end(s *subscription, e *wire.Error) {
	s.ended = true
	p.setIdle(s, false)
	p.c.forget(s)
	s.fetch.drop()
	p.out.close(s.reader)
	p.out.own = wire.AppendError(p.out.own, wire.TEnded, s.id, e)
	p.c.metrics.frameOut[wire.TEnded].Inc()
	p.c.metrics.subs.Dec()
	p.c.metrics.subEnded(e.Code)
}

// endAll ends every opened subscription.
func (p *pump) endAll(e *wire.Error) {
	for _, s := range p.c.subscriptions() {
		if s.opened.Load() && !s.ended {
			p.end(s, e)
		}
	}
}
