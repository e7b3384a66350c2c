package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/client/internal/gather"
	"github.com/cantus-bus/cantus/internal/group"
)

// DeliverAt returns a header that keeps groups from delivering a message before t, by the time of
// the log. Later jobs of its key wait for it. Subscriptions and processors ignore the header.
func DeliverAt(t time.Time) Header {
	return Header{group.HeaderDeliverAt, t.UTC().Format(time.RFC3339Nano)}
}

// TTL returns a header that makes groups give up a message, as a dead letter, instead of delivering
// it when it is older than d. Subscriptions and processors ignore the header.
func TTL(d time.Duration) Header { return Header{group.HeaderTTL, d.String()} }

// Job is a message that is leased to a member. The member must call Ack, AckAsync, Nak or Term for
// it. These and Extend return ErrLate if the lease is over: then they had no effect, and the job is
// delivered again or has become a dead letter.
type Job struct {
	Message
	Attempt int    // 1 for the first delivery
	Token   uint64 // of the lease; a later lease has a higher one

	member *Member
	id     uint64 // the job's seq in the group: that of its dead letter after a redrive
}

// Ack finishes the job. It publishes the outputs in the same entry, so they are published once
// however often the job is delivered. They may have about 1 MiB together. Ack waits until a
// majority of the cluster has it on disk.
func (j *Job) Ack(ctx context.Context, outputs ...Outgoing) error {
	return j.await(ctx, group.Item{Action: group.Ack}, outputs)
}

// AckAsync is like Ack, but does not wait for the outcome. If it returns nil, done is called once
// with it; done must not block or use the member. If done is nil, Member.Flush reports an error.
func (j *Job) AckAsync(ctx context.Context, done func(error), outputs ...Outgoing) error {
	return j.settle(ctx, group.Item{Action: group.Ack}, outputs, done)
}

// Nak gives the job back. It is delivered again after delay, or after the group's back-off if delay
// is 0. After its last delivery it becomes a dead letter.
func (j *Job) Nak(ctx context.Context, delay time.Duration) error {
	delay = min(max(delay, 0), group.MaxDelay)
	return j.await(ctx, group.Item{Action: group.Nak, Delay: delay}, nil)
}

// Extend makes the job's lease begin again.
func (j *Job) Extend(ctx context.Context) error {
	return j.await(ctx, group.Item{Action: group.Extend}, nil)
}

// Term gives the job up. It becomes a dead letter with the first 512 bytes of reason.
func (j *Job) Term(ctx context.Context, reason string) error {
	reason = strings.ToValidUTF8(reason[:min(len(reason), group.MaxReason)], "")
	return j.await(ctx, group.Item{Action: group.Term, Reason: reason}, nil)
}

func (j *Job) await(ctx context.Context, item group.Item, outputs []Outgoing) error {
	w := newWaiter()
	err := j.settle(ctx, item, outputs, func(err error) { w.done(Ack{}, err) })
	if err == nil {
		_, err = w.wait(ctx, func() string { return j.member.jobOp(j.id) })
	}
	return err
}

func (m *Member) jobOp(id uint64) string { return fmt.Sprintf("group %s: job %d", m.group, id) }

// settle queues an action. done gets its outcome, and may be nil.
func (j *Job) settle(ctx context.Context, item group.Item, outputs []Outgoing,
	done func(error)) (err error) {
	m := j.member
	item.Seq, item.Token = j.id, j.Token
	s := settlement{item: item, done: done, asked: time.Now()}
	if len(outputs) > 0 {
		s.batch = m.settleBatch([]settlement{s})
		err = m.producer.addAll(s.batch, outputs)
	}
	if err == nil {
		err = m.actions.Add(ctx, s)
	}
	if errors.Is(err, gather.ErrClosed) {
		err = fmt.Errorf("member: %w", ErrClosed)
	}
	if err != nil {
		return withOp(m.jobOp(j.id), err)
	}
	return nil
}

// settlement is an action on a job that waits for its outcome.
type settlement struct {
	item  group.Item
	done  func(error) // may be nil
	asked time.Time
	batch *batch // the action with its outputs; nil if it has none
}

// settleBatch returns a batch with the command for some actions.
func (m *Member) settleBatch(list []settlement) *batch {
	c := group.Command{Op: group.Settle, Name: m.group, Items: make([]group.Item, len(list))}
	for i := range list {
		c.Items[i] = list[i].item
	}
	return m.producer.commandBatch(c.Append(nil))
}

// send hands actions to the producer. done gets the first error that no callback has received.
func (m *Member) send(list []settlement, done func(error)) {
	b := list[0].batch
	if b == nil {
		b = m.settleBatch(list)
	}
	b.callbacks[0] = func(_ Ack, err error) { done(m.report(list, err)) }
	if err := m.producer.queueAtomic(context.Background(), b, list[len(list)-1].asked); err != nil {
		done(m.report(list, err))
	}
}

// report tells actions the outcome of their command.
func (m *Member) report(list []settlement, outcome error) (unreported error) {
	failed := ^uint64(0)
	if e := (*Error)(nil); errors.As(outcome, &e) && e.Code == CodeLate {
		failed, outcome = e.Detail, &Error{Code: CodeLate}
	}
	for i, s := range list {
		var err error
		if outcome != nil && failed>>i&1 != 0 {
			err = renamed(m.jobOp(s.item.Seq), outcome)
		}
		if s.done != nil {
			s.done(err)
		} else if unreported == nil {
			unreported = err
		}
	}
	return unreported
}
