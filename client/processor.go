package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/processor"
)

// ProcessorOptions configure a Processor. Filters is required.
type ProcessorOptions struct {
	// Filters say what to read, as in SubscribeOptions. They must be the same each time that the
	// processor is opened, because its position and its checkpoints depend on them.
	Filters []string
	// From is where a new processor starts. The default is First. A processor that exists continues
	// at its position.
	From Start
	// Keep is the number of checkpoints that the cluster keeps, 1 to 64. The default is 3.
	Keep int
	// SpanMessages limits the messages of a span. Set it if their outputs could exceed about 1 MiB.
	// By default a span has the messages that arrived together.
	SpanMessages int
}

// Processor reads messages and publishes outputs for them, each exactly once. The outputs and the
// new position are committed together. The cluster keeps the position under the processor's name,
// and keeps all messages that it still needs.
//
// Only one goroutine at a time may use a Processor, except for Position and Checkpoint. After an
// error of Spans or of a commit, close the processor and open it again: it continues after the last
// commit that the cluster has.
type Processor struct {
	c        *Client
	o        ProcessorOptions
	info     processor.Info // right after it was opened
	stream   *branch.Lineage
	producer *Producer // carries the commands, in order and each once
	reader   spanReader

	// ctx is canceled with the reason why the processor cannot continue.
	ctx  context.Context
	fail context.CancelCauseFunc

	committed atomic.Uint64 // position after the last commit that was acknowledged
}

// Processor opens the processor with a name, and creates it if there is none. It takes over: the
// processor gets a new epoch, and every earlier instance gets ErrFenced from its next commit. A
// name has up to 128 letters, digits, '_', '-' and '.'.
//
// The caller must close the processor.
func (c *Client) Processor(ctx context.Context, name string, o ProcessorOptions) (*Processor,
	error) {
	op := "open processor " + name
	o.Filters = slices.Compact(slices.Sorted(slices.Values(o.Filters)))
	if _, err := (SubscribeOptions{Filters: o.Filters}).withDefaults(); err != nil {
		return nil, withOp(op, err)
	}
	open := processor.Command{Op: processor.Open, Name: name, Instance: rand.Uint64() | 1,
		Filters: o.Filters, Keep: cmp.Or(o.Keep, processor.DefaultKeep)}
	if err := open.Validate(); err != nil {
		return nil, withOp(op, err)
	}
	p, k := &Processor{c: c, o: o}, &caller{c: c, op: op}
	err := p.prepare(ctx, k, &open)
	if err == nil {
		p.producer, err = c.Producer(ctx, ProducerOptions{StopOnGiveUp: true})
	}
	if err != nil {
		return nil, err
	}
	p.ctx, p.fail = context.WithCancelCause(context.Background())
	if err := p.takeOver(ctx, k, &open); err != nil {
		p.abort()
		return nil, err
	}
	return p, nil
}

// prepare checks the filters of a processor that exists, and finds the start of a new one.
func (p *Processor) prepare(ctx context.Context, k *caller, open *processor.Command) error {
	info, _, err := k.describe(ctx, open.Name)
	switch {
	case err == nil && !slices.Equal(info.Filters, open.Filters):
		return &Error{Op: k.op, Code: CodeMismatch, Detail: info.Position, Message: fmt.Sprintf(
			"it reads %q, not %q: use another name, or remove the processor first", info.Filters,
			open.Filters)}
	case !errors.Is(err, ErrUnknownProcessor):
		return err
	}
	if open.First, err = p.c.firstSeq(ctx, open.Filters, p.o.From); err != nil {
		return withOp(k.op, err)
	}
	return nil
}

// takeOver commits the command that opens the processor, and reads its epoch and position.
func (p *Processor) takeOver(ctx context.Context, k *caller, open *processor.Command) (err error) {
	if err := p.producer.execute(ctx, k.op, open.Append(nil)); err != nil {
		return err
	}
	if p.info, _, err = k.describe(ctx, open.Name); err != nil {
		return err
	}
	if p.info.Instance != open.Instance {
		return &Error{Op: k.op, Code: CodeTakenOver, Detail: p.info.Epoch}
	}
	p.stream, p.reader = k.stream, spanReader{p: p, from: p.info.Position, to: p.info.Position,
		checked: time.Now()}
	p.committed.Store(p.info.Position)
	return p.producer.checkStream(p.stream)
}

// checkEpoch ends this instance if the cluster says in time that it is no longer the current one.
func (p *Processor) checkEpoch(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, emptySpanInterval)
	defer cancel()
	k := &caller{c: p.c, op: "processor " + p.info.Name, stream: p.stream}
	switch info, _, err := k.describe(ctx, p.info.Name); {
	case errors.Is(err, ErrUnknownProcessor):
		p.fail(err)
	case err == nil && info.Epoch != p.info.Epoch:
		p.fail(&Error{Op: k.op, Code: CodeTakenOver, Detail: info.Epoch})
	}
}

// Name returns the processor's name.
func (p *Processor) Name() string { return p.info.Name }

// Epoch returns the epoch of this instance. It grows with each takeover and each rewind, so other
// systems can use it to refuse an older instance.
func (p *Processor) Epoch() uint64 { return p.info.Epoch }

// Position returns the position after the last commit that the cluster has acknowledged. It is safe
// for concurrent use.
func (p *Processor) Position() Position { return positionIn(p.stream, p.committed.Load()) }

// Flush waits for the outcomes of all commits, and returns the error of the first that failed.
func (p *Processor) Flush(ctx context.Context) error {
	err := p.producer.Flush(ctx)
	return cmp.Or(context.Cause(p.ctx), err)
}

// Close calls Flush and ends this instance. The processor stays in the cluster.
func (p *Processor) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	p.abort()
	return err
}

func (p *Processor) abort() {
	p.fail(fmt.Errorf("processor: %w", ErrClosed))
	p.reader.close()
	p.producer.abort()
}

// ProcessorInfo describes a processor.
type ProcessorInfo struct {
	Name        string
	Filters     []string
	Epoch       uint64
	Position    Position
	Head        Position     // the newest message of the stream
	Changed     time.Time    // when the last command changed it
	Checkpoints []Checkpoint // oldest first
}

// DescribeProcessor returns the state of a processor, without taking it over. It returns
// ErrUnknownProcessor if there is none with this name.
func (c *Client) DescribeProcessor(ctx context.Context, name string) (ProcessorInfo, error) {
	k := &caller{c: c, op: "describe processor " + name}
	p, head, err := k.describe(ctx, name)
	if err != nil {
		return ProcessorInfo{}, err
	}
	info := ProcessorInfo{Name: p.Name, Filters: p.Filters, Epoch: p.Epoch,
		Position: positionIn(k.stream, p.Position), Head: positionIn(k.stream, head),
		Changed: fromNanos(p.Time)}
	for _, saved := range p.Checkpoints {
		info.Checkpoints = append(info.Checkpoints, checkpointIn(k.stream, saved))
	}
	return info, nil
}
