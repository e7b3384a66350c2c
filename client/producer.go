package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/cantus-bus/cantus/client/internal/retry"
	"github.com/cantus-bus/cantus/client/internal/topics"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/record"
)

// Producer publishes messages in order, each exactly once, even if servers fail. All methods are
// safe for concurrent use. Messages published by one goroutine keep their order.
//
// Each message has a number that belongs to the producer's id and epoch. The producer keeps
// messages until they are acknowledged. If a server fails, it sends them again to the next leader
// with the same numbers, and the cluster drops those that it has already.
type Producer struct {
	c            *Client
	o            ProducerOptions
	randomID     bool          // the id is random, so nobody else can hold it
	wake         chan struct{} // holds one token: maintain has something to do
	callbackWake chan struct{} // holds one token: runCallbacks has something to do

	ctx    context.Context // canceled when the producer stops
	cancel context.CancelFunc
	tasks  sync.WaitGroup // the goroutines maintain and runCallbacks

	// avoid lists the addresses that failed since the last ack; avoidSince is the number of acks at
	// that time. Both are used only by connect, which runs in Client.Producer first and then in
	// maintain.
	avoid      retry.Avoided
	avoidSince uint64

	resent, duplicates, relinked atomic.Uint64

	mu struct {
		sync.Mutex
		err  error // why nothing can be published any more
		conn *conn // where batches go; nil while maintain looks for a connection
		// generation: counts how often everything in flight was sent again; answers to copies of an
		// older generation are ignored
		gen         uint32
		resendCause error  // why everything must be sent again; nil if it need not
		lastFailure error  // cause of the last resend; nil if there was none since the last ack
		acks        uint64 // batches that the cluster has published or refused, in total
		// whether the producer must be opened before it sends anything; Invariant: queue is empty
		// while this is newNumbers
		opening opening
		// requests to open the producer that got no answer; each of them may still be executed and
		// fence the current epoch
		unansweredOpens uint64
		epoch           uint32 // epoch of the id; fences all earlier ones
		// the stream that the epoch and the numbers belong to; nil until the producer was opened,
		// then it never changes
		stream     *branch.Lineage
		next       uint64           // number of the next message to be sealed
		current    *batch           // the batch being filled; nil or empty if no message waits
		late       topics.LateNames // Invariant: one for each topics.Late in current, in order
		lingerOver bool             // current has waited for Linger
		// sealed batches without an outcome, in order. Invariant: len <= MaxInflightBatches, and
		// the numbers have no gaps
		queue      []*batch
		settled    []*batch // settled batches that runCallbacks has not taken yet
		delivering bool     // runCallbacks is reporting outcomes
		free       []*batch // batches to reuse; Invariant: len <= MaxInflightBatches

		bytes, messages int    // handed to Publish and not released
		added, released uint64 // total numbers of messages
		// callers of Flush; while there are any, batches do not linger
		flushing   int
		unreported error         // the first failure that no callback received; Flush returns it
		room       chan struct{} // closed and replaced when waiters must look again
		waiting    bool          // somebody waits on room
		linger     *time.Timer
	}
}

// Producer opens a producer. The cluster gives the producer's id a new epoch, which fences every
// producer that opened the same id before. It retries until ctx ends or RetryTimeout has passed.
//
// The caller must close the producer.
func (c *Client) Producer(ctx context.Context, o ProducerOptions) (*Producer, error) {
	p := &Producer{
		c:            c,
		o:            o.withDefaults(c),
		randomID:     o.ID == (ProducerID{}),
		wake:         make(chan struct{}, 1),
		callbackWake: make(chan struct{}, 1),
	}
	p.ctx, p.cancel = context.WithCancel(c.ctx)
	p.mu.opening = newNumbers
	p.mu.room = make(chan struct{})
	p.mu.linger = time.AfterFunc(time.Hour, p.onLinger)
	p.mu.linger.Stop()
	if err := p.openFirst(ctx); err != nil {
		p.cancel()
		return nil, withOp(opOpen, err)
	}
	if !c.attach(p) {
		p.cancel()
		return nil, fmt.Errorf("open producer: client: %w", ErrClosed)
	}
	return p, nil
}

// attach starts the producer's goroutines. It returns false if the client is closed.
func (c *Client) attach(p *Producer) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.closed {
		return false
	}
	c.mu.producers[p] = struct{}{}
	p.tasks.Add(2)
	c.tasks.Go(func() {
		defer p.tasks.Done()
		defer c.detach(p)
		p.maintain()
	})
	c.tasks.Go(func() {
		defer p.tasks.Done()
		p.runCallbacks()
	})
	return true
}

func (c *Client) detach(p *Producer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.mu.producers, p)
}

// wakeProducers makes all producers look for a better connection.
func (c *Client) wakeProducers() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range c.mu.producers {
		notify(p.wake)
	}
}

// ID returns the producer's id.
func (p *Producer) ID() ProducerID { return p.o.ID }

// Epoch returns the epoch of the producer's current session. It grows each time that the id is
// opened.
func (p *Producer) Epoch() uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.epoch
}

// ProducerStats are counters of a producer.
type ProducerStats struct {
	Resent     uint64 // batches sent again
	Duplicates uint64 // batches that the cluster had already when they were sent again
	Relinked   uint64 // moves to another connection; each resends everything
	Inflight   int    // messages without an outcome
}

// Stats returns the current counters.
func (p *Producer) Stats() ProducerStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return ProducerStats{
		Resent:     p.resent.Load(),
		Duplicates: p.duplicates.Load(),
		Relinked:   p.relinked.Load(),
		Inflight:   p.mu.messages,
	}
}

// Publish queues a message and returns. The caller may reuse payload and headers. Publish waits
// only when the producer has reached one of its inflight limits (see ProducerOptions), at most
// until ctx ends.
//
// If Publish returns an error, the message will not be published. Otherwise ProducerOptions.OnAck
// or Flush reports the outcome.
func (p *Producer) Publish(ctx context.Context, topic string, payload []byte,
	headers ...Header) error {
	return p.publish(ctx, topic, payload, headers, nil)
}

// PublishAsync is like Publish, but calls done with the outcome of this message. If PublishAsync
// returns nil, done is called exactly once. Callbacks run in the order of publishing, on a
// goroutine of the producer. They must not call Publish or Flush, which may wait for the message.
func (p *Producer) PublishAsync(ctx context.Context, topic string, payload []byte,
	done func(Ack, error), headers ...Header) error {
	return p.publish(ctx, topic, payload, headers, done)
}

// PublishBytes is like PublishAsync for a topic that the caller builds in a buffer. It saves the
// allocation of a string for each message. The caller may reuse the buffer. done may be nil.
func (p *Producer) PublishBytes(ctx context.Context, topic, payload []byte, done func(Ack, error),
	headers ...Header) error {
	name := unsafe.String(unsafe.SliceData(topic), len(topic))
	return p.publish(ctx, name, payload, headers, done)
}

// PublishSync publishes a message and waits until a majority of the cluster has it on disk. If ctx
// ends while the message is in flight, PublishSync returns ErrUnknownFate, because the message may
// still be published.
func (p *Producer) PublishSync(ctx context.Context, topic string, payload []byte,
	headers ...Header) (Ack, error) {
	w := newWaiter()
	if err := p.publish(ctx, topic, payload, headers, w.done); err != nil {
		return Ack{}, err
	}
	return w.wait(ctx, func() string { return "publish to " + topic })
}

// publish adds a message to the current batch. Neither it nor its error keeps the bytes of topic.
func (p *Producer) publish(ctx context.Context, topic string, payload []byte, headers []Header,
	done func(Ack, error)) error {
	id, err := p.c.topics.IDOrLate(topic)
	if err != nil {
		return topicError(topic, err)
	}
	if len(payload) > MaxPayload {
		return &Error{Op: "publish to " + topic, Code: CodePublishTooLarge,
			Message: fmt.Sprintf("the payload has %d bytes, the limit is %d", len(payload),
				MaxPayload)}
	}
	size := record.PaddedSize(recordHeaders(headers), len(payload))
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.waitRoomLocked(ctx, size); err != nil {
		return err
	}
	b := p.currentLocked(size)
	if err := b.add(id, headers, payload, done); err != nil {
		return err
	}
	if id == topics.Late {
		p.mu.late.Add(topic)
	}
	p.chargeLocked(b, size, 1)
	p.sendIfReadyLocked()
	return nil
}

// chargeLocked counts messages towards the producer's limits.
func (p *Producer) chargeLocked(b *batch, size, messages int) {
	b.charged += size
	p.mu.bytes += size
	p.mu.messages += messages
	p.mu.added += uint64(messages)
}

// waitRoomLocked waits until a message of size bytes fits into the current batch or a new one.
func (p *Producer) waitRoomLocked(ctx context.Context, size int) error {
	if p.mu.err == nil && p.roomLocked(size) {
		return nil
	}
	return p.waitLocked(ctx, func() bool { return p.roomLocked(size) })
}

// waitLocked waits until ok returns true. It returns an error if the producer has failed or ctx
// ends.
func (p *Producer) waitLocked(ctx context.Context, ok func() bool) error {
	for {
		if p.mu.err != nil {
			return p.mu.err
		}
		if ok() {
			return nil
		}
		if err := p.awaitChangeLocked(ctx); err != nil {
			return fmt.Errorf("publish: wait for room behind %d messages in flight: %w",
				p.mu.messages, err)
		}
	}
}

// awaitChangeLocked releases the mutex until roomChangedLocked is called. It returns ctx's error if
// ctx ends first.
func (p *Producer) awaitChangeLocked(ctx context.Context) error {
	room := p.mu.room
	p.mu.waiting = true
	p.mu.Unlock()
	defer p.mu.Lock()
	select {
	case <-room:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// roomLocked reports whether a message of size bytes can be added now. One message is always
// accepted when nothing is in flight.
func (p *Producer) roomLocked(size int) bool {
	if p.mu.messages == 0 {
		return true
	}
	if p.mu.messages >= p.o.MaxInflightMessages || p.mu.bytes+size > p.o.MaxInflightBytes {
		return false
	}
	return p.fitsLocked(size) || p.sealableLocked()
}

// fitsLocked reports whether the current batch has room for size more bytes.
func (p *Producer) fitsLocked(size int) bool {
	b := p.mu.current
	return b == nil || b.count() == 0 || b.size()+size <= p.o.BatchBytes
}

// sealableLocked reports whether a batch may join the queue.
func (p *Producer) sealableLocked() bool {
	return p.mu.opening != newNumbers && len(p.mu.queue) < MaxInflightBatches
}

// currentLocked returns the batch to which size bytes are added next. The caller has checked
// roomLocked.
func (p *Producer) currentLocked(size int) *batch {
	if !p.fitsLocked(size) {
		p.sealLocked()
	}
	if p.mu.current == nil {
		p.mu.current = p.takeFreeLocked()
		p.mu.current.reset(max(p.o.BatchBytes, record.BatchHeaderSize+size), nil)
	}
	if b := p.mu.current; b.count() == 0 {
		b.began = time.Now()
	}
	return p.mu.current
}

func (p *Producer) takeFreeLocked() *batch {
	n := len(p.mu.free)
	if n == 0 {
		return new(batch)
	}
	b := p.mu.free[n-1]
	p.mu.free = p.mu.free[:n-1]
	return b
}
