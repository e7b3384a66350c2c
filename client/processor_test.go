package client_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/internal/bubble"
)

// processor opens a processor that reads the topic "in", one message at a time.
func (r *rig) processor() *client.Processor {
	r.Helper()
	p, err := r.c.Processor(r.ctx, "p",
		client.ProcessorOptions{Filters: []string{"in"}, SpanMessages: 1})
	r.must(err)
	r.Cleanup(func() { _ = p.Close(r.ctx) })
	return p
}

// nextSpan returns the result of one step of Spans.
func (r *rig) nextSpan(p *client.Processor) (span *client.Span, err error) {
	for span, err = range p.Spans(r.ctx) {
		break
	}
	return span, err
}

// commitAsync commits the next span with one message for each topic.
func (r *rig) commitAsync(p *client.Processor, topics ...string) *client.Span {
	r.Helper()
	span, err := r.nextSpan(p)
	r.must(err)
	for _, topic := range topics {
		r.must(span.Output().Publish(topic, fmt.Append(nil, span.To.Seq())))
	}
	r.must(span.Output().CommitAsync(r.ctx))
	return span
}

// TestCommitsSurviveFaults loses the opening of a processor, commits with and without outputs, or
// their acks.
func TestCommitsSurviveFaults(t *testing.T) {
	for name, fault := range map[string]func(*fake.Broker){
		"lost ack":     func(b *fake.Broker) { b.LoseAcks(1) },
		"lost publish": func(b *fake.Broker) { b.LosePublishes(1) },
		"unknown":      func(b *fake.Broker) { b.FailPublishes(1, client.CodeUnknown, true) },
		"disk full":    func(b *fake.Broker) { b.FailPublishes(1, client.CodeDiskFull, false) },
	} {
		bubble.Test(t, name, func(t *testing.T) {
			r := newRig(t, fake.Options{Nodes: 3})
			r.publish("in", 6)
			fault(r.b)
			p := r.processor()
			for range 3 {
				fault(r.b)
				fault(r.b)
				r.commitAsync(p)
				r.commitAsync(p, "out")
				r.must(p.Flush(r.ctx))
			}
			got := ""
			for _, m := range r.b.Messages()[6:] {
				got += string(m.Payload)
			}
			if got != "246" || p.Epoch() != 1 || p.Position().Seq() != 6 || r.b.Faults() != 0 {
				t.Errorf("outputs %q, epoch %d, position %v, %d faults left", got, p.Epoch(),
					p.Position(), r.b.Faults())
			}
		})
	}
}

// TestRefusedCommitStopsLaterOnes checks that commits on their way do not pass one that failed.
func TestRefusedCommitStopsLaterOnes(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{MaxTopics: 2})
		r.publish("in", 3)
		p := r.processor()
		r.b.Delay(time.Millisecond)
		r.commitAsync(p, "out")
		r.commitAsync(p, "out", "one too many")
		r.commitAsync(p, "out")
		r.wantError(p.Flush(r.ctx), client.ErrTooManyTopics)
		if at := r.processor().Position(); at.Seq() != 1 || r.b.LastSeq() != 4 {
			t.Errorf("the position is %v, and the stream has %d messages", at, r.b.LastSeq())
		}
	})
}

// TestEmptySpansAreMerged lets the stream grow every 10 ms without a match.
func TestEmptySpansAreMerged(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{})
		r.publish("other", 1)
		p := r.processor()
		r.commitAsync(p)
		for i := range 250 {
			time.AfterFunc(time.Duration(i*10+5)*time.Millisecond, func() { r.publish("other", 1) })
		}
		for _, want := range []uint64{101, 201, 251} {
			if span := r.commitAsync(p); span.Len() != 0 || span.To.Seq() != want {
				t.Errorf("%d messages up to %v, want none up to %d", span.Len(), span.To, want)
			}
		}
	})
}

// TestSpansEndWithTheirStream restores a backup that has all matches that a processor has read. A
// subscription would continue, but the processor must not yield messages of the new stream.
func TestSpansEndWithTheirStream(t *testing.T) {
	for _, passed := range []int{0, 3} { // lost messages that did not match
		bubble.Test(t, fmt.Sprint(passed), func(t *testing.T) {
			r := newRig(t, fake.Options{})
			r.publish("in", 1)
			r.publish("other", passed)
			p := r.processor()
			for r.commitAsync(p).To.Seq() < r.b.LastSeq() {
			}
			r.must(p.Flush(r.ctx))
			r.b.Restore(1)
			r.publish("in", 1)
			for range 2 {
				_, err := r.nextSpan(p)
				r.wantError(err, client.ErrForked)
			}
		})
	}
}

// TestRestoreAvoidsLaggingNode lets each node lag behind in turn. It has many rounds, because the
// client asks a random node first.
func TestRestoreAvoidsLaggingNode(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{Nodes: 3})
		for i := range 30 {
			node := i % 3
			r.must(r.processor().Close(r.ctx))
			r.b.Hold(node)
			r.publish("in", 1)
			applied := 0
			r.must(r.c.RestoreAt(r.ctx, "p", client.At(r.b.LastSeq()), client.Restorer{
				Apply: func(client.Message) error { applied++; return nil }}))
			if applied != i+1 {
				t.Errorf("%d messages were replayed, want %d", applied, i+1)
			}
			r.b.Release(node)
		}
	})
}

func TestProcessorErrorsSayWhatToDo(t *testing.T) {
	bubble.Test(t, "", func(t *testing.T) {
		r := newRig(t, fake.Options{})
		r.publish("in", 1)
		_, err := r.c.Processor(r.ctx, "early",
			client.ProcessorOptions{Filters: []string{"in"}, From: client.FutureSeq(100)})
		if !errors.Is(err, client.ErrNotYet) {
			t.Errorf("a start ahead of the stream: %v", err)
		}
		span, err := r.nextSpan(r.processor())
		r.must(err)
		r.must(span.Output().Publish("out", make([]byte, 600<<10)))
		err = span.Output().Publish("out", make([]byte, 600<<10))
		if !strings.HasSuffix(fmt.Sprint(err), "smaller ones, or set ProcessorOptions.SpanMessages") {
			t.Errorf("too many outputs: %v", err)
		}
	})
}
