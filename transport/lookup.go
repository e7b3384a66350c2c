package transport

import (
	"context"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

// Lookup answers a query for single messages. If the node has not applied what the query needs,
// Lookup waits for it, at most q.WaitMS milliseconds. For a query for one message, the page has
// this message and its seq. Every error is a *wire.Error.
func Lookup(ctx context.Context, b Broker, q *wire.Query) (stream.LastPage, error) {
	filters, err := checkFilters(q)
	if err != nil {
		return stream.LastPage{}, err
	}
	if err := catchUp(ctx, b, q); err != nil {
		return stream.LastPage{}, err
	}
	page, err := read(ctx, b.Stream(), q, filters)
	if errors.Is(err, context.Canceled) {
		return stream.LastPage{}, shuttingDown()
	}
	if err != nil {
		return stream.LastPage{}, wireErrorOr(err, wire.CodeInternal)
	}
	return page, nil
}

// checkFilters checks the topic or the filters of a query. It returns the filters of a query with
// pages.
func checkFilters(q *wire.Query) (topic.Filters, error) {
	switch q.Kind {
	case wire.QueryMessage:
		return nil, nil
	case wire.QueryLast:
		if err := topic.Validate(q.Filters[0]); err != nil {
			return nil, wireErrorOr(err, wire.CodeBadTopic)
		}
		return nil, nil
	}
	filters, err := topic.ParseFilters(q.Filters)
	if err != nil {
		return nil, wireErrorOr(err, wire.CodeBadFilter)
	}
	return filters, nil
}

// catchUp waits until the node has applied what the query needs.
func catchUp(ctx context.Context, b Broker, q *wire.Query) error {
	need := max(q.MinSeq, q.Seq)
	if !q.Linearizable {
		err := checkCaughtUp(b, need)
		if err != nil || need <= b.Stream().Machine().LastSeq() {
			return err
		}
	}
	wait := time.Duration(q.WaitMS) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if q.Linearizable {
		if err := b.Barrier(ctx); err != nil {
			return waitError(err, coded(wire.CodeUnavailable,
				"this node does not know what was committed before: no leader has answered in %v",
				wait))
		}
	}
	return waitSeq(ctx, b, need, wait)
}

// waitSeq waits until the node has applied seq. ctx must have the timeout wait. Every error is a
// *wire.Error.
func waitSeq(ctx context.Context, b Broker, seq uint64, wait time.Duration) error {
	err := b.WaitSeq(ctx, seq)
	if err == nil {
		return nil
	}
	applied := b.Stream().Machine().LastSeq()
	timeout := coded(wire.CodeNotYet, "seq %d is not here yet: this node has %d after %v", seq,
		applied, wait)
	timeout.Detail = applied
	return waitError(err, timeout)
}

func read(ctx context.Context, s *stream.Stream, q *wire.Query,
	filters topic.Filters) (stream.LastPage, error) {
	if q.Kind.Paged() {
		return s.LastEach(ctx, stream.LastQuery{
			Filters: filters,
			Seq:     q.Seq,
			After:   q.After,
			Count:   int(min(q.Count, wire.MaxAnswerCount)),
			Bytes:   int(min(q.Bytes, maxAnswer)),
			BySeq:   q.Kind == wire.QueryLastBySeq,
		})
	}
	var m stream.Message
	var err error
	if q.Kind == wire.QueryLast {
		m, err = s.Last(ctx, q.Filters[0], q.Seq)
	} else {
		m, err = s.MessageAt(ctx, q.Seq)
	}
	if err != nil {
		return stream.LastPage{}, err
	}
	return stream.LastPage{Seq: m.Record.Seq(), Messages: []stream.Message{m}}, nil
}
