// Package board is the leaderboard: a processor that counts each event once, ranks the players, and
// publishes a frame with the best of them at each tick.
//
// A Board depends only on the messages that it was given. Even its ticks are messages. So two
// instances are equal at the same seq, and make the same frame for a tick.
package board

import (
	"iter"
	"runtime"
	"sync"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
)

// maxFinds is the number of finds in a frame.
const maxFinds = 16

// Board is the state of the leaderboard of one scope. Only one goroutine may change it. Others must
// hold mu while they read.
type Board struct {
	scope game.Scope
	tick  string // topic

	mu     sync.RWMutex
	tree   rank.Tree          // by slot
	lastID rank.Paged[uint64] // by slot: the highest ID that was counted
	totals totals

	loading, scoring []uint32 // buffers of preload
}

// totals is the part of the state that has a fixed size.
type totals struct {
	Events uint64
	Newest int64  // the highest time of an event
	Found  uint64 // since the last tick
	Finds  [maxFinds][4]uint32
}

// New returns an empty board.
func New(scope game.Scope) *Board {
	return &Board{scope: scope, tick: game.TickTopics + scope.Name}
}

// apply applies a message. It returns a frame for a tick, and otherwise nil.
func (b *Board) apply(m *client.Message) *game.Frame {
	if m.Topic == b.tick {
		return b.frame(m.Position().String())
	}
	// The worker publishes only good events, but anybody can publish to these topics.
	if e, err := game.ParseBytes(m.Payload); err == nil && e.Validate() == nil {
		b.count(&e)
	}
	return nil
}

// preload brings into the processor's cache what apply will read for some messages. It changes
// nothing. In this short loop the cache misses overlap; apply would wait for each of them.
func (b *Board) preload(messages iter.Seq[client.Message]) {
	b.loading, b.scoring = b.loading[:0], b.scoring[:0]
	for m := range messages {
		e, err := game.ParseBytes(m.Payload)
		if slot, ok := b.scope.Slot(e.Player); err == nil && ok && slot < b.lastID.Len() {
			if b.loading = append(b.loading, slot); e.Points > 0 {
				b.scoring = append(b.scoring, slot)
			}
		}
	}
	var sum uint64
	for _, slot := range b.loading {
		sum += *b.lastID.At(slot)
	}
	runtime.KeepAlive(sum)
	b.tree.Preload(b.scoring)
}

// count counts an event, unless it is a repeat.
func (b *Board) count(e *game.Event) {
	slot, ok := b.scope.Slot(e.Player)
	if !ok {
		return
	}
	last, t := b.lastID.At(slot), &b.totals
	if e.ID <= *last {
		return
	}
	*last = e.ID
	t.Events++
	t.Newest = max(t.Newest, e.Time)
	if e.Points > 0 {
		b.tree.Add(slot, uint32(e.Points))
		t.Finds[t.Found%maxFinds] = [4]uint32{e.Player, uint32(e.X), uint32(e.Y), uint32(e.Points)}
		t.Found++
	}
}

// frame returns the frame for a tick, and forgets the finds in it.
func (b *Board) frame(version string) *game.Frame {
	t := &b.totals
	f := &game.Frame{Top: b.rows(make([][2]uint32, 0, game.TopSize), 1), Status: game.Status{
		Version: version, Time: t.Newest, Events: t.Events, Players: b.tree.Len(),
		Finds: append([][4]uint32{}, t.Finds[:min(t.Found, maxFinds)]...)}}
	t.Found = 0
	return f
}

// rows fills a list to its capacity with the players from a rank on, and their scores.
func (b *Board) rows(list [][2]uint32, first int) [][2]uint32 {
	for e := range b.tree.From(first) {
		list = append(list, [2]uint32{b.scope.Player(e.Player), e.Score})
		if len(list) == cap(list) {
			break
		}
	}
	return list
}

// Ranking returns all players with points, best first.
func (b *Board) Ranking() iter.Seq[rank.Entry] {
	return func(yield func(rank.Entry) bool) {
		for e := range b.tree.From(1) {
			if !yield(rank.Entry{Player: b.scope.Player(e.Player), Score: e.Score}) {
				return
			}
		}
	}
}

// Events returns the number of events that were counted.
func (b *Board) Events() uint64 {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.totals.Events
}
