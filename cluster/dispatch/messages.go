package dispatch

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
)

// maxKeptBytes limits the messages that are kept for a group between its scan and their delivery.
const maxKeptBytes = 32 << 20

// messages finds the messages of jobs. It keeps those that were just scanned, because a single
// message is expensive to read from history. All methods are safe for concurrent use.
type messages struct {
	stream *stream.Stream

	mu struct {
		sync.Mutex
		bySeq map[uint64]stream.Message
		bytes int // of their records. Invariant: <= maxKeptBytes
	}
}

// keep stores a copy of a message, if there is room.
func (m *messages) keep(topic string, rec record.Record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.bySeq == nil {
		m.mu.bySeq = map[uint64]stream.Message{}
	}
	if _, has := m.mu.bySeq[rec.Seq()]; !has && m.mu.bytes+len(rec) <= maxKeptBytes {
		m.mu.bySeq[rec.Seq()] = stream.Message{Topic: topic, Record: bytes.Clone(rec)}
		m.mu.bytes += len(rec)
	}
}

// take removes and returns a message that is kept.
func (m *messages) take(seq uint64) (stream.Message, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	message, ok := m.mu.bySeq[seq]
	delete(m.mu.bySeq, seq)
	m.mu.bytes -= len(message.Record)
	return message, ok
}

func (m *messages) clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.bySeq, m.mu.bytes = nil, 0
}

// of returns the message of a job. For a job that was redriven, it is the original one.
func (m *messages) of(ctx context.Context, j *groups.JobInfo) (stream.Message, error) {
	message, ok := m.take(j.Seq)
	if ok {
		return message, nil
	}
	message, err := m.stream.MessageAt(ctx, j.Seq)
	if err == nil && j.Redriven {
		message, err = originalOf(message.Record)
	}
	if err != nil {
		return message, fmt.Errorf("read job %d: %w", j.Seq, err)
	}
	return message, nil
}

// deliveries returns jobs with their messages. It leaves out those that cannot be read, and returns
// the first such error.
func (m *messages) deliveries(ctx context.Context, jobs []groups.JobInfo) (list []group.Delivery,
	failed error) {
	list = make([]group.Delivery, 0, len(jobs))
	for i := range jobs {
		message, err := m.of(ctx, &jobs[i])
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		list = append(list, group.Delivery{Seq: jobs[i].Seq, Attempt: jobs[i].Attempts,
			Topic: message.Topic, Record: message.Record})
	}
	return list, failed
}
