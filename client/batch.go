package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/client/internal/topics"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// batch is a batch of messages of one producer with consecutive numbers. It is filled, sealed,
// sent, settled and reused. It may be sent more than once; only the topic aliases and the epoch
// change.
type batch struct {
	builder record.BatchBuilder
	buf     []byte       // memory for builder while the batch is filled, then for bytes
	bytes   record.Batch // nil until sealed
	topics  []uint32     // number of each message's topic in the topics.Table, or topics.Late
	pre     []uint32     // the same for each precondition
	// callbacks of the messages; may be shorter than topics; nil for a message without one
	callbacks []func(Ack, error)
	atomic    bool
	number    uint64    // number of the first message; set when sealed
	began     time.Time // when the first message was added
	charged   int       // bytes that count towards the producer's limit
	copies    int       // copies that were executed or may still be executed

	settled bool
	ack     BatchAck // valid if settled
}

// reset prepares b for the next messages.
func (b *batch) reset(size int, pre []record.Precondition) {
	if cap(b.buf) < size {
		b.buf = make([]byte, 0, size)
	}
	b.builder.Reset(b.buf, pre)
	clear(b.callbacks)
	*b = batch{
		builder:   b.builder,
		buf:       b.buf,
		topics:    b.topics[:0],
		pre:       b.pre[:0],
		callbacks: b.callbacks[:0],
	}
}

// add copies a message into the batch. done may be nil.
func (b *batch) add(topic uint32, headers []Header, payload []byte, done func(Ack, error)) error {
	if err := b.builder.Add(topic, recordHeaders(headers), payload); err != nil {
		return addError(err)
	}
	if done != nil {
		for len(b.callbacks) < len(b.topics) {
			b.callbacks = append(b.callbacks, nil)
		}
		b.callbacks = append(b.callbacks, done)
	}
	b.topics = append(b.topics, topic)
	return nil
}

var errTogether = fmt.Errorf("messages that are published together may have %d bytes: "+
	"publish fewer or smaller ones", record.MaxBatchBytes)

// addError returns the error for a message that no batch can hold.
func addError(err error) error {
	switch {
	case errors.Is(err, record.ErrBatchFull):
		return &Error{Op: "publish", Code: CodePublishTooLarge, Cause: errTogether}
	case errors.Is(err, record.ErrTooLarge):
		return &Error{Op: "publish", Code: CodePublishTooLarge, Cause: err}
	}
	return fmt.Errorf("publish: %w", err)
}

// seal encodes the batch with its producer's id and epoch and the number of its first message.
func (b *batch) seal(id ProducerID, epoch uint32, number uint64) {
	b.number = number
	b.bytes = b.builder.Finish(record.ProducerID(id), epoch, number, b.atomic)
	b.buf = b.bytes[:0]
}

// count returns the number of messages.
func (b *batch) count() int { return len(b.topics) }

// numbers returns how many numbers a sealed batch takes. A command without messages takes one.
func (b *batch) numbers() int { return max(b.count(), 1) }

// size returns the encoded size in bytes.
func (b *batch) size() int {
	if b.bytes != nil {
		return len(b.bytes)
	}
	return b.builder.Size()
}

// settle stores the outcome.
func (b *batch) settle(firstSeq uint64, t time.Time, duplicate bool, err error) {
	b.settled = true
	b.ack = BatchAck{
		FirstNumber: b.number,
		Count:       b.count(),
		Bytes:       b.size(),
		FirstSeq:    firstSeq,
		Time:        t,
		Began:       b.began,
		Duplicate:   duplicate,
		Err:         err,
	}
}

// runCallbacks calls the callbacks of the messages.
func (b *batch) runCallbacks() {
	for i, done := range b.callbacks {
		if done == nil {
			continue
		}
		a := Ack{Seq: b.ack.FirstSeq, Time: b.ack.Time, Duplicate: b.ack.Duplicate,
			stream: b.ack.stream}
		if a.Seq != 0 {
			a.Seq += uint64(i)
		}
		done(a, b.ack.Err)
	}
}

// lacksCallback reports whether any message has no callback. An atomic batch has one callback for
// all.
func (b *batch) lacksCallback() bool {
	if b.atomic {
		return false
	}
	return len(b.callbacks) < len(b.topics) ||
		slices.ContainsFunc(b.callbacks, func(done func(Ack, error)) bool { return done == nil })
}

// topicID returns the number of a topic. It validates and adds a new one.
func (c *Client) topicID(name string) (uint32, error) {
	id, err := c.topics.ID(name)
	if err != nil {
		return 0, topicError(name, err)
	}
	return id, nil
}

// topicError returns the error for a topic that has no number.
func topicError(name string, err error) error {
	if errors.Is(err, topics.ErrFull) {
		return &Error{Op: "publish to " + name, Code: CodeTooManyTopics, Message: err.Error()}
	}
	if bad, ok := errors.AsType[*topic.Error](err); ok {
		bad.Name = strings.Clone(bad.Name) // see PublishBytes
	}
	return &Error{Op: "publish", Code: CodeBadTopic, Cause: err}
}
