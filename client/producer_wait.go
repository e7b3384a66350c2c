package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/internal/record"
)

// waiter passes the outcome of a message from its callback to the caller that waits for it.
type waiter struct {
	ch  chan struct{}
	ack Ack
	err error
}

func newWaiter() *waiter { return &waiter{ch: make(chan struct{})} }

func (w *waiter) done(a Ack, err error) {
	w.ack, w.err = a, err
	close(w.ch)
}

// wait returns the outcome, or ErrUnknownFate if ctx ends first. It calls op only for the operation
// of an error, because making that text takes an allocation.
func (w *waiter) wait(ctx context.Context, op func() string) (Ack, error) {
	select {
	case <-w.ch:
		if w.err != nil {
			return Ack{}, renamed(op(), w.err)
		}
		return w.ack, nil
	case <-ctx.Done():
		return Ack{}, &Error{Op: op(), Code: CodeUnknown, Cause: ctx.Err()}
	}
}

// PublishAtomic publishes all messages with consecutive seqs, or none of them. It waits for the
// outcome like PublishSync and returns the ack of the first message. All messages together may have
// at most about 1 MiB.
//
// If there are preconditions, the cluster publishes the messages only if all of them hold at that
// moment. Otherwise PublishAtomic returns ErrPreconditionFailed. Error.Index is then the index of
// the failed precondition, and Error.Position the position of its topic's last message.
func (p *Producer) PublishAtomic(ctx context.Context, messages []Outgoing,
	preconditions []Precondition) (Ack, error) {
	if len(messages) == 0 {
		return Ack{}, errors.New("publish atomically: no messages")
	}
	b, err := p.buildAtomic(messages, preconditions)
	if err != nil {
		return Ack{}, fmt.Errorf("publish atomically: %w", err)
	}
	w := newWaiter()
	b.callbacks = append(b.callbacks, w.done)
	if err := p.queueAtomic(ctx, b, time.Now()); err != nil {
		return Ack{}, err
	}
	return w.wait(ctx, func() string { return "publish to " + messages[0].Topic })
}

// buildAtomic encodes the messages as one batch.
func (p *Producer) buildAtomic(messages []Outgoing, preconditions []Precondition) (*batch, error) {
	b := new(batch)
	pre, err := p.preconditions(preconditions)
	if err != nil {
		return nil, err
	}
	b.reset(minBatchBytes, pre)
	b.atomic = true
	for _, c := range pre {
		b.pre = append(b.pre, c.Topic)
	}
	return b, p.addAll(b, messages)
}

// addAll copies messages into a batch.
func (p *Producer) addAll(b *batch, messages []Outgoing) error {
	for i := range messages {
		m := &messages[i]
		id, err := p.c.topicID(m.Topic)
		if err != nil {
			return err
		}
		if err := b.add(id, m.Headers, m.Payload, nil); err != nil {
			return err
		}
	}
	return nil
}

// preconditions converts positions to seqs of the producer's stream, which never changes.
func (p *Producer) preconditions(list []Precondition) (pre []record.Precondition, err error) {
	p.mu.Lock()
	stream := *p.mu.stream // set when the producer was opened
	p.mu.Unlock()
	for _, c := range list {
		id, err := p.c.topicID(c.Topic)
		if err != nil {
			return nil, err
		}
		seq, err := seqOf("precondition of "+c.Topic, stream, c.Last)
		if err != nil {
			return nil, err
		}
		pre = append(pre, record.Precondition{Topic: id, LastSeq: seq})
	}
	return pre, nil
}

// queueAtomic queues the batch after everything that was published before. While the producer has
// given up and cannot be opened again, it waits only for RetryTimeout after the time asked.
func (p *Producer) queueAtomic(ctx context.Context, b *batch, asked time.Time) error {
	size, late := b.size(), false
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.waitLocked(ctx, func() bool {
		if p.mu.opening == newNumbers {
			late = p.o.RetryTimeout > 0 && time.Since(asked) >= p.o.RetryTimeout
			return late
		}
		if len(p.mu.queue)+2 > MaxInflightBatches {
			return false
		}
		fits := p.mu.messages+b.numbers() <= p.o.MaxInflightMessages &&
			p.mu.bytes+size <= p.o.MaxInflightBytes
		return fits || p.mu.messages == 0
	})
	if late {
		err = givenUpError(false, p.whyGiveUpLocked())
	}
	if err != nil {
		return err
	}
	if p.mu.current != nil && p.mu.current.count() > 0 {
		p.sealLocked()
	}
	b.began = time.Now()
	spare := p.mu.current
	p.mu.current = b
	p.chargeLocked(b, size, b.numbers())
	p.sealLocked()
	p.mu.current = spare
	return nil
}

// Flush sends the messages that wait to fill a batch, and waits until every message published
// before the call has an outcome. It returns the first failure since the last Flush that no
// callback received.
func (p *Producer) Flush(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.flushing++
	defer func() { p.mu.flushing-- }()
	p.sendIfReadyLocked()
	for target := p.mu.added; p.mu.released < target; {
		if err := p.awaitChangeLocked(ctx); err != nil && p.mu.released < target {
			return fmt.Errorf("flush: %d messages in flight: %w", p.mu.messages, err)
		}
	}
	err := p.mu.unreported
	p.mu.unreported = nil
	return err
}

// Close calls Flush and then ends the producer. If ctx ends first, the messages that have no
// outcome yet fail. Close returns the error of Flush. The id can be opened again.
func (p *Producer) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	p.abort()
	return err
}
