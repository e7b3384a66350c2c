package transport

import (
	"slices"

	"github.com/cantus-bus/cantus/internal/wire"
)

// A client needs to know how far nothing has matched, so that it can resume from there. Telling
// that to each subscription would make those cost most for which nothing comes. So a subscription
// that has waited for a whole tick gets IDLE, and the pump forgets about it until it is woken. One
// PROGRESS with id 0 then speaks for all idle subscriptions of the connection.

// keepAwake makes the next tick look at s.
func (p *pump) keepAwake(s *subscription) {
	if !s.awake {
		s.awake, p.awake = true, append(p.awake, s)
	}
}

// tick reports progress, and frees the memory of subscriptions that do not read.
func (p *pump) tick() {
	// Every idle subscription with a match up to notified was woken before this load. So it has
	// been served and is awake, or it is ready. It gets a frame of its own before the common one.
	notified := p.c.stream.Tip().Notified()
	p.round, p.next = slices.Concat(p.round[p.next:], p.c.ready.take(nil)), 0
	for _, s := range p.round {
		if s.opened.Load() {
			p.keepAwake(s)
		}
	}
	p.awake = slices.DeleteFunc(p.awake, func(s *subscription) bool {
		s.awake = !s.ended && p.review(s)
		return !s.awake
	})
	if len(p.awake) == 0 {
		p.awake = nil
	}
	if p.idle > 0 && notified > p.idleMark {
		p.idleMark = notified
		p.sendSeq(wire.TProgress, 0, notified)
	}
}

// review does what is due for a subscription at a tick. It reports whether the next tick must look
// at it again, even if nothing wakes it.
func (p *pump) review(s *subscription) (again bool) {
	if s.idle {
		p.sendMark(s, wire.TProgress, max(s.mark, p.idleMark))
	}
	recent := s.marked
	s.marked = false
	switch {
	case recent || s.fetch != nil:
	case s.credit.Load() <= 0:
		s.reader.Rest()
		return false
	case !s.caughtUp || !s.reader.SkipQuiet():
		p.c.ready.push(s) // for example, it waits for a start time
	case p.c.version < wire.IdleVersion:
		s.reader.Rest()
		p.sendProgress(s)
		s.marked = false
	default:
		s.reader.Rest()
		p.sendMark(s, wire.TIdle, s.reader.Position())
		return false
	}
	return true
}

// sendProgress adds the position of a subscription without matches, at most once per tick.
func (p *pump) sendProgress(s *subscription) {
	if position := s.reader.Position(); position > s.mark && !s.marked {
		p.sendMark(s, wire.TProgress, position)
	}
}

// sendMark adds PROGRESS or IDLE.
func (p *pump) sendMark(s *subscription, t wire.Type, seq uint64) {
	s.mark, s.marked = seq, true
	p.setIdle(s, t == wire.TIdle)
	p.sendSeq(t, s.id, seq)
}

// setIdle notes whether the last frame of s is IDLE.
func (p *pump) setIdle(s *subscription, idle bool) {
	if s.idle {
		p.idle--
	}
	if s.idle = idle; idle {
		p.idle++
	}
}

func (p *pump) sendSeq(t wire.Type, id uint32, seq uint64) {
	p.out.own = wire.AppendSeq(p.out.own, t, id, seq)
	p.c.metrics.frameOut[t].Inc()
}
