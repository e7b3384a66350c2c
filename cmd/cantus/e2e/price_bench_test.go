package e2e

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
)

const (
	priceRate   = 50_000 // messages per second of a steadyLoad
	priceRounds = 5      // repetitions, of which the median counts
	historyTip  = "CANTUS_TIP_SIZE=64MiB"
)

// BenchmarkPrice measures whether a reader pays only for what it reads. Each case runs over a tree
// of 1000 partitions (tree=many), and over the same tree within one partition (tree=one). CPU time
// and memory are those of the node. Run it with -benchtime 1x. With -short, sizes are a fiftieth of
// what the names say.
func BenchmarkPrice(b *testing.B) {
	binary := nodeBinary(b)
	group := func(name string, cases func(*testing.B, priceTree)) {
		b.Run(name, func(b *testing.B) {
			b.Run("tree=many", func(b *testing.B) { cases(b, priceTree{binary, "cs/"}) })
			b.Run("tree=one", func(b *testing.B) { cases(b, priceTree{binary, "cs/pg/"}) })
		})
	}
	group("idle", priceIdle)
	group("tip", func(b *testing.B, t priceTree) { priceRare(b, t, false) })
	group("history", func(b *testing.B, t priceTree) { priceRare(b, t, true) })
	group("open-now", priceOpenNow)
	group("disjoint", priceDisjoint)
	group("match-none", priceMatchNone)
	group("getall", priceGetAll)
}

// scaled returns n, or less with -short.
func scaled(n int) int {
	if testing.Short() {
		return max(n/50, 1)
	}
	return n
}

// busyKeys returns the number of keys, from 0, that get the bulk of the messages.
func busyKeys() int { return scaled(100_000) }

func anyBusyKey(int) int { return rand.N(busyKeys()) }

func inOrder(i int) int { return i }

// steadyLoad sums up some seconds of publishing at priceRate.
type steadyLoad struct {
	messages  int
	took, cpu time.Duration
	acks      []float64
}

// run publishes to the busy keys. It calls done with the number of messages before it reads the CPU
// time.
func (l *steadyLoad) run(b *testing.B, n *priceNode, seconds int, done func(messages int)) {
	count, before, began := scaled(seconds*priceRate), cpuTime(b, n.process), time.Now()
	l.acks = append(l.acks, n.publish(b, count, priceRate, anyBusyKey)...)
	l.messages, l.took = l.messages+count, l.took+time.Since(began)
	done(count)
	l.cpu += cpuTime(b, n.process) - before
}

// report adds figures whose units begin with prefix.
func (l *steadyLoad) report(f figures, prefix string) {
	f.add(prefix+"msgs/s", float64(l.messages)/l.took.Seconds())
	f.add(prefix+"cpu-µs/msg", l.cpu.Seconds()*1e6/float64(l.messages))
	f.add(prefix+"ack-p99-ms", percentile(l.acks, 99))
}

// priceIdle measures subscriptions to siblings of the busy keys, which are silent or do not exist.
func priceIdle(b *testing.B, t priceTree) {
	for _, kind := range []string{"silent", "absent"} {
		runCase(b, "subs=100000/topics="+kind, func(b *testing.B, f figures) {
			start := func() *priceNode {
				n, existing := t.start(b, busyKeys()+scaled(100_000)), busyKeys()
				if kind == "silent" {
					existing = len(n.topics)
				}
				n.publish(b, existing, 0, inOrder)
				n.settle(b)
				return n
			}
			measureIdle(b, f, start(), start())
		})
	}
}

// measureIdle compares a node with subscriptions and an equal one without. They take turns each
// second, so that both meet the same noise. A round is long enough to include garbage collections
// and the sealing of a window, which decide the 99th percentile.
func measureIdle(b *testing.B, f figures, n, base *priceNode) {
	filters := n.topics[busyKeys():]
	base.connect(b, len(filters))
	clients := n.connect(b, len(filters))
	var finish func(int)
	n.opening(b, f, len(filters), func() { finish = n.follow(b, clients, filters) })
	time.Sleep(time.Duration(scaled(2200)) * time.Millisecond) // two ticks make them idle
	for range priceRounds {
		var with, without steadyLoad
		for range scaled(16) {
			without.run(b, base, 1, func(int) { base.settle(b) })
			with.run(b, n, 1, func(int) { n.settle(b) })
		}
		without.report(f, "base-")
		with.report(f, "")
		f.add("cpu-ratio", float64(with.cpu)/float64(max(without.cpu, 1)))
		f.add("ack-p99-ratio", percentile(with.acks, 99)/percentile(without.acks, 99))
	}
	heap, _ := n.memory(b)
	baseHeap, _ := base.memory(b)
	f.add("busy-heap-B/sub", (heap-baseHeap)/float64(len(filters)))
	probes := min(len(filters), 1000) // show that the subscriptions work
	n.publish(b, probes, 0, func(i int) int { return busyKeys() + i*len(filters)/probes })
	finish(probes)
}

// priceRare reads rare keys. Each of 10,000 has five messages, spread evenly among five million.
func priceRare(b *testing.B, t priceTree, history bool) {
	var env []string
	if history {
		env = append(env, historyTip)
	}
	rare := scaled(10_000)
	n := t.start(b, busyKeys()+rare, env...)
	n.publish(b, rare*5*100, 0, func(i int) int {
		if i%100 == 0 {
			return busyKeys() + i/100%rare
		}
		return anyBusyKey(i)
	})
	if history {
		n.evict(b)
	}
	n.settle(b)
	read := func(ctx context.Context, c *client.Client) (first float64, err error) {
		s, first, err := n.readKey(ctx, c, busyKeys()+rand.N(rare), history)
		if err != nil {
			return 0, err
		}
		return first, s.Close()
	}
	runCase(b, "five", func(b *testing.B, f figures) {
		for i, start := 0, time.Now(); i < scaled(500) && time.Since(start) < 3*time.Second; i++ {
			began := time.Now()
			first, err := read(b.Context(), n.client)
			noError(b, err)
			f.add("total-ms", msSince(began))
			f.add("first-byte-ms", first)
		}
	})
	runCase(b, "publisher", func(b *testing.B, f figures) {
		for range priceRounds {
			n.measurePublisher(b, f, read)
		}
	})
	if history {
		return
	}
	runCase(b, "open-first", func(b *testing.B, f figures) {
		clients := n.connect(b, rare)
		n.opening(b, f, rare, func() {
			concurrently(b, rare, func(i int) error {
				_, _, err := n.readKey(b.Context(), clients[i/perConnection], busyKeys()+i, false)
				return err
			})
		})
	})
}

// measurePublisher publishes 1000 messages a second, first alone ("base-") and then beside four
// clients that read without a pause.
func (n *priceNode) measurePublisher(b *testing.B, f figures,
	read func(context.Context, *client.Client) (float64, error)) {
	median := func() float64 { return percentile(n.publish(b, scaled(700), 1000, anyBusyKey), 50) }
	f.add("base-ack-p50-ms", median())
	var readers sync.WaitGroup
	var reads atomic.Int64
	var stop atomic.Bool
	defer readers.Wait()
	defer stop.Store(true)
	for _, c := range n.connect(b, 4*perConnection) {
		readers.Go(func() {
			for ; !stop.Load(); reads.Add(1) {
				if _, err := read(b.Context(), c); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	began := time.Now()
	f.add("ack-p50-ms", median())
	f.add("reads/s", float64(reads.Load())/time.Since(began).Seconds())
}

// priceOpenNow opens a subscription from now for each of a million topics. Then it checks that a
// sample of them gets a new message.
func priceOpenNow(b *testing.B, t priceTree) {
	runCase(b, "subs=1000000", func(b *testing.B, f figures) {
		const step = 997
		keys := scaled(1_000_000)
		n := t.start(b, keys)
		n.publish(b, keys, 0, inOrder)
		n.settle(b)
		clients := n.connect(b, keys)
		var subs []*client.Subscription
		n.opening(b, f, keys, func() { subs = subscribeNow(b, clients, n.topics) })
		n.publish(b, keys/step, 0, func(i int) int { return i * step })
		ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
		defer cancel()
		for i := range keys / step {
			for m, err := range subs[i*step].Messages(ctx) {
				noError(b, err)
				if key, version, ok := n.decode(m); !ok || key != i*step || version != 2 {
					b.Fatalf("the subscription to key %d got %+v", i*step, m)
				}
				break
			}
		}
	})
}

// priceDisjoint alternates between one reader of the whole tree ("base-") and a reader for each
// tenant. Either way each message is delivered once.
func priceDisjoint(b *testing.B, t priceTree) {
	runCase(b, "readers=1000", func(b *testing.B, f figures) {
		n := t.start(b, busyKeys())
		n.publish(b, busyKeys(), 0, inOrder)
		var tenants []string
		for i := range priceTenants {
			tenants = append(tenants, fmt.Sprintf("%st%d/**", t.root, i))
		}
		clients := n.connect(b, priceTenants)
		for range priceRounds {
			n.settle(b)
			var one, each steadyLoad
			one.run(b, n, 2, n.follow(b, clients, []string{t.root + "**"}))
			each.run(b, n, 2, n.follow(b, clients, tenants))
			one.report(f, "base-")
			each.report(f, "")
		}
	})
}

// priceMatchNone reads 1000 topics that do not exist, among keys with one message each. It does so
// with subscriptions from the first message until they have caught up, and with GetAll.
func priceMatchNone(b *testing.B, t priceTree) {
	for _, values := range []int{1000, 100_000} {
		runCase(b, fmt.Sprint("values=", values), func(b *testing.B, f figures) {
			keys, subs := scaled(values), scaled(1000)
			n := t.start(b, keys+priceRounds*subs)
			n.publish(b, keys, 0, inOrder)
			for absent := keys; absent < len(n.topics); absent += subs {
				c := n.connect(b, subs)[0]
				began := time.Now()
				concurrently(b, subs, func(i int) error {
					_, _, err := n.readKey(b.Context(), c, absent+i, false)
					return err
				})
				f.add("subscribe-ms", msSince(began))
				c.Close()
				began = time.Now()
				for _, name := range n.topics[absent:][:subs] {
					for m, err := range n.client.GetAll(b.Context(), []string{name + "/**"}) {
						b.Fatalf("below %s: %+v, %v", name, m, err)
					}
				}
				f.add("getall-ms", msSince(began))
			}
		})
	}
}

// priceGetAll reads last values from history. The keys were written once in order, or then updated
// in random order.
func priceGetAll(b *testing.B, t priceTree) {
	for _, keys := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			n := t.start(b, scaled(keys), historyTip)
			n.publish(b, len(n.topics), 0, inOrder)
			runCase(b, "once", n.measureGetAll)
			runCase(b, "updated", func(b *testing.B, f figures) {
				order := rand.Perm(len(n.topics))
				n.publish(b, len(order), 0, func(i int) int { return order[i] })
				n.measureGetAll(b, f)
			})
		})
	}
}

// measureGetAll alternates GetAll with a subscription that reads the same messages. Each read has a
// new connection, which knows no topic names yet.
func (n *priceNode) measureGetAll(b *testing.B, f figures) {
	n.evict(b)
	ctx, all, from := b.Context(), n.root+"**", client.Seq(n.last+1-uint64(len(n.topics)))
	for i, start := 0, time.Now(); i < priceRounds && time.Since(start) < 10*time.Second; i++ {
		clients := n.connect(b, 2*perConnection)
		began := time.Now()
		s, err := subscribeTo(ctx, clients[0], all, from)
		noError(b, err)
		n.checkLastValues(b, s.ToCaughtUp(ctx))
		f.add("subscribe-ms", msSince(began))
		clients[0].Close()
		began = time.Now()
		n.checkLastValues(b, clients[1].GetAll(ctx, []string{all}))
		f.add("getall-ms", msSince(began))
		clients[1].Close()
	}
}

// checkLastValues checks that the messages are the last versions of all keys, each once.
func (n *priceNode) checkLastValues(b *testing.B, messages iter.Seq2[client.Message, error]) {
	seen, count := make([]bool, len(n.topics)), 0
	for m, err := range messages {
		noError(b, err)
		key, version, ok := n.decode(m)
		if !ok || seen[key] || version != n.versions[key] {
			b.Fatalf("a wrong or repeated last value: %+v", m)
		}
		seen[key] = true
		count++
	}
	if count != len(seen) {
		b.Fatalf("%d last values, want %d", count, len(seen))
	}
}
