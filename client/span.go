package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/record"
)

// emptySpanInterval is how long a processor waits for a message before it gets an empty span.
const emptySpanInterval = time.Second

// epochCheckInterval is how often a processor with nothing to commit asks whether it is fenced.
const epochCheckInterval = 5 * time.Second

// Span is a part of the stream with all its matching messages. It may have none. A span is valid
// until the next step of Spans.
type Span struct {
	From, To Position // the span begins after From, and includes To

	messages Batch
	output   Output
}

// Len returns the number of messages.
func (s *Span) Len() int { return s.messages.Len() }

// Messages returns an iterator over the messages. They are valid as long as the span.
func (s *Span) Messages() iter.Seq[Message] { return s.messages.All() }

// Output returns the output of the span. It must be committed or postponed before the next span,
// even if it has no messages.
func (s *Span) Output() *Output { return &s.output }

// Output collects the messages that are published when a span is committed.
type Output struct {
	p     *Processor
	to    uint64
	batch *batch // nil once it is committed
	err   error  // of the first Publish that failed
}

// Publish adds a message. The caller may reuse payload and headers. All messages of an output may
// have about 1 MiB together. If Publish returns an error, so does the commit, and none of them is
// published.
func (o *Output) Publish(topic string, payload []byte, headers ...Header) error {
	if o.batch == nil {
		return errCommitted
	}
	if o.err != nil {
		return o.err
	}
	id, err := o.p.c.topicID(topic)
	if err == nil {
		err = o.batch.add(id, headers, payload, nil)
	}
	if errors.Is(err, errTogether) {
		err = fmt.Errorf("%w, or set ProcessorOptions.SpanMessages", renamed("publish to "+topic, err))
	}
	o.err = err
	return err
}

var errCommitted = errors.New("the span is already committed")

// Commit publishes the messages and moves the processor's position to the end of the span, or does
// neither. It waits until a majority of the cluster has the commit on disk.
//
// Commit returns ErrFenced if another instance has taken over. If it returns ErrUnknownFate, the
// commit may or may not take effect; the next instance finds out.
func (o *Output) Commit(ctx context.Context) error {
	w := newWaiter()
	if err := o.commit(ctx, w.done); err != nil {
		return err
	}
	_, err := w.wait(ctx, o.p.commitOp)
	return err
}

// CommitAsync is like Commit, but does not wait for the outcome, so that many commits can be on
// their way. If one fails, so do all later ones, and Spans and Flush return its error.
func (o *Output) CommitAsync(ctx context.Context) error { return o.commit(ctx, nil) }

// Postpone ends a span that has no outputs without a commit. The next commit covers it, too. This
// saves an entry of the log for each span, in a processor that seldom publishes. Until that commit
// the position stays where it is, and the next instance would get the span's messages again. If no
// more messages come, an empty span follows.
func (o *Output) Postpone() error {
	switch {
	case o.batch == nil:
		return errCommitted
	case o.err != nil || o.batch.count() > 0:
		return fmt.Errorf("processor %s: a span with outputs cannot be postponed: commit it",
			o.p.info.Name)
	}
	o.p.producer.recycle(o.batch)
	o.batch = nil
	return nil
}

func (p *Processor) commitOp() string { return "processor " + p.info.Name + ": commit" }

// commit queues the commit. done gets its outcome, and may be nil.
func (o *Output) commit(ctx context.Context, done func(Ack, error)) error {
	p, to, b := o.p, o.to, o.batch
	switch {
	case b == nil:
		return errCommitted
	case o.err != nil:
		p.fail(withOp(p.commitOp(), o.err))
	}
	if p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	b.callbacks[0] = func(a Ack, err error) {
		if err != nil {
			p.fail(renamed(p.commitOp(), err))
		} else {
			p.committed.Store(to)
		}
		if done != nil {
			done(a, err)
		}
	}
	if err := p.producer.queueAtomic(ctx, b, time.Now()); err != nil {
		return withOp(p.commitOp(), err)
	}
	o.batch, p.reader.from, p.reader.checked = nil, to, time.Now()
	return nil
}

// Spans returns an iterator over the stream after the processor's position, in spans without gaps.
// While the stream grows but nothing matches, it yields an empty span about once a second. Like
// Subscription.Messages, it ends only with an error, or when the caller leaves the loop.
//
//	for span, err := range p.Spans(ctx) {
//		if err != nil {
//			return err
//		}
//		out := span.Output()
//		for m := range span.Messages() {
//			out.Publish("totals/"+m.Topic, count(m))
//		}
//		if err := out.Commit(ctx); err != nil {
//			return err
//		}
//	}
func (p *Processor) Spans(ctx context.Context) iter.Seq2[*Span, error] {
	return func(yield func(*Span, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(p.ctx, cancel)()
		for {
			err := p.reader.next(ctx)
			if p.ctx.Err() != nil {
				err = context.Cause(p.ctx)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if !yield(&p.reader.span, nil) {
				return
			}
		}
	}
}

// spanReader cuts a subscription into spans.
type spanReader struct {
	p    *Processor
	sub  *Subscription // nil before the first span
	rest Batch         // messages that were received and are in no span yet
	from uint64        // end of the last span whose commit was begun
	to   uint64        // end of the last span
	span Span

	checked time.Time // when the epoch was checked last; a commit does that, too
}

func (r *spanReader) close() {
	if r.sub != nil {
		_ = r.sub.Close()
	}
}

// next makes the next span.
func (r *spanReader) next(ctx context.Context) error {
	p := r.p
	if r.span.output.batch != nil {
		return fmt.Errorf("processor %s: the span up to seq %d was not committed or postponed", p.info.Name, r.to)
	}
	to, err := r.await(ctx)
	if err != nil {
		return withOp("processor "+p.info.Name, err)
	}
	var messages Batch
	if r.rest.count > 0 {
		if first := record.Record(r.rest.run).Seq(); first <= r.to {
			return &Error{Op: "processor " + p.info.Name, Code: CodeProtocol, Message: fmt.Sprintf(
				"message %d came after the server had said that nothing matches up to %d", first, r.to)}
		}
		messages, to = r.rest.cut(p.o.SpanMessages)
	}
	commit := processor.Command{Op: processor.Commit, Name: p.info.Name, Epoch: p.info.Epoch,
		From: r.from, To: to}
	r.span = Span{From: positionIn(p.stream, r.to), To: positionIn(p.stream, to),
		messages: messages,
		output:   Output{p: p, to: to, batch: p.producer.commandBatch(commit.Append(nil))}}
	r.to = to
	return nil
}

// await waits until rest has messages, or until it is time for an empty span, which ends at to.
func (r *spanReader) await(ctx context.Context) (to uint64, err error) {
	if r.sub == nil {
		r.sub, err = r.p.c.Subscribe(ctx, SubscribeOptions{Filters: r.p.info.Filters,
			From: After(positionIn(r.p.stream, r.to))})
	}
	// An empty span that ends at r.to is of use only to commit spans that were postponed.
	for err == nil && r.rest.count == 0 && (to < r.to || to == r.from) {
		if time.Since(r.checked) >= epochCheckInterval {
			r.p.checkEpoch(ctx)
			r.checked = time.Now()
		}
		r.sub.wakeAt = time.Now().Add(emptySpanInterval)
		var b *Batch
		if b, err = r.sub.NextBatch(ctx); err == nil {
			r.rest, to, err = *b, r.sub.Position().Seq(), r.checkStream()
		}
	}
	if err == nil {
		err = ctx.Err()
	}
	return to, err
}

// checkStream ends the processor if the stream was restored. The subscription continues if it has
// lost no match, but the epoch and the positions of spans are valid only in the old stream.
func (r *spanReader) checkStream() error {
	p, l := r.p, r.sub.stream
	if l.Current() == p.stream.Current() {
		return nil
	}
	err := forked("processor "+p.info.Name, l.Fork(*p.stream), nil)
	p.fail(err)
	return err
}

// cut removes the first n messages from b, or all if n is not positive. It returns them and the seq
// of the last. b must have a message.
func (b *Batch) cut(n int) (first Batch, last uint64) {
	first = *b
	if n > 0 {
		first.count = min(n, b.count)
	}
	size := 0
	for range first.count {
		last = record.Record(b.run[size:]).Seq()
		size += record.Scan(b.run[size:])
	}
	first.run, b.run, b.count = b.run[:size], b.run[size:], b.count-first.count
	return first, last
}
