package e2e

import (
	"errors"
	"fmt"
	"net/url"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// manyTopics returns the number of topics in these cases.
func manyTopics() int {
	if fullSize() {
		return 1_000_000
	}
	return 200_000
}

// manyName returns the name of topic i. It has several segments, so that there are also inner nodes
// in the topic tree.
func manyName(i int) string { return fmt.Sprintf("app%d/service%d/object %d", i%20, i/20%50, i) }

// topicBytes is the limit of the memory for a topic with one message, without its name: table,
// tree, counters, and its part of the tip's index.
const topicBytes = 250

// TestCase19And20ManyTopics tests two faults of other brokers: many topics exhausted the memory,
// and listing a few thousand of them took seconds. The memory per topic must be small, and the
// control plane must sort all topics and return them in pages.
func TestCase19And20ManyTopics(t *testing.T) {
	w := start(t, 1, func(w *world) { w.tip = wholeTip })
	before := heapInUse()
	n := manyTopics()
	nameBytes := w.publishMany(n)
	grown := heapInUse() - before
	node := w.cluster.Leader()
	index := node.Stream().Tip().Stats().IndexBytes
	perTopic := (float64(grown)+float64(index))/float64(n) - nameBytes
	t.Logf("%d topics: each takes %.0f bytes of heap and index, and %.0f for its name", n,
		perTopic, nameBytes)
	if perTopic > topicBytes {
		t.Errorf("a topic takes %.0f bytes without its name, the limit is %d", perTopic, topicBytes)
	}
	w.pageThrough(n)
}

// heapInUse returns the size of the heap after a garbage collection.
func heapInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// publishMany publishes a message with i%100 bytes to each topic i of n. It returns the average
// length of the names.
func (w *world) publishMany(n int) (nameBytes float64) {
	w.Helper()
	c := w.connect()
	p, err := c.Producer(w.ctx, client.ProducerOptions{})
	w.must(err)
	began := time.Now()
	payload := make([]byte, 100)
	for i := range n {
		name := manyName(i)
		nameBytes += float64(len(name)) / float64(n)
		w.must(p.Publish(w.ctx, name, payload[:i%100]))
	}
	w.must(p.Close(w.ctx))
	w.must(c.Close()) // frees the client's table of names
	w.Logf("published to %d new topics in %v", n, time.Since(began).Round(time.Millisecond))
	return nameBytes
}

// pageThrough lists all topics, sorted by size, and checks the pages.
func (w *world) pageThrough(n int) {
	w.Helper()
	ctl, err := control.New([]string{w.ports[w.cluster.Leader().NodeID()][1]})
	w.must(err)
	seen := make(map[string]bool, n)
	var worst time.Duration
	last, pages := uint64(1<<63), 0
	for after := ""; ; pages++ {
		began := time.Now()
		var page httpapi.TopicPage
		q := url.Values{"sort": {"bytes"}, "limit": {"10000"}, "after": {after}}
		w.must(ctl.Get(w.ctx, "/v1/topics?"+q.Encode(), &page))
		worst = max(worst, time.Since(began))
		for _, row := range page.Topics {
			if row.Bytes > last || row.Messages != 1 || seen[row.Topic] {
				w.Fatalf("row %+v after one of %d bytes, seen before: %v", row, last,
					seen[row.Topic])
			}
			last, seen[row.Topic] = row.Bytes, true
		}
		if page.Next == "" {
			break
		}
		after = page.Next
	}
	for i := range n {
		if !seen[manyName(i)] {
			w.Fatalf("topic %q is missing", manyName(i))
		}
	}
	w.Logf("%d pages of %d topics by size, the slowest in %v", pages+1, n,
		worst.Round(time.Millisecond))
}

// TestCase19TopicLimit checks that new topics are refused at the limit, and that publishing to
// existing topics still works, also after a leader change.
func TestCase19TopicLimit(t *testing.T) {
	t.Parallel()
	const limit = 1000
	w := start(t, 3, func(w *world) {
		w.change = func(o *cluster.Options) { o.Stream.MaxTopics = limit }
	})
	x := w.writer(w.connect(), "w", client.ProducerOptions{})
	var refused atomic.Int64
	for i := range 2 * limit {
		if _, err := x.publishSync(fmt.Sprint("t", i), nil); err != nil {
			if !errors.Is(err, client.ErrTooManyTopics) {
				t.Fatal(err)
			}
			refused.Add(1)
		}
		if refused.Load() == 20 {
			break
		}
	}
	if refused.Load() == 0 {
		t.Fatalf("no topic was refused at a limit of %d", limit)
	}
	for i := range 200 {
		if _, err := x.publishSync(fmt.Sprint("t", i), []byte("again")); err != nil {
			t.Errorf("publish to the existing topic t%d: %v", i, err)
		}
	}
	w.changeLeader(true)
	if _, err := x.publishSync("t0", []byte("again")); err != nil {
		t.Error(err)
	}
	x.close()
	w.audit()
}
