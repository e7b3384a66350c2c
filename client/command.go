package client

import (
	"context"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/internal/record"
)

// Processors and members send their commands through a producer. So these keep their order, and
// each takes effect once, however often it is sent.

// commandBatch returns a batch with a command. It reuses the memory of an earlier batch.
func (p *Producer) commandBatch(command []byte) *batch {
	p.mu.Lock()
	b := p.takeFreeLocked()
	p.mu.Unlock()
	b.reset(record.BatchHeaderSize, nil)
	b.builder.ResetCommand(b.buf, command)
	b.atomic, b.callbacks = true, append(b.callbacks, nil) // the first callback gets the outcome
	return b
}

// recycle takes back a batch of commandBatch that was not sent.
func (p *Producer) recycle(b *batch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.mu.free) < MaxInflightBatches {
		p.mu.free = append(p.mu.free, b)
	}
}

// execute sends a command without outputs, and waits for its outcome.
func (p *Producer) execute(ctx context.Context, op string, command []byte) error {
	b, w := p.commandBatch(command), newWaiter()
	b.callbacks[0] = w.done
	if err := p.queueAtomic(ctx, b, time.Now()); err != nil {
		return withOp(op, err)
	}
	_, err := w.wait(ctx, func() string { return op })
	return err
}

// abort ends the producer without waiting for outcomes.
func (p *Producer) abort() {
	p.cancel()
	p.tasks.Wait()
}

// firstSeq returns the first seq for a new processor or group, or 0 for the oldest one that is
// kept. A start that is gone is no error here, because it does not matter to one that exists.
func (c *Client) firstSeq(ctx context.Context, filters []string, from Start) (uint64, error) {
	if from == First() {
		return 0, nil
	}
	from.future = false // a position is never ahead of the stream
	sub, err := c.Subscribe(ctx, SubscribeOptions{Filters: filters, From: from})
	if errors.Is(err, ErrGone) {
		return max(from.value, 1), nil
	}
	if err != nil {
		return 0, err
	}
	return sub.Position().Seq() + 1, sub.Close()
}
