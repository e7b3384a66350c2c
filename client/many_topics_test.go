package client_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/internal/bubble"
)

// TestManyTopics checks that each message keeps its topic when topics are looked up late: beside
// another producer, refused messages and atomic batches, and after batches were sent again or given
// up. The payload of a message is its topic.
func TestManyTopics(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{})
		o := client.ProducerOptions{RetryTimeout: 5 * time.Second}
		p, q := r.producer(o), r.producer(o)
		var wg sync.WaitGroup
		wg.Go(func() { r.publishNames(q, 1, client.ManyTopics*2/3) })
		r.publishNames(p, 2, client.ManyTopics*2/3)
		wg.Wait()
		r.b.LoseAcks(2)
		r.publishNames(p, 3, 1000)

		r.b.Stop(0)
		for range 2 { // the second time, the batch is never sealed
			time.Sleep(time.Second)
			r.must(p.Publish(r.ctx, "given/up", nil))
			r.wantError(p.Flush(r.ctx), client.ErrUnavailable)
		}
		r.b.Start(0)
		r.b.SetLeader(0)
		r.publishNames(p, 4, 1000)

		list := r.b.Messages()
		if want := client.ManyTopics*2/3*2 + 2000; len(list) != want {
			t.Errorf("%d messages, want %d", len(list), want)
		}
		for _, m := range list {
			if m.Topic != string(m.Payload) {
				t.Fatalf("message %d is on %s, want %s", m.Seq, m.Topic, m.Payload)
			}
		}
	})
}

// TestPublishBytes overwrites the topic after each call, with few topics and with many.
func TestPublishBytes(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{})
		p, name := r.producer(client.ProducerOptions{}), make([]byte, 0, 32)
		for i := range client.ManyTopics + 1000 {
			name = fmt.Append(name[:0], "t/", i)
			r.must(p.PublishBytes(r.ctx, name, name, nil))
			clear(name)
		}
		name = append(name[:0], "a//b"...)
		err := p.PublishBytes(r.ctx, name, nil, nil)
		clear(name)
		if r.wantError(err, client.ErrBadTopic); !strings.Contains(err.Error(), "a//b") {
			t.Errorf("the error has lost its topic: %v", err)
		}
		r.must(p.Flush(r.ctx))
		list := r.b.Messages()
		for i := range client.ManyTopics + 1000 {
			want := fmt.Sprint("t/", i)
			if list[i].Topic != want || string(list[i].Payload) != want {
				t.Fatalf("message %d is on %q, want %s", i, list[i].Topic, want)
			}
		}
	})
}

// publishNames publishes n messages to random topics.
func (r *rig) publishNames(p *client.Producer, seed uint64, n int) {
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range n {
		name := fmt.Sprint("t/", random.IntN(8*client.ManyTopics))
		if i%300 == 0 && (p.Publish(r.ctx, "a//b", nil) == nil ||
			p.Publish(r.ctx, "refused", nil, client.Header{}) == nil) {
			r.Error("published an invalid message")
		}
		if i%1000 != 500 {
			r.must(p.Publish(r.ctx, name, []byte(name)))
			continue
		}
		one := []client.Outgoing{{Topic: name, Payload: []byte(name)}}
		_, err := p.PublishAtomic(r.ctx, one, nil)
		r.must(err)
	}
	r.must(p.Flush(r.ctx))
}
