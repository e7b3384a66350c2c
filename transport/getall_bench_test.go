package transport_test

import (
	"fmt"
	"iter"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/subtree/plan"
)

const benchKeys = 1_000_000

// BenchmarkGetAll compares GetAll of a million keys with a subscription that reads as many
// messages. Each key is written twice, the second time in random order.
func BenchmarkGetAll(b *testing.B) {
	for _, partitions := range []int{1, 1000, benchKeys} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			f := start(b, func(s *setup) {
				s.window, s.stream.Tip.SizeBytes = 64<<20, 256<<20
				s.stream.History = &stream.HistoryOptions{Dir: b.TempDir()}
			})
			keys := make([]message, benchKeys)
			for i := range keys {
				keys[i] = message{topicName("k", i%partitions, i), fmt.Sprintf("%100d", rand.Int())}
			}
			for range 2 {
				for batch := range slices.Chunk(keys, 1000) {
					f.publish(batch...)
				}
				rand.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
			}
			b.Run("tip", f.compareGetAll)
			f.fill("other", 3000, 100<<10)
			b.Run("windows", f.compareGetAll)
			f.settle()
			o := plan.Options{MinStoreBytes: stream.DefaultMinStoreBytes}
			g, _, err := f.broker.Stream().NextPlan(stream.PlanRequest{
				Split: o, MinWindows: 1, UpTo: 1000})
			must.Do(b, err)
			_, err = f.broker.Command(b.Context(), record.KindPlan, fsm.PlanBody(g))
			must.Do(b, err)
			b.Run("generation", f.compareGetAll)
			f.settle()
			defer f.keepUpdating(keys)()
			b.Run("updated", f.compareGetAll)
		})
	}
}

// settle waits until history has nothing to write.
func (f *fixture) settle() {
	for ; ; time.Sleep(10 * time.Millisecond) {
		h := f.broker.Stream().HistoryStatus()
		if h.PendingWindows == 0 && h.PendingGenerations == 0 {
			return
		}
	}
}

// keepUpdating publishes 50,000 messages a second until stop is called.
func (f *fixture) keepUpdating(keys []message) (stop func()) {
	end := make(chan struct{})
	go func() {
		for i, tick := 0, time.Tick(10*time.Millisecond); ; i += 500 {
			select {
			case <-tick:
				<-f.submit(keys[i%len(keys):][:500]...)
			case <-end:
				return
			}
		}
	}()
	return func() { end <- struct{}{} }
}

func (f *fixture) compareGetAll(b *testing.B) {
	f.settle()
	ctx, filters := b.Context(), []string{"k/**"}
	var get, subscribe time.Duration
	for b.Loop() {
		c, err := client.Connect(ctx, client.Options{Servers: []string{f.addr}})
		must.Do(b, err)
		get += timeKeys(b, c.GetAll(ctx, filters))
		sub, err := c.Subscribe(ctx,
			client.SubscribeOptions{Filters: filters, From: client.After(client.At(benchKeys))})
		must.Do(b, err)
		subscribe += timeKeys(b, sub.Messages(ctx))
		must.Do(b, c.Close())
	}
	b.ReportMetric(get.Seconds()/float64(b.N), "get-s")
	b.ReportMetric(subscribe.Seconds()/float64(b.N), "subscribe-s")
	b.ReportMetric(get.Seconds()/subscribe.Seconds(), "ratio")
}

// timeKeys returns how long it takes to read benchKeys messages.
func timeKeys[M any](b *testing.B, messages iter.Seq2[M, error]) time.Duration {
	began, n := time.Now(), 0
	for _, err := range messages {
		if err != nil {
			b.Fatal(err)
		}
		if n++; n == benchKeys {
			return time.Since(began)
		}
	}
	b.Fatalf("only %d messages", n)
	return 0
}
