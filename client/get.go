package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

// Get returns the last message of a topic. It returns ErrNotFound if the topic has no message, and
// ErrGone if the cluster no longer keeps its last message. The caller owns the message.
func (c *Client) Get(ctx context.Context, topicName string, options ...GetOption) (Message, error) {
	op := "get last message of " + topicName
	if err := topic.Validate(topicName); err != nil {
		return Message{}, &Error{Op: op, Code: CodeBadTopic, Cause: err}
	}
	q := newQuery(wire.QueryLast, options)
	q.Filters = []string{topicName}
	m, err := c.getOne(ctx, op, q)
	if err == nil && m.Topic != topicName {
		return Message{}, &Error{Op: op, Code: CodeProtocol,
			Message: fmt.Sprintf("the server sent a message of %q", m.Topic)}
	}
	return m, err
}

// GetAt returns the message at a position. Use At to make a position from a bare seq. GetAt returns
// ErrNotYet if the message does not appear in time (see MaxWait), and ErrGone if the cluster no
// longer keeps it. The caller owns the message.
func (c *Client) GetAt(ctx context.Context, p Position, options ...GetOption) (Message, error) {
	op := "get message " + p.String()
	q := newQuery(wire.QueryMessage, options)
	q.asOf = p
	m, err := c.getOne(ctx, op, q)
	if err == nil && m.Seq != p.Seq() {
		return Message{}, &Error{Op: op, Code: CodeProtocol,
			Message: fmt.Sprintf("the server sent message %d", m.Seq)}
	}
	return m, err
}

// GetAll returns an iterator over the last message of each topic that matches the filters. All of
// them belong to one snapshot of the stream, whatever is published meanwhile. Their order is not
// specified. Topics whose last message is no longer kept are left out.
//
// If an error occurs, the iterator yields it and ends. The caller owns the messages.
//
//	for msg, err := range c.GetAll(ctx, []string{"app/config/**"}) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(msg.Topic, string(msg.Payload))
//	}
func (c *Client) GetAll(ctx context.Context, filters []string,
	options ...GetOption) iter.Seq2[Message, error] {
	filters = slices.Clone(filters)
	return func(yield func(Message, error) bool) {
		const op = "get last messages"
		if _, err := topic.ParseFilters(filters); err != nil {
			yield(Message{}, &Error{Op: op, Code: CodeBadFilter, Cause: err})
			return
		}
		q := newQuery(wire.QueryLastBySeq, options)
		q.Filters, q.Bytes = filters, pageBytes
		if err := c.getPages(ctx, op, q, yield); err != nil {
			yield(Message{}, err)
		}
	}
}

// pageBytes is the size of the pages that GetAll asks for.
const pageBytes = 512 << 10

// getPages yields the messages of all pages. It fetches the next page while it yields those of one.
func (c *Client) getPages(ctx context.Context, op string, q *query,
	yield func(Message, error) bool) error {
	next, err := c.ask(ctx, op, q)
	if err != nil {
		return err
	}
	// the next pages must come from the same snapshot, whichever node sends them
	q.asOf, q.Linearizable = positionIn(next.stream, next.Seq), false
	if q.snapshot != nil {
		*q.snapshot = q.asOf
	}
	var fetching sync.WaitGroup // its goroutine owns q, next and err
	defer fetching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for ; err == nil; fetching.Wait() {
		page, done := next, q.done
		if page.Next != 0 {
			fetching.Go(func() { next, err = c.askAfter(ctx, op, q, page.Next) })
		}
		for m := range page.messages() {
			if m.Seq > done && !yield(m, nil) {
				return nil
			}
		}
		if page.Next == 0 {
			return nil
		}
	}
	return err
}

// askAfter asks for the next page.
func (c *Client) askAfter(ctx context.Context, op string, q *query, after uint64) (answer, error) {
	if after <= q.After {
		return answer{}, &Error{Op: op, Code: CodeProtocol,
			Message: fmt.Sprintf("the page after %d continues after %d", q.After, after)}
	}
	q.After = after
	return c.ask(ctx, op, q)
}

// query is a query together with the caller's positions. They are checked against the stream of
// each node that is asked.
type query struct {
	wire.Query
	getOptions
	done uint64 // messages up to this seq came in pages of another kind: see fit
	// The node of the page before has the next page ready, while another would have to list all
	// topics again.
	route route
}

// fit changes the query for a node that cannot order pages by seq. The snapshot is then read again
// from its beginning, by topic, and the caller skips the messages that it has had.
func (q *query) fit(version uint16) {
	if q.Kind == wire.QueryLastBySeq && version < wire.LastBySeqVersion {
		q.Kind, q.done, q.After = wire.QueryLastEach, q.After, 0
	}
}

// newQuery returns a query with the caller's options.
func newQuery(kind wire.QueryKind, options []GetOption) *query {
	q := &query{getOptions: getOptions{wait: DefaultSeenWait}}
	for _, set := range options {
		set(&q.getOptions)
	}
	q.Kind, q.Linearizable = kind, q.linearizable
	q.WaitMS = uint32(min(max(q.wait, 0).Milliseconds(), 1<<31))
	return q
}

// bind converts the query's positions to seqs of the stream l.
func (q *query) bind(op string, l branch.Lineage) (err error) {
	if len(l) == 0 {
		return errNoStream
	}
	if q.Seq, err = seqOf(op, l, q.asOf); err != nil {
		return err
	}
	q.MinSeq, err = seqOf(op, l, q.seen)
	return err
}

// getOne runs a query that has one message as its answer.
func (c *Client) getOne(ctx context.Context, op string, q *query) (Message, error) {
	a, err := c.ask(ctx, op, q)
	if err != nil {
		return Message{}, err
	}
	for m := range a.messages() {
		return m, nil
	}
	return Message{}, &Error{Op: op, Code: CodeProtocol,
		Message: "the server's answer contains no message"}
}

// answer is an answer together with the stream that it comes from.
type answer struct {
	wire.Answer
	stream *branch.Lineage
}

// messages returns an iterator over the messages of an answer.
func (a *answer) messages() iter.Seq[Message] {
	return func(yield func(Message) bool) {
		run := a.Run
		for _, name := range a.Topics {
			rec := record.First(run)
			run = run[record.Scan(run):]
			if !yield(messageOf(rec, name, a.stream)) {
				return
			}
		}
	}
}

// ask sends a query to one node after another until one answers.
func (c *Client) ask(ctx context.Context, op string, q *query) (a answer, err error) {
	err = c.retry(ctx, op, isAnswer, q.route.attempts(ctx, c, func(cn *conn) (err error) {
		if err := q.bind(op, cn.lineage()); err != nil {
			return err
		}
		q.fit(cn.version)
		a.stream = cn.stream.Load()
		a.Answer, err = cn.query(ctx, op, &q.Query)
		return err
	}))
	return a, err
}

// isAnswer reports whether a query's error is a final answer.
func isAnswer(err error) bool {
	return errors.Is(err, ErrNotFound) || errors.Is(err, ErrNotYet) ||
		errors.Is(err, ErrBadTopic) || permanentForRead(err)
}

// query sends a query to one node and waits for the answer.
func (cn *conn) query(ctx context.Context, op string, q *wire.Query) (wire.Answer, error) {
	a := cn.request(ctx, op, wire.TAnswer, func(out []byte, id uint32) []byte {
		return wire.AppendQuery(out, id, q)
	})
	return a.answer, a.err
}
