package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/dataset"
)

const (
	// MaxClients is the maximum number of clients. A node accepts this many connections by default;
	// more clients would wait forever.
	MaxClients = 10_000
	// MaxTopics is the maximum number of topics.
	MaxTopics = 16_000_000

	// maxDials is how many connections are opened at the same time.
	maxDials = 32
)

// PublishOptions are the options of Publish.
type PublishOptions struct {
	Connect  client.Options
	Clients  int   // connections, each with its own producer; 1 to MaxClients
	Messages int64 // total number; at least 1
	Size     int   // payload size in bytes, 1 to client.MaxPayload
	Topics   int   // number of topics, 1 to MaxTopics; each client cycles through its share
	Payload  dataset.PayloadKind
	Inflight int           // messages in flight per client; 0: the client's default
	Batch    int           // batch size in bytes; 0: the client's default
	Linger   time.Duration // how long the client waits to fill a batch; 0: its default
	Rate     float64       // total messages per second; 0: no limit
	// Progress is called with the number of new outcomes, by several goroutines. It may be nil.
	Progress func(n int64)
	Note     func(text string) // is told why the cluster keeps Publish waiting; may be nil
}

func (o PublishOptions) validate() error {
	switch {
	case o.Clients < 1 || o.Clients > MaxClients:
		return fmt.Errorf("load: %d clients, want 1 to %d", o.Clients, MaxClients)
	case o.Messages < 1:
		return fmt.Errorf("load: %d messages, want at least 1", o.Messages)
	case o.Size < 1 || o.Size > client.MaxPayload:
		return fmt.Errorf("load: payloads of %d bytes, want 1 to %d", o.Size, client.MaxPayload)
	case o.Topics < 1 || o.Topics > MaxTopics:
		return fmt.Errorf("load: %d topics, want 1 to %d", o.Topics, MaxTopics)
	case o.Inflight < 0 || o.Rate < 0:
		return errors.New("load: inflight and rate must not be negative")
	}
	return nil
}

// Publish publishes o.Messages events through o.Clients producers and waits for all outcomes. It
// counts messages that are refused. It returns an error only if it cannot connect or ctx ends.
func Publish(ctx context.Context, o PublishOptions) (Result, error) {
	if err := o.validate(); err != nil {
		return Result{}, err
	}
	watch := startWatch(ctx, o.Connect, o.Note)
	defer watch.stop()
	workers, err := openPublishers(ctx, watch, o)
	defer closePublishers(workers)
	if err != nil {
		return Result{}, watch.explain(ctx, err)
	}
	watch.task.Store(&task{waiting: func() bool {
		return slices.ContainsFunc(workers, func(p *publisher) bool {
			return p.producer.Stats().Inflight > 0
		})
	}})
	names := topicNames(o.Topics)
	var published atomic.Int64
	began := time.Now()
	var wg sync.WaitGroup
	for i, w := range workers {
		share := o.Messages / int64(o.Clients)
		if int64(i) < o.Messages%int64(o.Clients) {
			share++
		}
		wg.Go(func() { published.Add(w.run(ctx, o, names, share)) })
	}
	wg.Wait()
	elapsed := time.Since(began)
	meters := make([]*meter, len(workers))
	for i, w := range workers {
		meters[i] = w.meter
	}
	r := merge(meters, published.Load(), 0, elapsed)
	r.MBPerS = float64(r.Acked) * float64(o.Size) / 1e6 / elapsed.Seconds()
	r.FirstError = watch.explain(ctx, r.FirstError)
	return r, ctx.Err()
}

// publishAll publishes the input of another benchmark, with two clients. A message that is refused
// is an error.
func publishAll(ctx context.Context, o PublishOptions) (Result, error) {
	o.Clients = 2
	r, err := Publish(ctx, o)
	return r, cmp.Or(err, r.refusal())
}

// refusal returns an error if any message was refused.
func (r *Result) refusal() error {
	if r.FirstError == nil {
		return nil
	}
	return fmt.Errorf("%d messages were refused; the first: %w", r.Refused, r.FirstError)
}

// topicNames returns n topics, a thousand in each partition.
func topicNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("bench/p%d/t%d", i/1000, i%1000)
	}
	return names
}

// publisher is a connection with its producer.
type publisher struct {
	client   *client.Client
	producer *client.Producer
	meter    *meter
	index    int
	events   events
}

// openPublishers connects all publishers, several at the same time, and stops at the first error.
// The caller must close the publishers, also after an error.
func openPublishers(ctx context.Context, w *watch, o PublishOptions) ([]*publisher, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	workers := make([]*publisher, o.Clients)
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(maxDials, o.Clients) {
		wg.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= o.Clients {
					return
				}
				var err error
				if workers[i], err = openPublisher(ctx, w, o, i); err != nil {
					cancel(fmt.Errorf("client %d of %d: %w", i+1, o.Clients, err))
				}
			}
		})
	}
	wg.Wait()
	opened := slices.DeleteFunc(workers, func(w *publisher) bool { return w == nil })
	return opened, context.Cause(ctx)
}

func openPublisher(ctx context.Context, w *watch, o PublishOptions, i int) (*publisher, error) {
	c, err := w.connect(ctx, o.Connect)
	if err != nil {
		return nil, err
	}
	p := &publisher{
		client: c,
		meter:  newMeter(w.counted(o.Progress)),
		index:  i,
		events: events{rng: dataset.Rand{State: uint64(i) << 32}},
	}
	p.producer, err = c.Producer(ctx, client.ProducerOptions{
		MaxInflightMessages: o.Inflight,
		BatchBytes:          o.Batch,
		Linger:              o.Linger,
		OnAck:               p.meter.onAck,
	})
	return p, err
}

func closePublishers(workers []*publisher) {
	for _, w := range workers {
		w.client.Close()
	}
}

// run publishes n messages, waits for their outcomes, and returns how many the client accepted.
func (w *publisher) run(ctx context.Context, o PublishOptions, names []string,
	n int64) (published int64) {
	names, at := w.share(names, o.Clients), 0
	pace := NewPacer(o.Rate / float64(o.Clients))
	for range n {
		if pace.Wait(ctx) != nil {
			break
		}
		payload := w.payload(o)
		if err := w.producer.Publish(ctx, names[at], payload); err != nil {
			if ctx.Err() == nil {
				w.meter.fail(n-published, err)
			}
			break
		}
		published++
		if at++; at == len(names) {
			at = 0
		}
	}
	_ = w.producer.Flush(ctx) // the meter has already counted the error
	return published
}

// share returns the part of the topics that this publisher uses. If there are fewer topics than
// publishers, each uses all of them.
func (w *publisher) share(names []string, publishers int) []string {
	if len(names) < publishers {
		return names
	}
	return names[w.index*len(names)/publishers : (w.index+1)*len(names)/publishers]
}

// payload returns the next payload. It is valid until the next call.
func (w *publisher) payload(o PublishOptions) []byte {
	if o.Payload == dataset.Random {
		w.events.buf = w.events.rng.AppendBytes(w.events.buf[:0], o.Size)
		return w.events.buf
	}
	return w.events.next(o.Size)
}
