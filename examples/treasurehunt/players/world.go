package players

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

const (
	chunkEvents   = 512
	maxWait       = 20 * time.Millisecond // of an event for others that fill its chunk
	keenPlayers   = 1000                  // make a tenth of the events, so the top keeps moving
	mischiefEvery = 200_000               // events
	repeats       = 1000
)

// world makes the events. It is not safe for concurrent use.
type world struct {
	o      Options
	random *rand.Rand

	began, due  time.Time // due: of the next event
	firstID     uint64
	events, bad uint64
}

func newWorld(o Options) *world {
	w := &world{o: o, random: rand.New(rand.NewPCG(rand.Uint64(), 0))}
	w.began = time.Now()
	w.due = w.began
	// The IDs are above those of earlier runs, if these had less than 4 million events a second.
	w.firstID = uint64(w.began.UnixMicro()) * 4
	return w
}

// rate returns the events a second when the next one is due, or 0 for no limit.
func (w *world) rate() int {
	if at := w.due.Sub(w.began); w.o.Spike > 0 && at >= w.o.For/5 && at < w.o.For*4/5 {
		return w.o.Spike
	}
	return w.o.Rate
}

// wait returns the time until the next chunk. It is not positive if the sender is behind.
func (w *world) wait() time.Duration {
	if rate := w.rate(); rate > 0 {
		return time.Until(w.due) + min(maxWait, chunkEvents*time.Second/time.Duration(rate))
	}
	return 0
}

// fill fills a chunk with the events that are due.
func (w *world) fill(c *chunk) {
	now := time.Now()
	if w.rate() == 0 {
		w.due = now
	}
	*c = chunk{bytes: c.bytes[:0], due: w.due}
	for c.count < chunkEvents && !w.due.After(now) {
		e := w.next()
		w.add(c, &e, 0)
		if w.events%mischiefEvery == 100 {
			w.mischief(c, e)
		}
		if rate := w.rate(); rate > 0 {
			w.due = w.due.Add(time.Second / time.Duration(rate))
		}
		if w.over() {
			break // not before the first event: an empty chunk would get no ack
		}
	}
}

// over reports whether the time of the game is used up.
func (w *world) over() bool { return w.o.For > 0 && w.due.Sub(w.began) >= w.o.For }

// next lets a player walk, find something or scan a code.
func (w *world) next() game.Event {
	r, among := w.random, w.o.Players
	if r.IntN(10) == 0 {
		among = min(among, keenPlayers)
	}
	e := game.Event{ID: w.firstID + w.events, Time: w.due.UnixMilli(), Kind: game.Position,
		Player: uint32(r.IntN(among))}
	w.events++
	e.X, e.Y = walk(e.Player*7919, e.Time/70), walk(e.Player*104729, e.Time/110)
	switch luck := r.IntN(1000); {
	case luck == 0:
		e.Kind, e.Points = game.Item, uint16(100*(1+r.IntN(10)))
	case luck < 100:
		e.Kind, e.Points = game.Item, uint16(1+r.IntN(50))
	case luck < 150:
		e.Kind, e.Points = game.Scan, 5
	}
	return e
}

// walk returns where somebody is who has gone back and forth through the city for some steps.
func walk(start uint32, steps int64) uint16 {
	at := (int64(start) + steps) % (2 * game.CitySize)
	return uint16(min(at, 2*game.CitySize-1-at))
}

// mischief adds what real senders do wrong. If a board counted one of the bad events, it would
// ignore all later ones of that player.
func (w *world) mischief(c *chunk, e game.Event) {
	for range repeats {
		w.add(c, &e, 0)
	}
	e.ID = math.MaxUint64
	future, unknown := e, e
	future.Time += time.Hour.Milliseconds()
	unknown.Player = game.MaxPlayers
	w.add(c, &future, 0)
	w.add(c, &unknown, 0)
	w.add(c, &e, 3)
	w.bad += 3
}

// add adds an event to a chunk, without its last few bytes.
func (w *world) add(c *chunk, e *game.Event, cut int) {
	c.count++
	if w.o.Binary {
		c.bytes = e.AppendBytes(append(c.bytes, byte(game.BinarySize-cut)))
		c.bytes = c.bytes[:len(c.bytes)-cut]
	} else {
		c.bytes = e.AppendJSON(c.bytes)
		c.bytes = append(c.bytes[:len(c.bytes)-cut], '\n')
	}
}
