package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/must"
)

// TestPositionWhileIdle checks that the position of an idle subscription follows the stream without
// its reader, but never passes a match that the reader has not got.
func TestPositionWhileIdle(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, err := client.Connect(ctx, client.Options{Servers: []string{singleNode(t)}})
	must.Do(t, err)
	defer c.Close()
	p, err := c.Producer(ctx, client.ProducerOptions{})
	must.Do(t, err)
	publish := func(topic string) uint64 {
		ack, err := p.PublishSync(ctx, topic, nil)
		must.Do(t, err)
		return ack.Seq
	}
	// idle returns a subscription whose position has moved while nobody was reading from it.
	idle := func(topic string) *client.Subscription {
		s, err := c.Subscribe(ctx, client.SubscribeOptions{Filters: []string{topic}})
		must.Do(t, err)
		for {
			brief, stop := context.WithTimeout(ctx, time.Millisecond)
			if _, err := s.NextBatch(brief); !errors.Is(err, context.DeadlineExceeded) {
				must.Do(t, err)
			}
			stop()
			before := s.Position().Seq()
			publish("other")
			if time.Sleep(30 * time.Millisecond); s.Position().Seq() > before {
				return s
			}
		}
	}
	unread, closed, quiet := idle("a"), idle("a"), idle("b")
	must.Do(t, closed.Close())
	match := publish("a")
	for last := publish("other"); quiet.Position().Seq() < last; time.Sleep(time.Millisecond) {
		must.Do(t, ctx.Err())
	}
	if unread.Position().Seq() >= match || closed.Position().Seq() >= match {
		t.Fatalf("positions %v and %v have passed seq %d", unread.Position(), closed.Position(),
			match)
	}
	b, err := unread.NextBatch(ctx)
	if err != nil || b.Len() != 1 || unread.Position().Seq() != match {
		t.Errorf("position %v after reading seq %d: %v", unread.Position(), match, err)
	}
}
