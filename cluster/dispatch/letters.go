package dispatch

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
)

const (
	// maxLetters and maxLetterBytes limit the dead letters of one command. It has at least one.
	maxLetters     = 256
	maxLetterBytes = 256 << 10
	// letterHeaders is the number of headers that a dead letter has before those of its message.
	letterHeaders = 6
)

// letter is a dead letter that is not published yet.
type letter struct {
	headers []record.Header
	payload []byte
}

// bury publishes the dead letters of some dead jobs, and finishes these jobs in the same entry. If
// some cannot be read, it buries the others and returns an error too.
func (l *loop) bury() (buried bool, err error) {
	s := l.group.Summary()
	if s.Dying == 0 {
		clear(l.unreadable)
		return false, nil
	}
	c := group.Command{Op: group.Bury, Name: l.group.Name(), Version: s.Version}
	var letters []letter
	var unread error
	bytes := 0
	for _, j := range l.dying() {
		if bytes += int(j.Size); len(letters) > 0 && bytes > maxLetterBytes {
			break
		}
		m, err := l.messages.of(l.ctx, &j)
		if err != nil {
			l.unreadable[j.Seq], unread = true, cmp.Or(unread, err)
			continue
		}
		c.Seqs = append(c.Seqs, j.Seq)
		letters = append(letters, letter{letterOf(c.Name, &j, m), m.Record.Payload()})
	}
	if len(letters) == 0 {
		return false, unread
	}
	var b record.BatchBuilder
	b.ResetCommand(nil, c.Append(nil))
	for _, m := range letters {
		if err := b.Add(record.NewTopic, m.headers, m.payload); err != nil {
			return false, err
		}
	}
	if err := l.commit(&c, &b, s.Config.DeadLetters); err != nil {
		return false, fmt.Errorf("publish dead letters to %s: %w", s.Config.DeadLetters, err)
	}
	return true, unread
}

// dying returns the next dead jobs, by seq. Those that could not be read come again only when there
// are no others.
func (l *loop) dying() []groups.JobInfo {
	jobs := slices.DeleteFunc(l.group.Dying(maxLetters+len(l.unreadable)),
		func(j groups.JobInfo) bool { return l.unreadable[j.Seq] })
	if len(jobs) == 0 {
		clear(l.unreadable)
		return l.group.Dying(maxLetters)
	}
	return jobs[:min(len(jobs), maxLetters)]
}

// letterOf returns the headers of a job's dead letter. If there is no room for all of the message's
// own, it leaves out the last ones, and the reason says so.
func letterOf(name string, j *groups.JobInfo, m stream.Message) []record.Header {
	published := time.Unix(0, m.Record.Time()).UTC()
	headers := append([]record.Header{
		{Key: group.HeaderGroup, Value: name},
		{Key: group.HeaderTopic, Value: m.Topic},
		{Key: group.HeaderSeq, Value: strconv.FormatUint(m.Record.Seq(), 10)},
		{Key: group.HeaderTime, Value: published.Format(time.RFC3339Nano)},
		{Key: group.HeaderDeliveries, Value: strconv.Itoa(j.Attempts)},
		{Key: group.HeaderReason, Value: j.Reason},
	}, m.Record.Headers()...)
	for record.CheckHeaders(headers) != nil {
		headers[letterHeaders-1].Value = j.Reason + " (its last headers did not fit)"
		headers = headers[:len(headers)-1]
	}
	return headers
}

func isLetter(headers []record.Header) bool {
	return len(headers) >= letterHeaders && headers[0].Key == group.HeaderGroup
}

// originalOf returns the message that a dead letter is a copy of.
func originalOf(letter record.Record) (stream.Message, error) {
	headers := letter.Headers()
	if !isLetter(headers) {
		return stream.Message{}, errors.New("it is no dead letter")
	}
	seq, seqErr := strconv.ParseUint(headers[2].Value, 10, 64)
	published, timeErr := time.Parse(time.RFC3339Nano, headers[3].Value)
	run, err := record.AppendRecord(nil, 0, headers[letterHeaders:], letter.Payload())
	if err = errors.Join(seqErr, timeErr, err); err != nil {
		return stream.Message{}, err
	}
	record.Stamp(run, 0, seq, published.UnixNano())
	return stream.Message{Topic: headers[1].Value, Record: record.First(run)}, nil
}
