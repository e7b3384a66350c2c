package transport_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
)

// topicAt returns the topic of the message with a seq. One in six is in a small tree below "r".
func topicAt(seq uint64) string {
	r := rand.New(rand.NewPCG(seq, 0))
	if r.IntN(6) > 0 {
		return fmt.Sprint("r/other", r.IntN(99))
	}
	return smallTopic(r.IntN)
}

func smallTopic(intN func(int) int) string {
	name := "r"
	for range 1 + intN(3) {
		name += fmt.Sprint("/", intN(6))
	}
	return name
}

// TestPositionsNeverPassMatches runs real clients with ticks so short that subscriptions become
// idle and are woken all the time, also while they read history or have no credit.
func TestPositionsNeverPassMatches(t *testing.T) {
	f := start(t, overHistory, func(s *setup) { s.options.Progress = time.Millisecond })
	c, err := client.Connect(t.Context(), client.Options{Servers: []string{f.addr}})
	must.Do(t, err)
	defer c.Close()
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 40 {
		readers.Go(func() {
			for ctx.Err() == nil && !t.Failed() {
				head := f.head()
				starts := []uint64{head, head - min(head, rand.Uint64N(9000)), head + 300}
				readForAWhile(ctx, t, c, starts[rand.IntN(len(starts))])
			}
		})
	}
	for seq := uint64(1); seq < 10_000; time.Sleep(300 * time.Microsecond) {
		var batch []message
		for end := seq + rand.Uint64N(30); seq <= end; seq++ {
			batch = append(batch, message{topicAt(seq), strings.Repeat("x", 300)})
		}
		f.publish(batch...)
	}
}

// readForAWhile reads a random filter after seq done, and checks messages and positions.
func readForAWhile(ctx context.Context, t *testing.T, c *client.Client, done uint64) {
	filter, _ := topic.ParseFilter(smallTopic(rand.IntN) + []string{"", "/**"}[rand.IntN(2)])
	s, err := c.Subscribe(t.Context(), client.SubscribeOptions{Filters: []string{filter.String()},
		From: client.FutureSeq(done + 1), BufferBytes: rand.IntN(2) * 4096})
	if err != nil {
		t.Error(err)
		return
	}
	defer s.Close()
	pass := func(seq uint64) {
		if seq < done {
			t.Errorf("%v went back from seq %d to %d", filter, done, seq)
		}
		for ; done < seq; done++ {
			if filter.Match(topicAt(done + 1)) {
				t.Errorf("%v has passed seq %d", filter, done+1)
			}
		}
	}
	for n := rand.IntN(100); n > 0 && ctx.Err() == nil; n-- {
		brief, stop := context.WithTimeout(t.Context(), 10*time.Millisecond)
		b, err := s.NextBatch(brief)
		if stop(); err == nil {
			for m := range b.All() {
				pass(m.Seq - 1)
				done = m.Seq
			}
		} else if !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		time.Sleep(rand.N(5 * time.Millisecond))
		pass(s.Position().Seq())
	}
}
