package fake

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

const (
	// maxQueries is the limit of waiting queries per connection.
	maxQueries = 8
	// maxAnswer is the maximum size of the records and topics in an answer, in bytes. A single
	// larger message still fits.
	maxAnswer = 512 << 10
)

// query is a query that waits for its node.
type query struct {
	id   uint32
	req  wire.Query
	need uint64 // seq that the node must have
}

// queryLocked answers a query, at once or when the node has the messages that it needs.
func (s *session) queryLocked(f *wire.Frame) error {
	if f.ID == 0 {
		return protocolError("query 0: ids begin at 1")
	}
	req, err := wire.DecodeQuery(f.Body)
	if err != nil {
		if !wire.IsFilterError(err) {
			return err
		}
		s.sendRefusalLocked(f.ID, asError(err, wire.CodeBadFilter))
		return nil
	}
	if len(s.queries) >= maxQueries {
		s.sendRefusalLocked(f.ID, &wire.Error{Code: wire.CodeTooManyQueries, Detail: maxQueries})
		return nil
	}
	q := &query{id: f.ID, req: req, need: max(req.MinSeq, req.Seq)}
	if req.Linearizable {
		if s.b.mu.leader < 0 {
			s.sendRefusalLocked(f.ID, &wire.Error{Code: wire.CodeUnavailable, Message: "no leader"})
			return nil
		}
		q.need = max(q.need, s.b.lastSeqLocked())
	}
	if q.need <= s.b.appliedLocked(s.n) {
		s.answerLocked(q)
		return nil
	}
	s.queries = append(s.queries, q)
	time.AfterFunc(time.Duration(req.WaitMS)*time.Millisecond, func() {
		s.b.mu.Lock()
		defer s.b.mu.Unlock()
		if i := slices.Index(s.queries, q); i >= 0 {
			s.queries = slices.Delete(s.queries, i, i+1)
			applied := s.b.appliedLocked(s.n)
			s.sendRefusalLocked(q.id, &wire.Error{Code: wire.CodeNotYet, Detail: applied,
				Message: fmt.Sprintf("seq %d is not here yet: this node has %d", q.need, applied)})
		}
	})
	return nil
}

// answerReadyLocked answers the waiting queries whose messages have arrived.
func (s *session) answerReadyLocked() {
	applied := s.b.appliedLocked(s.n)
	s.queries = slices.DeleteFunc(s.queries, func(q *query) bool {
		ready := q.need <= applied
		if ready {
			s.answerLocked(q)
		}
		return ready
	})
}

func (s *session) sendRefusalLocked(id uint32, e *wire.Error) {
	s.sendLocked(func(out []byte) []byte { return wire.AppendError(out, wire.TError, id, e) })
}

func (s *session) answerLocked(q *query) {
	a, e := s.lookUpLocked(&q.req)
	if e != nil {
		s.sendRefusalLocked(q.id, e)
		return
	}
	s.sendLocked(func(out []byte) []byte { return wire.AppendAnswer(out, q.id, a) })
}

// lookUpLocked finds the messages for a query by searching the whole stream.
func (s *session) lookUpLocked(q *wire.Query) (*wire.Answer, *wire.Error) {
	b, newest := s.b, s.b.appliedLocked(s.n)
	if q.Kind == wire.QueryMessage {
		if q.Seq <= b.mu.trimmed || q.Seq == 0 {
			return nil, gone(q.Seq, b.mu.trimmed+1)
		}
		a := &wire.Answer{Seq: q.Seq}
		b.addLocked(a, q.Seq)
		return a, nil
	}
	if q.Seq > 0 {
		newest = q.Seq
		if newest <= b.mu.trimmed {
			return nil, gone(newest, b.mu.trimmed+1)
		}
	}
	if q.Kind == wire.QueryLast {
		return b.lastLocked(q.Filters[0], newest)
	}
	filters, err := topic.ParseFilters(q.Filters)
	if err != nil {
		return nil, asError(err, wire.CodeBadFilter)
	}
	if q.Kind == wire.QueryLastBySeq {
		return b.pageBySeqLocked(q, filters, newest), nil
	}
	return b.pageLocked(q, filters, newest), nil
}

// lastLocked returns an answer with a topic's last message up to newest.
func (b *Broker) lastLocked(name string, newest uint64) (*wire.Answer, *wire.Error) {
	if err := topic.Validate(name); err != nil {
		return nil, asError(err, wire.CodeBadTopic)
	}
	id, ok := b.mu.topics[name]
	seq := uint64(0)
	if ok {
		seq = b.lastOfLocked(id, newest)
	}
	switch last := b.lastOfLocked(id, b.lastSeqLocked()); {
	case seq > 0:
	case ok && last == 0 && b.mu.last[id] > 0:
		return nil, gone(b.mu.last[id], b.mu.trimmed+1)
	default:
		return nil, &wire.Error{Code: wire.CodeNotFound,
			Message: fmt.Sprintf("topic %q has no message at or below seq %d", name, newest)}
	}
	a := &wire.Answer{Seq: seq}
	b.addLocked(a, seq)
	return a, nil
}

// pageLocked returns a page of last messages, in the order of the topic ids. Answer.Next and
// Query.After are the id of the next topic to look at.
func (b *Broker) pageLocked(q *wire.Query, filters topic.Filters, newest uint64) *wire.Answer {
	a, bytes := &wire.Answer{Seq: newest}, 0
	count := wire.MaxFilters
	if q.Count > 0 {
		count = int(min(q.Count, wire.MaxFilters))
	}
	for i := q.After; i < uint64(len(b.mu.names)); i++ {
		if !filters.Match(b.mu.names[i]) {
			continue
		}
		seq := b.lastOfLocked(uint32(i), newest)
		if seq == 0 {
			continue
		}
		bytes += len(b.mu.names[i]) + len(b.mu.messages[seq-b.mu.trimmed-1].rec)
		if a.Count > 0 && (int(a.Count) >= count || bytes > maxAnswer) {
			a.Next = i
			return a
		}
		b.addLocked(a, seq)
	}
	return a
}

// pageBySeqLocked returns a page of last messages in seq order.
func (b *Broker) pageBySeqLocked(q *wire.Query, filters topic.Filters, newest uint64) *wire.Answer {
	last := map[uint32]uint64{}
	for seq := max(min(q.After, newest), b.mu.trimmed) + 1; seq <= newest; seq++ {
		if id := b.mu.messages[seq-b.mu.trimmed-1].topic; filters.Match(b.mu.names[id]) {
			last[id] = seq
		}
	}
	a, bytes := &wire.Answer{Seq: newest}, 0
	count := min(cmp.Or(q.Count, wire.MaxFilters), wire.MaxFilters)
	for _, seq := range slices.Sorted(maps.Values(last)) {
		m := b.mu.messages[seq-b.mu.trimmed-1]
		bytes += len(b.mu.names[m.topic]) + len(m.rec)
		if a.Count > 0 && (a.Count >= count || bytes > maxAnswer) {
			a.Next = seq - 1
			break
		}
		b.addLocked(a, seq)
	}
	return a
}

// lastOfLocked returns the seq of a topic's last message up to newest, or 0 if none is kept.
func (b *Broker) lastOfLocked(id uint32, newest uint64) uint64 {
	for seq := min(newest, b.lastSeqLocked()); seq > b.mu.trimmed; seq-- {
		if b.mu.messages[seq-b.mu.trimmed-1].topic == id {
			return seq
		}
	}
	return 0
}

// addLocked adds a message that is kept to an answer.
func (b *Broker) addLocked(a *wire.Answer, seq uint64) {
	m := b.mu.messages[seq-b.mu.trimmed-1]
	a.Count++
	a.Run = append(a.Run, m.rec[:record.Scan(m.rec)]...)
	a.Topics = append(a.Topics, b.mu.names[m.topic])
}

// asError returns err as a protocol error. It uses code if err has none.
func asError(err error, code wire.Code) *wire.Error {
	var e *wire.Error
	if errors.As(err, &e) {
		return e
	}
	return &wire.Error{Code: code, Message: err.Error()}
}
