package e2e

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/launch"
)

const (
	priceTenants  = 1000 // key k belongs to tenant k % priceTenants
	perConnection = 1000 // subscriptions
	priceOpeners  = 256  // goroutines that open subscriptions
)

// priceTree is a tree with the topics <root><tenant>/rows/<key>, and the binary that serves it.
type priceTree struct{ binary, root string }

// priceNode is a node with a single producer. Each payload holds the key of its topic and a
// version, which counts the messages of that key from 1.
type priceNode struct {
	priceTree
	process  *launch.Process
	addr     string
	client   *client.Client
	producer *client.Producer
	topics   []string // by key; a topic exists from its first message
	versions []uint32 // the last version of each key; publish changes those of its keys
	last     uint64   // seq of the last message of publish
}

// start starts an empty node for the given number of keys.
func (t priceTree) start(b *testing.B, keys int, env ...string) *priceNode {
	n := &priceNode{priceTree: t, versions: make([]uint32, keys)}
	for key := range keys {
		n.topics = append(n.topics, fmt.Sprintf("%st%d/rows/k%d", t.root, key%priceTenants, key))
	}
	n.process, n.addr = startNode(b, t.binary, append(env, "CANTUS_HTTP_PPROF=true")...)
	n.client = n.connect(b, 1)[0]
	var err error
	n.producer, err = n.client.Producer(b.Context(), client.ProducerOptions{})
	noError(b, err)
	return n
}

// connect opens enough connections for the given number of subscriptions.
func (n *priceNode) connect(b *testing.B, subs int) (clients []*client.Client) {
	for ; subs > 0; subs -= perConnection {
		c, err := client.Connect(b.Context(), client.Options{Servers: []string{n.addr}})
		noError(b, err)
		b.Cleanup(func() { c.Close() })
		clients = append(clients, c)
	}
	return clients
}

// publish publishes 32 bytes to each of key(0) to key(count-1), at a rate per second or, with 0, at
// full speed. It returns the milliseconds until the ack for a sample of the messages.
func (n *priceNode) publish(b *testing.B, count, rate int, key func(int) int) (acks []float64) {
	ctx, pace, payload := b.Context(), load.NewPacer(float64(rate)), make([]byte, 32)
	var pending sync.WaitGroup
	for i := range count {
		noError(b, pace.Wait(ctx))
		k := key(i)
		n.versions[k]++
		binary.LittleEndian.PutUint32(payload, uint32(k))
		binary.LittleEndian.PutUint32(payload[4:], n.versions[k])
		if (count-1-i)%10 != 0 {
			noError(b, n.producer.Publish(ctx, n.topics[k], payload))
			continue
		}
		began := time.Now()
		pending.Add(1)
		done := func(a client.Ack, err error) {
			defer pending.Done()
			if acks, n.last = append(acks, msSince(began)), a.Seq; err != nil {
				b.Error(err)
			}
		}
		noError(b, n.producer.PublishAsync(ctx, n.topics[k], payload, done))
	}
	noError(b, n.producer.Flush(ctx))
	pending.Wait()
	return acks
}

// evict publishes outside the tree until the tree's last message is read from history.
func (n *priceNode) evict(b *testing.B) {
	ctx, filler := b.Context(), make([]byte, 512<<10)
	for range 100 {
		for range 32 {
			noError(b, n.producer.Publish(ctx, "filler/filler", filler))
		}
		noError(b, n.producer.Flush(ctx))
		s, err := subscribeTo(ctx, n.client, n.root+"**", client.Seq(n.last))
		noError(b, err)
		history := false
		for m, err := range s.ToCaughtUp(ctx) {
			noError(b, err)
			history = m.History
		}
		s.Close()
		if history {
			n.settle(b)
			return
		}
	}
	b.Fatal("the messages stay in the tip")
}

// settle waits up to 20 s until the node has finished its work in the background.
func (n *priceNode) settle(b *testing.B) {
	for range 100 {
		before := cpuTime(b, n.process)
		time.Sleep(200 * time.Millisecond)
		if cpuTime(b, n.process)-before <= 20*time.Millisecond {
			return
		}
	}
}

// decode returns the key and the version of a message, and whether its topic is that of the key.
func (n *priceNode) decode(m client.Message) (key int, version uint32, ok bool) {
	key = int(binary.LittleEndian.Uint32(m.Payload))
	return key, binary.LittleEndian.Uint32(m.Payload[4:]), m.Topic == n.topics[key]
}

// readKey reads a key from the first message until it has caught up, and checks that it gets every
// version from the expected place. It returns the open subscription and the milliseconds until the
// first message.
func (n *priceNode) readKey(ctx context.Context, c *client.Client, key int,
	history bool) (s *client.Subscription, first float64, err error) {
	began, got := time.Now(), uint32(0)
	if s, err = subscribeTo(ctx, c, n.topics[key], client.First()); err != nil {
		return nil, 0, err
	}
	for m, err := range s.ToCaughtUp(ctx) {
		if err != nil {
			return nil, 0, err
		}
		if got++; got == 1 {
			first = msSince(began)
		}
		if k, v, ok := n.decode(m); !ok || k != key || v != got || m.History != history {
			return nil, 0, fmt.Errorf("message %d of key %d is %+v", got, key, m)
		}
	}
	if got != n.versions[key] {
		return nil, 0, fmt.Errorf("key %d: %d messages, want %d", key, got, n.versions[key])
	}
	return s, first, nil
}

// follow opens a subscription from now for each filter, with a goroutine that reads it. The
// returned function waits until they have got the wanted number of messages, and closes them.
func (n *priceNode) follow(b *testing.B, clients []*client.Client,
	filters []string) (finish func(want int)) {
	var got atomic.Int64
	var readers sync.WaitGroup
	b.Cleanup(readers.Wait)
	ctx, subs := b.Context(), subscribeNow(b, clients, filters)
	for i, s := range subs {
		readers.Go(func() {
			last := uint64(0)
			prefix, subtree := strings.CutSuffix(filters[i], "**")
			for m, err := range s.Messages(ctx) {
				if errors.Is(err, client.ErrClosed) || ctx.Err() != nil {
					return
				}
				match := m.Topic == prefix || subtree && strings.HasPrefix(m.Topic, prefix)
				if err != nil || m.Seq <= last || !match {
					b.Errorf("%s after seq %d: %+v, %v", filters[i], last, m, err)
					return
				}
				last = m.Seq
				got.Add(1)
			}
		})
	}
	return func(want int) {
		for end := time.Now().Add(time.Minute); got.Load() < int64(want) && time.Until(end) > 0; {
			time.Sleep(time.Millisecond)
		}
		for _, s := range subs {
			s.Close()
		}
		if readers.Wait(); got.Load() != int64(want) {
			b.Fatalf("the readers got %d messages, want %d", got.Load(), want)
		}
	}
}

// memory returns the bytes of the node's live heap, including stacks, and its resident bytes that
// are not mapped files.
func (n *priceNode) memory(b *testing.B) (heap, rss float64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.PID()))
	noError(b, err)
	defer http.DefaultClient.CloseIdleConnections()
	var profile []byte
	for range 2 { // the second collection empties the pools
		r, err := http.Get("http://" + n.client.Topology().Nodes[0].HTTPAddr +
			"/debug/pprof/heap?gc=1&debug=1")
		noError(b, err)
		profile, err = io.ReadAll(r.Body)
		noError(b, errors.Join(err, r.Body.Close()))
	}
	number := func(text []byte, label string) (v float64) {
		_, rest, _ := strings.Cut(string(text), label)
		_, err := fmt.Sscan(rest, &v)
		noError(b, err)
		return v
	}
	return number(profile, "# HeapAlloc =") + number(profile, "# Stack ="),
		number(status, "RssAnon:") * 1024
}

// opening measures the time of open, and the memory of the subscriptions that it opens.
func (n *priceNode) opening(b *testing.B, f figures, subs int, open func()) {
	heap, rss := n.memory(b)
	began, cpu := time.Now(), cpuTime(b, n.process)
	open()
	f.add("open-ms", msSince(began))
	f.add("open-cpu-ms", (cpuTime(b, n.process)-cpu).Seconds()*1000)
	heapAfter, rssAfter := n.memory(b)
	f.add("heap-B/sub", (heapAfter-heap)/float64(subs))
	f.add("rss-B/sub", (rssAfter-rss)/float64(subs)) // too low if the load left free memory
	f.add("rss-MB", rssAfter/1e6)
}

func subscribeTo(ctx context.Context, c *client.Client, filter string,
	from client.Start) (*client.Subscription, error) {
	return c.Subscribe(ctx, client.SubscribeOptions{Filters: []string{filter}, From: from})
}

// subscribeNow opens a subscription from now for each filter.
func subscribeNow(b *testing.B, clients []*client.Client, filters []string) []*client.Subscription {
	subs := make([]*client.Subscription, len(filters))
	concurrently(b, len(subs), func(i int) (err error) {
		subs[i], err = subscribeTo(b.Context(), clients[i/perConnection], filters[i], client.Now())
		return err
	})
	return subs
}

// concurrently calls do(0) to do(count-1) on priceOpeners goroutines.
func concurrently(b *testing.B, count int, do func(i int) error) {
	var wg sync.WaitGroup
	var taken atomic.Int64
	next := func() int { return int(taken.Add(1)) - 1 }
	errs := make([]error, priceOpeners)
	for w := range errs {
		wg.Go(func() {
			for i := next(); i < count && errs[w] == nil; i = next() {
				errs[w] = do(i)
			}
		})
	}
	wg.Wait()
	noError(b, errors.Join(errs...))
}

// figures holds the samples of a case by their unit.
type figures map[string][]float64

func (f figures) add(unit string, v float64) { f[unit] = append(f[unit], v) }

// runCase runs a sub-benchmark and reports the median of each of its figures.
func runCase(b *testing.B, name string, measure func(*testing.B, figures)) {
	b.Run(name, func(b *testing.B) {
		f := figures{"ns/op": {0}}
		for b.Loop() {
			measure(b, f)
		}
		for unit, samples := range f {
			b.ReportMetric(percentile(samples, 50), unit)
		}
	})
}

func percentile(samples []float64, p int) float64 {
	return slices.Sorted(slices.Values(samples))[len(samples)*p/100]
}

func msSince(t time.Time) float64 { return time.Since(t).Seconds() * 1000 }

func noError(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
