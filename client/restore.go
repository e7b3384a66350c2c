package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cantus-bus/cantus/client/internal/states"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/wire"
)

// Restorer brings the state of an application back: from the newest usable checkpoint, and then
// from the messages after it.
type Restorer struct {
	// Usable reports whether Load can decode a checkpoint, for example by its version. If it is
	// nil, all are usable.
	Usable func(Checkpoint) bool
	// Load replaces the state with a saved one. It is called at most once, before Apply. If it is
	// nil, or there is no usable checkpoint, all messages are replayed.
	Load func(c Checkpoint, state io.Reader) error
	// Apply changes the state by one message, as the processor did. The outputs were published
	// then, so it must not publish them again.
	Apply func(Message) error
}

// Restore brings the application to the state at the processor's position. Call it before Spans.
// After an error the state must not be used. Restore returns ErrGone if it needs messages that the
// cluster no longer keeps. To prevent that, save a checkpoint before the first commit.
func (p *Processor) Restore(ctx context.Context, r Restorer) error {
	k := &caller{c: p.c, op: "restore processor " + p.info.Name, stream: p.stream}
	if p.reader.sub != nil {
		return withOp(k.op, errors.New("call Restore before Spans"))
	}
	return k.restore(ctx, &p.info, p.info.Position, r)
}

// RestoreAt brings an application to the state that the processor with a name had at any position,
// or will have there. It does not disturb the processor. See Processor.Restore.
func (c *Client) RestoreAt(ctx context.Context, name string, at Position, r Restorer) error {
	k := &caller{c: c, op: "restore processor " + name}
	info, head, err := k.describe(ctx, name)
	if err != nil {
		return err
	}
	seq, err := seqOf(k.op, *k.stream, at)
	switch {
	case err != nil:
		return err
	case seq > head:
		return &Error{Op: k.op, Code: CodeNotYet, Detail: head}
	}
	return k.restore(ctx, &info, seq, r)
}

func (k *caller) restore(ctx context.Context, p *processor.Info, to uint64, r Restorer) error {
	from := p.Start
	nodes := func(c *wire.Call) (wire.Return, error) { return k.call(ctx, c) }
	for _, saved := range slices.Backward(p.Checkpoints) {
		c := checkpointIn(k.stream, saved)
		if r.Load == nil || saved.Position > to || r.Usable != nil && !r.Usable(c) {
			continue
		}
		state := states.NewReader(nodes, p.Name, &saved)
		err := r.Load(c, state)
		// Reading the rest checks the sum. Damage may be the reason why Load has failed.
		if _, unread := io.Copy(io.Discard, state); unread != nil {
			err = unread
		}
		if errors.Is(err, states.ErrDamaged) {
			return &Error{Op: k.op, Code: CodeWrongSum, Message: err.Error()}
		}
		if err != nil {
			return withOp(k.op, err)
		}
		from = saved.Position
		break
	}
	if err := k.replay(ctx, p.Filters, from, to, r.Apply); err != nil {
		return withOp(k.op, err)
	}
	return nil
}

// replay calls apply with the matches after from, up to and including to.
func (k *caller) replay(ctx context.Context, filters []string, from, to uint64,
	apply func(Message) error) error {
	if from >= to {
		return nil
	}
	if apply == nil {
		return fmt.Errorf("seqs %d to %d must be replayed, but Restorer.Apply is nil", from+1, to)
	}
	// The cluster has the seq to. If a node does not, another one is tried.
	sub, err := k.c.subscribe(ctx, SubscribeOptions{Filters: filters,
		From: After(positionIn(k.stream, from)), Seen: positionIn(k.stream, to)},
		func(_ *Subscription, err error) bool { return permanentForRead(err) })
	if err != nil {
		return err
	}
	defer sub.Close()
	for m, err := range sub.ToCaughtUp(ctx) {
		switch {
		case err != nil || m.Seq > to:
			return err
		case m.Position() != positionIn(k.stream, m.Seq):
			return forked(k.op, m.Seq-1, nil)
		}
		if err := apply(m); err != nil {
			return fmt.Errorf("apply message %d: %w", m.Seq, err)
		}
	}
	return nil
}
