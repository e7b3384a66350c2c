package stream

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// ErrNoMessage is the error of a point read if the topic does not exist, or had no message at the
// requested seq.
var ErrNoMessage = errors.New("no such message")

// NotYetError is the error of a point read at a seq that is not visible on this node yet.
type NotYetError struct {
	Wanted uint64
	Newest uint64 // newest visible seq
}

func (e *NotYetError) Error() string {
	return fmt.Sprintf("cluster: read seq %d: this node has seqs up to %d", e.Wanted, e.Newest)
}

// Message is a copy of one message. The caller owns it.
type Message struct {
	Topic  string
	Record record.Record // with seq and time
}

// A point read returns one message, or one message for each topic. The topic table has the
// last seq of each topic, so the last message needs no search: it is in the tip, or in the
// one file of history that has its seq. Only a read as of a seq after which the topic got
// more messages must search. See lookBack.

const (
	// visibleLooks is how often awaitVisible looks without a pause. That is enough for an entry
	// that is applied as fast as usual.
	visibleLooks = 100
	visiblePause = time.Millisecond
)

// MessageAt returns the message with a seq. It returns a *NotYetError if the seq is not visible
// yet, a *tipstore.GoneError if the message is no longer kept, ctx's error, or an error of package
// subtree if history cannot be read. All point reads are safe for concurrent use until Close.
func (s *Stream) MessageAt(ctx context.Context, seq uint64) (Message, error) {
	s.readers.Add(1)
	defer s.readers.Add(-1)
	if newest := s.newest(); seq > newest {
		return Message{}, &NotYetError{Wanted: seq, Newest: newest}
	}
	return s.messageAt(ctx, topic.Root, seq)
}

// Last returns the last message of a topic at or below seq upTo, or the topic's newest message if
// upTo is 0. It returns the same errors as MessageAt, and ErrNoMessage.
func (s *Stream) Last(ctx context.Context, name string, upTo uint64) (Message, error) {
	s.readers.Add(1)
	defer s.readers.Add(-1)
	if upTo != 0 {
		if err := s.checkSnapshot(upTo); err != nil {
			return Message{}, err
		}
	}
	id, ok := s.table.Lookup(name)
	if !ok || !s.table.IsTopic(id) {
		return Message{}, fmt.Errorf("topic %q has no messages: %w", name, ErrNoMessage)
	}
	seq, err := s.lastSeq(ctx, id, upTo)
	if err != nil {
		return Message{}, err
	}
	if seq == 0 {
		return Message{}, s.noMessageError(name, upTo)
	}
	return s.messageAt(ctx, id, seq)
}

// noMessageError returns the error for a topic without a message at or below upTo.
func (s *Stream) noMessageError(name string, upTo uint64) error {
	before := ""
	if upTo > 0 {
		before = fmt.Sprintf(" at or below seq %d", upTo)
	}
	if oldest, _ := s.Bounds(); oldest > 1 {
		return fmt.Errorf("topic %q has no message%s that is kept, the oldest seq kept is %d: %w",
			name, before, oldest, ErrNoMessage)
	}
	return fmt.Errorf("topic %q has no message%s: %w", name, before, ErrNoMessage)
}

// checkSnapshot returns an error if the stream cannot be read as of a seq.
func (s *Stream) checkSnapshot(seq uint64) error {
	switch oldest, last := s.Bounds(); {
	case seq > last:
		return &NotYetError{Wanted: seq, Newest: last}
	case seq < oldest:
		return &tipstore.GoneError{Wanted: seq, Oldest: oldest}
	}
	return nil
}

// lastSeq returns the seq of a topic's last message at or below upTo, or 0 if there is none. If
// upTo is 0, it returns the seq of the newest message, as soon as that is visible.
func (s *Stream) lastSeq(ctx context.Context, id topic.ID, upTo uint64) (uint64, error) {
	_, _, seq := s.table.Stats(id)
	if upTo == 0 {
		return seq, s.awaitVisible(ctx, seq)
	}
	if seq <= upTo {
		return seq, nil
	}
	found, err := s.lookBack(ctx, []topic.ID{id}, nil, upTo)
	return found[id], err
}

// awaitVisible waits until a message that the topic table counts is visible. The table counts the
// messages of an entry just before they become visible. That usually takes a moment, but it takes
// long if Apply waits for the disk of history in the middle of the entry.
func (s *Stream) awaitVisible(ctx context.Context, seq uint64) error {
	for look := 0; seq > s.newest(); look++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		if look < visibleLooks {
			runtime.Gosched()
		} else {
			pause.For(ctx, visiblePause)
		}
	}
	return nil
}

// messageAt returns a visible message. id is its topic, or Root if the topic is not known. Without
// the topic, history must decode a block of each section.
func (s *Stream) messageAt(ctx context.Context, id topic.ID, seq uint64) (Message, error) {
	if err := ctx.Err(); err != nil {
		return Message{}, err
	}
	if seq < s.machine.FirstSeq() {
		return Message{}, s.goneError(seq)
	}
	raw, err := s.tip.At(nil, seq)
	if err == nil {
		return s.message(record.First(raw)), nil
	}
	if !s.inHistory(seq) {
		return Message{}, s.goneError(seq)
	}
	var rec record.Record
	if id == topic.Root {
		rec, err = s.history.store.MessageAt(seq)
	} else {
		rec, err = s.history.store.LastOf(id, seq)
	}
	switch {
	case err != nil && !s.inHistory(seq):
		return Message{}, s.goneError(seq)
	case err != nil:
		return Message{}, fmt.Errorf("cluster: read seq %d: %w", seq, err)
	case rec.Seq() != seq:
		return Message{}, fmt.Errorf("cluster: read seq %d: history gives seq %d in its place: %w",
			seq, rec.Seq(), subtree.ErrCorrupt)
	}
	return s.message(rec), nil
}

func (s *Stream) message(rec record.Record) Message {
	return Message{Topic: s.table.Name(topic.ID(rec.Topic())), Record: rec}
}

// newest returns the newest visible seq.
func (s *Stream) newest() uint64 {
	_, last := s.tip.Bounds()
	return last
}

// inHistory reports whether history has a seq.
func (s *Stream) inHistory(seq uint64) bool {
	if s.history == nil {
		return false
	}
	first, last := s.history.store.Bounds()
	return first <= seq && seq <= last
}

func (s *Stream) goneError(seq uint64) error {
	oldest, _ := s.Bounds()
	return &tipstore.GoneError{Wanted: seq, Oldest: oldest}
}

// isGone reports whether err is a *tipstore.GoneError.
func isGone(err error) bool {
	var gone *tipstore.GoneError
	return errors.As(err, &gone)
}
