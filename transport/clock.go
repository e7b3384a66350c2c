package transport

import (
	"time"

	"github.com/cantus-bus/cantus/internal/wire"
)

// clock is the only timer of a pump. It serves heartbeats, and the progress of subscriptions that
// nothing wakes. The pump owns it.
type clock struct {
	timer *time.Timer
	fired bool // the timer has fired, and check has not run since then

	nextBeat time.Time
	received uint64 // conn.received at the last heartbeat
	missed   int    // heartbeats in a row without a byte from the client

	// ticking is true after the first subscription was served. Before that, the timer only serves
	// heartbeats.
	ticking      bool
	nextProgress time.Time
}

func (k *clock) start(p *pump) {
	k.nextBeat = p.now.Add(p.c.heartbeat)
	k.received = p.c.received.Load()
	k.timer = time.NewTimer(p.c.heartbeat)
}

func (k *clock) stop() { k.timer.Stop() }

// startTicks starts the progress ticks, unless they have started before.
func (k *clock) startTicks(p *pump) {
	if !k.ticking {
		k.ticking = true
		k.nextProgress = p.now.Add(p.c.opts.Progress)
		k.schedule(p.now)
	}
}

func (k *clock) schedule(now time.Time) {
	next := k.nextBeat
	if k.ticking && k.nextProgress.Before(next) {
		next = k.nextProgress
	}
	k.timer.Reset(next.Sub(now))
}

// check does what is due. It returns false if the client is dead.
func (k *clock) check(p *pump) bool {
	if !k.fired {
		select {
		case <-k.timer.C:
		default:
			return true
		}
	}
	k.fired = false
	if !p.now.Before(k.nextBeat) {
		k.nextBeat = p.now.Add(p.c.heartbeat)
		if !p.beat() {
			return false
		}
	}
	if k.ticking && !p.now.Before(k.nextProgress) {
		k.nextProgress = p.now.Add(p.c.opts.Progress)
		p.tick()
	}
	k.schedule(p.now)
	return true
}

// beat sends a ping if the client was silent since the last heartbeat. It returns false if the
// client is dead. Silence does not count while the server does not read from the client.
func (p *pump) beat() bool {
	k := &p.clock
	received := p.c.received.Load()
	if received != k.received || p.c.stalled.Load() {
		k.received, k.missed = received, 0
		return true
	}
	k.missed++
	if k.missed <= missedHeartbeats {
		p.sendEmpty(wire.TPing)
		return true
	}
	p.c.metrics.deadClosed.Inc()
	p.c.log.Info("client is silent, closing its connection", "pings", missedHeartbeats,
		"heartbeat", p.c.heartbeat)
	p.c.cancel()
	return false
}
