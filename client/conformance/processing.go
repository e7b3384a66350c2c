package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/client"
)

// name returns a name for a processor or group that no other test uses.
func (e *env) name() string { return strings.NewReplacer("/", ".", " ", "-").Replace(e.root) }

// processor opens the test's processor, which reads the topic "in".
func (e *env) processor(c *client.Client, o client.ProcessorOptions) *client.Processor {
	e.Helper()
	o.Filters = []string{e.topic("in")}
	p, err := c.Processor(e.ctx, e.name(), o)
	e.must(err)
	e.Cleanup(func() { _ = p.Close(e.ctx) })
	return p
}

// copyUpTo copies messages to the topic "out", until the processor has passed a seq.
func (e *env) copyUpTo(p *client.Processor, seq uint64) {
	e.Helper()
	for span, err := range p.Spans(e.ctx) {
		e.must(err)
		for m := range span.Messages() {
			e.must(span.Output().Publish(e.topic("out"), m.Payload))
		}
		e.must(span.Output().CommitAsync(e.ctx))
		if span.To.Seq() >= seq {
			break
		}
	}
	e.must(p.Flush(e.ctx))
}

// wantCopies checks that the topic "out" has the payloads "0" to "n-1".
func (e *env) wantCopies(c *client.Client, n int) {
	e.Helper()
	var got, want []string
	for _, m := range e.read(c, client.SubscribeOptions{Filters: []string{e.topic("out")}}) {
		got = append(got, string(m.Payload))
	}
	for i := range n {
		want = append(want, fmt.Sprint(i))
	}
	if !slices.Equal(got, want) {
		e.Errorf("the outputs are %v, want 0 to %d", got, n-1)
	}
}

func takeOver(e *env) {
	c := e.connect()
	acks := e.publish(e.producer(c, client.ProducerOptions{}), e.topic("in"), 10)
	old := e.processor(c, client.ProcessorOptions{SpanMessages: 2})
	e.copyUpTo(old, acks[3].Seq)

	p := e.processor(c, client.ProcessorOptions{})
	if p.Epoch() != old.Epoch()+1 || p.Position() != old.Position() {
		e.Errorf("epoch %d at %v follows epoch %d at %v", p.Epoch(), p.Position(), old.Epoch(),
			old.Position())
	}
	for span, err := range old.Spans(e.ctx) {
		e.must(err)
		e.must(span.Output().Publish(e.topic("out"), []byte("fenced")))
		e.wantError(span.Output().Commit(e.ctx), client.ErrFenced)
		break
	}
	e.copyUpTo(p, acks[9].Seq)
	e.wantCopies(c, 10)
}

// feed publishes the payloads from to to-1 to the topic "in". It returns the position of the last.
func (e *env) feed(c *client.Client, from, to int) client.Position {
	e.Helper()
	p := e.producer(c, client.ProducerOptions{})
	for i := from; i < to-1; i++ {
		e.must(p.Publish(e.ctx, e.topic("in"), fmt.Append(nil, i)))
	}
	a, err := p.PublishSync(e.ctx, e.topic("in"), fmt.Append(nil, to-1))
	e.must(errors.Join(err, p.Close(e.ctx)))
	return a.Position()
}

// nextSpan returns the result of one step of Spans.
func (e *env) nextSpan(p *client.Processor) (span *client.Span, err error) {
	for span, err = range p.Spans(e.ctx) {
		break
	}
	return span, err
}

// spanWithMessages commits empty spans, and returns the first other one.
func (e *env) spanWithMessages(p *client.Processor) *client.Span {
	e.Helper()
	for {
		span, err := e.nextSpan(p)
		e.must(err)
		if span.Len() > 0 {
			return span
		}
		e.must(span.Output().Commit(e.ctx))
	}
}

func (e *env) describe(c *client.Client) client.ProcessorInfo {
	e.Helper()
	info, err := c.DescribeProcessor(e.ctx, e.name())
	e.must(err)
	return info
}

// copyWithFaults copies messages with many commits on their way, and causes a fault after every so
// many spans. Half way, a new instance takes over without waiting for the old one's commits.
func (e *env) copyWithFaults(every int, fault func()) {
	const n, perSpan = 300, 3
	c := e.connect()
	last := e.feed(c, 0, n)
	p := e.processor(c, client.ProcessorOptions{SpanMessages: perSpan})
	for i, at := 1, p.Position(); at.Seq() < last.Seq(); i++ {
		span, err := e.nextSpan(p)
		e.must(err)
		if span.From != at || span.Len() > perSpan {
			e.Fatalf("after %v comes a span from %v with %d messages", at, span.From, span.Len())
		}
		for m := range span.Messages() {
			e.must(span.Output().Publish(e.topic("out"), m.Payload))
		}
		e.must(span.Output().CommitAsync(e.ctx))
		if at = span.To; i%every == 0 {
			fault()
		}
		if i == n/perSpan/2 {
			p = e.processor(c, client.ProcessorOptions{SpanMessages: perSpan})
			at = p.Position()
		}
	}
	e.must(p.Flush(e.ctx))
	if info := e.describe(c); info.Position != last || p.Position() != last {
		e.Errorf("the position is %v, and %v in the cluster, want %v", p.Position(), info.Position,
			last)
	}
	e.wantCopies(c, n)
}

func processOverLostConnections(e *env) { e.copyWithFaults(16, e.conns.cut) }

func processOverLeaderChanges(e *env) {
	if e.target.MoveLeader == nil {
		e.Skip("the target cannot move its leader")
	}
	e.copyWithFaults(40, e.target.MoveLeader)
}

// emptySpan checks that a processor passes messages that do not match. An empty span may have
// outputs.
func emptySpan(e *env) {
	c := e.connect()
	other := e.publish(e.producer(c, client.ProducerOptions{}), e.topic("other"), 1)[0]
	p := e.processor(c, client.ProcessorOptions{})
	for p.Position().Seq() < other.Seq {
		span, err := e.nextSpan(p)
		e.must(err)
		if span.Len() != 0 || span.From != p.Position() || span.To.Compare(span.From) <= 0 {
			e.Fatalf("at %v: %d messages from %v to %v", p.Position(), span.Len(), span.From, span.To)
		}
		if span.To.Seq() >= other.Seq {
			e.must(span.Output().Publish(e.topic("out"), []byte("0")))
		}
		e.must(span.Output().Commit(e.ctx))
	}
	if info := e.describe(c); info.Position != p.Position() || info.Head.Seq() <= other.Seq {
		e.Errorf("the cluster has %+v, want the position %v", info, p.Position())
	}
	e.wantCopies(c, 1)
}

// processFrom checks that From places a new processor, and does not move one that exists.
func processFrom(e *env) {
	c := e.connect()
	start := e.feed(c, 100, 103)
	last := e.feed(c, 0, 4)
	for _, from := range []client.Start{client.After(start), client.Now(), client.First()} {
		if p := e.processor(c, client.ProcessorOptions{From: from}); p.Position() != start {
			e.Errorf("from %v: the position is %v, want %v", from, p.Position(), start)
		}
	}
	e.copyUpTo(e.processor(c, client.ProcessorOptions{}), last.Seq())
	e.wantCopies(c, 4)
	e.wantRestored(e.processor(c, client.ProcessorOptions{}).Restore, nil, "0 1 2 3")
}

// changedFilters checks that other filters are refused, and do not fence the running instance.
// Their order does not matter.
func changedFilters(e *env) {
	c := e.connect()
	open := func(filters ...string) (*client.Processor, error) {
		p, err := c.Processor(e.ctx, e.name(), client.ProcessorOptions{Filters: filters})
		if err == nil {
			e.Cleanup(func() { _ = p.Close(e.ctx) })
		}
		return p, err
	}
	in, other := e.topic("in"), e.topic("other")
	_, err := open(in, other)
	e.must(err)
	p, err := open(other, in, other)
	e.must(err)
	_, err = open(in)
	e.wantError(err, client.ErrMismatch)
	e.copyUpTo(p, e.feed(c, 0, 2).Seq())
	e.wantCopies(c, 2)
}

// outputTooLarge checks that no part of such an output is published, even if the caller ignores the
// error, and that the next instance gets the span again.
func outputTooLarge(e *env) {
	c := e.connect()
	last := e.feed(c, 0, 2)
	for _, sizes := range [][]int{{1, 1<<20 + 1}, {600 << 10, 600 << 10}} {
		p := e.processor(c, client.ProcessorOptions{})
		out := e.spanWithMessages(p).Output()
		e.must(out.Publish(e.topic("out"), make([]byte, sizes[0])))
		e.wantError(out.Publish(e.topic("out"), make([]byte, sizes[1])), client.ErrTooLarge)
		e.wantError(out.Publish(e.topic("out"), nil), client.ErrTooLarge)
		e.wantError(out.Commit(e.ctx), client.ErrTooLarge)
		_, err := e.nextSpan(p)
		e.wantError(err, client.ErrTooLarge)
	}
	e.copyUpTo(e.processor(c, client.ProcessorOptions{}), last.Seq())
	e.wantCopies(c, 2)
}

// spanNotCommitted checks that a span can be neither skipped nor committed twice.
func spanNotCommitted(e *env) {
	c := e.connect()
	last := e.feed(c, 0, 3)
	p := e.processor(c, client.ProcessorOptions{SpanMessages: 1})
	out := e.spanWithMessages(p).Output()
	e.must(out.Publish(e.topic("out"), []byte("0")))
	if _, err := e.nextSpan(p); err == nil || !strings.Contains(err.Error(), "not committed") {
		e.Fatalf("the span after one that was not committed: %v", err)
	}
	e.must(out.Commit(e.ctx))
	if out.Publish(e.topic("out"), nil) == nil || out.Commit(e.ctx) == nil {
		e.Error("a committed output can still be used")
	}
	e.must(e.spanWithMessages(p).Output().Publish(e.topic("out"), []byte("never committed")))
	e.must(p.Close(e.ctx))
	e.copyUpTo(e.processor(c, client.ProcessorOptions{}), last.Seq())
	e.wantCopies(c, 3)
}

// postponedSpans checks that the next commit covers postponed spans, and nothing else does.
func postponedSpans(e *env) {
	c := e.connect()
	last := e.feed(c, 0, 3)
	one := client.ProcessorOptions{SpanMessages: 1}
	p := e.processor(c, one)
	span := e.spanWithMessages(p)
	e.must(span.Output().Postpone())
	if span.Output().Postpone() == nil || span.Output().Commit(e.ctx) == nil {
		e.Error("a postponed output can still be used")
	}
	e.must(p.Close(e.ctx))

	p = e.processor(c, one)
	var read [][]byte
	for range 3 {
		span = e.spanWithMessages(p)
		for m := range span.Messages() {
			read = append(read, slices.Clone(m.Payload))
		}
		if len(read) < 3 {
			e.must(span.Output().Postpone())
		}
	}
	for _, payload := range read {
		e.must(span.Output().Publish(e.topic("out"), payload))
	}
	if span.Output().Postpone() == nil {
		e.Fatal("outputs were postponed")
	}
	e.must(span.Output().Commit(e.ctx))
	if at := e.describe(c).Position; at != last {
		e.Errorf("the position is %v, want %v", at, last)
	}
	e.wantCopies(c, 3)
}

func unknownProcessor(e *env) {
	c := e.connect()
	filters := []string{e.all()}
	for _, o := range []client.ProcessorOptions{{}, {Filters: []string{"a/**/b"}},
		{Filters: filters, Keep: 65}, {Filters: filters, Keep: -1}} {
		if _, err := c.Processor(e.ctx, e.name(), o); err == nil {
			e.Errorf("a processor was opened with %+v", o)
		}
	}
	_, err := c.DescribeProcessor(e.ctx, e.name())
	e.wantError(err, client.ErrUnknownProcessor)
	e.wantError(c.RestoreAt(e.ctx, e.name(), client.At(1), client.Restorer{}),
		client.ErrUnknownProcessor)
}

// restoredProcessor restores a backup under a running processor. That instance must stop, and the
// next one continues where the backup was made.
func restoredProcessor(e *env) {
	if e.target.Backup == nil {
		e.Skip("the target cannot restore a backup")
	}
	c := e.connect()
	kept := e.feed(c, 0, 3)
	old := e.processor(c, client.ProcessorOptions{})
	e.copyUpTo(old, kept.Seq())
	e.must(old.Checkpoint(e.ctx, kept, "", strings.NewReader("kept")))
	restore := e.target.Backup()
	lost := e.feed(c, 100, 103)
	e.copyUpTo(old, lost.Seq())
	e.must(old.Checkpoint(e.ctx, lost, "", strings.NewReader("lost")))
	restore()

	c = e.connect()
	last := e.feed(c, 3, 12)
	_, err := e.nextSpan(old)
	e.wantError(err, client.ErrForked)
	e.wantError(old.Checkpoint(e.ctx, lost, "", strings.NewReader("lost")), client.ErrForked)
	e.wantError(c.RestoreAt(e.ctx, e.name(), lost, client.Restorer{}), client.ErrForked)
	p := e.processor(c, client.ProcessorOptions{})
	if p.Epoch() <= old.Epoch()+1 || p.Position() != kept {
		e.Errorf("epoch %d at %v follows epoch %d, want it at %v", p.Epoch(), p.Position(),
			old.Epoch(), kept)
	}
	e.wantRestored(p.Restore, nil, "kept")
	e.copyUpTo(p, last.Seq())
	e.wantCopies(c, 12)
}
