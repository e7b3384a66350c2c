package board

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
)

// rig is a broker in memory, in virtual time, with the events that were published to it.
type rig struct {
	*testing.T
	broker *fake.Broker
	c      *client.Client
	p      *client.Producer
	random *rand.Rand
	events []game.Event
}

func (r *rig) connect() *client.Client {
	c, err := client.Connect(r.Context(), r.broker.ClientOptions())
	must.Do(r, err)
	r.Cleanup(func() { c.Close() })
	return c
}

// play publishes new events, after some of the last ones again.
func (r *rig) play(n int) {
	list := slices.Clone(r.events[max(0, len(r.events)-10):])
	for range n {
		e := event(uint64(len(r.events)+1), r.random.Uint32N(300), uint16(r.random.IntN(4)))
		list, r.events = append(list, e), append(r.events, e)
	}
	for _, e := range list {
		topic := game.AppendTopic(nil, e.Player)
		must.Do(r, r.p.PublishBytes(r.Context(), topic, e.AppendBytes(nil), nil))
	}
	must.Do(r, r.p.Flush(r.Context()))
}

// run starts an instance. kill ends it without a word to the cluster, and ended has its error.
func (r *rig) run(checkpoint time.Duration) (l *Leaderboard, kill func() error, ended chan error) {
	c := r.connect()
	l, err := Open(r.Context(), c, asia)
	must.Do(r, err)
	ended = make(chan error, 1)
	go func() { ended <- l.Run(context.Background(), checkpoint) }()
	return l, c.Close, ended
}

// wantFrame checks the last frame in the stream against sorting.
func (r *rig) wantFrame() {
	r.Helper()
	m, err := r.c.Get(r.Context(), game.FrameTopics+asia.Name)
	must.Do(r, err)
	var f game.Frame
	must.Do(r, json.Unmarshal(m.Payload, &f))
	ranking, different := sorted(asia, r.events)
	if f.Events != uint64(different) || !slices.EqualFunc(f.Top, ranking,
		func(row [2]uint32, e rank.Entry) bool { return row == [2]uint32{e.Player, e.Score} }) {
		r.Fatalf("the frame has %d events and %v, want %d and %v", f.Events, f.Top, different, ranking)
	}
}

func withRig(t *testing.T, test func(*rig)) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := &rig{T: t, broker: fake.New(fake.Options{}), random: rand.New(rand.NewPCG(1, 2))}
		t.Cleanup(func() { r.broker.Close() })
		r.c = r.connect()
		var err error
		r.p, err = r.c.Producer(t.Context(), client.ProducerOptions{})
		must.Do(t, err)
		test(r)
	})
}

// TestKilledAtAnyMoment kills instances between events, ticks, commits and checkpoints.
func TestKilledAtAnyMoment(t *testing.T) {
	withRig(t, func(r *rig) {
		for round := range 40 {
			l, kill, ended := r.run([]time.Duration{time.Hour, 100 * time.Millisecond}[round/5%2])
			for range r.random.IntN(5) {
				r.play(50)
				time.Sleep(time.Duration(r.random.IntN(3)) * game.Tick / 2)
			}
			if round%4 == 3 {
				// The last events are shown at the next tick, even if no others follow.
				time.Sleep(game.Tick + time.Millisecond)
				r.wantFrame()
				r.wantSecondInstance(l)
			}
			must.Do(r, kill())
			<-ended
		}
		p, err := r.c.DescribeProcessor(r.Context(), ProcessorName(asia))
		if must.Do(r, err); len(p.Checkpoints) < 3 {
			r.Errorf("there are only %d checkpoints", len(p.Checkpoints))
		}
	})
}

func (r *rig) wantSecondInstance(l *Leaderboard) {
	l.mu.RLock()
	want := l.Summary(l.position)
	l.mu.RUnlock()
	second := New(asia)
	must.Do(r, r.c.RestoreAt(r.Context(), ProcessorName(asia), want.Position, second.Restorer()))
	if got := second.Summary(want.Position); got != want {
		r.Fatalf("a second instance has %+v, want %+v", got, want)
	}
}

func TestSecondInstanceTakesOver(t *testing.T) {
	withRig(t, func(r *rig) {
		_, _, first := r.run(time.Hour)
		r.play(100)
		time.Sleep(time.Second)
		_, kill, second := r.run(time.Hour)
		r.play(100)
		if err := <-first; !errors.Is(err, client.ErrFenced) {
			r.Errorf("the first instance ended with %v", err)
		}
		time.Sleep(time.Second)
		r.wantFrame()
		must.Do(r, kill())
		<-second
	})
}
