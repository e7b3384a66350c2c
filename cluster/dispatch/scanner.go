package dispatch

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

// These limits keep a command within one batch, and bound the time between two commands.
const (
	minScan    = 1024 // messages that are read at once, if there are so many
	maxScan    = 8192
	maxReads   = 16 // for the new jobs of a command, and for each refill
	maxRefills = 64
)

// scanner finds the jobs of a group in the stream. It is not safe for concurrent use.
type scanner struct {
	stream   *stream.Stream
	group    *groups.Group
	messages *messages
	maxJobs  int // with so many, only parked keys get new ones
	wake     func()

	config  group.Config
	filters topic.Filters
	// reader is nil, or has skipped no job since the cursor that the group has in version.
	reader  *stream.Reader
	version uint64
	view    tipstore.View
	more    bool // the last fill has stopped before the end of the stream, and wants more jobs
}

func (s *scanner) close() {
	if s.reader != nil {
		s.reader.Close()
	}
	s.reader, s.more = nil, false
	s.messages.clear()
}

// fill adds jobs to a Feed if the group lacks any. The caller must commit c and call committed if
// there are jobs or refills in it, or else close the scanner.
func (s *scanner) fill(c *group.Command, state *groups.Summary, lacks int) (err error) {
	if s.version != state.Version { // another dispatcher has fed the group
		s.close()
	}
	if s.more = false; lacks <= 0 {
		return nil
	}
	s.config = state.Config // the topic for dead letters may have changed
	if s.reader == nil {
		s.version = state.Version
		s.filters, _ = topic.ParseFilters(s.config.Filters) // the state machine has checked them
		if s.reader, err = s.open(s.filters, state.Cursor+1, s.wake); err != nil {
			return err
		}
	}
	starved := s.group.Starved(maxRefills)
	if room := s.maxJobs - state.Jobs; room > 0 {
		s.reader.Arm()
		head, count := s.head(), min(max(2*lacks, minScan), maxScan, room)
		c.Jobs, err = s.read(s.reader, head, count, func(key uint32) bool {
			return key == 0 || !s.group.IsParked(key)
		})
		if s.more = s.reader.Position() < head; err != nil {
			return err
		}
	}
	c.To = min(s.reader.Position(), s.head())
	for _, key := range slices.Sorted(maps.Keys(starved)) {
		r, err := s.refill(key, starved[key], c.To)
		if err != nil {
			return err
		}
		c.Refills = append(c.Refills, r)
	}
	return nil
}

// head returns the newest seq. It asks the tip, which wakes the reader before the state machine
// shows that seq.
func (s *scanner) head() uint64 {
	_, last := s.stream.Tip().Bounds()
	return last
}

// committed notes that the group has taken a Feed and has a new version.
func (s *scanner) committed(c *group.Command, version uint64) {
	s.version = version
	for _, j := range c.Jobs {
		if j.Key != 0 && !s.group.Has(j.Seq) { // its key was parked
			s.messages.take(j.Seq)
		}
	}
}

func (s *scanner) open(filters topic.Filters, from uint64, wake func()) (*stream.Reader, error) {
	return s.stream.OpenReader(stream.ReaderOptions{Filters: filters, Start: wire.StartSeq,
		Value: from, Wake: wake})
}

// refill reads the next jobs of a parked key. That costs only the messages below the key.
func (s *scanner) refill(key uint32, from, upTo uint64) (group.Refill, error) {
	table := s.stream.Table()
	filter := table.Name(topic.ID(key))
	if table.Depth(topic.ID(key)) == s.config.OrderBy {
		filter += "/**"
	}
	filters, err := topic.ParseFilters([]string{filter})
	if err != nil {
		return group.Refill{}, err
	}
	r, err := s.open(filters, from, nil)
	if err != nil {
		return group.Refill{}, err
	}
	defer r.Close()
	jobs, err := s.read(r, upTo, groups.MaxQueued, nil)
	return group.Refill{Key: key, To: min(r.Position(), upTo), Jobs: jobs}, err
}

// read returns up to count jobs from a reader, up to a seq. It leaves out the keys for which want
// returns false. If want is nil, the reader has other filters than the group.
func (s *scanner) read(r *stream.Reader, upTo uint64, count int,
	want func(key uint32) bool) (jobs []group.Job, err error) {
	table := s.stream.Table()
	for i := 0; i < maxReads && len(jobs) < count && r.Position() < upTo; i++ {
		err := r.Read(&s.view, tipstore.Limit{UpTo: upTo, Count: count - len(jobs)})
		if err != nil {
			return nil, fmt.Errorf("read after seq %d: %w", r.Position(), err)
		}
		for _, run := range s.view.Parts {
			for ; len(run) > 0; run = run[record.Scan(run):] {
				rec := record.First(run)
				id := topic.ID(rec.Topic())
				key, name := s.keyOf(id), table.Name(id)
				if want == nil && !s.filters.Match(name) || want != nil && !want(key) {
					continue
				}
				if j, ok := s.jobOf(rec, name, key); ok {
					jobs = append(jobs, j)
				}
			}
		}
		s.view.Release()
	}
	return jobs, nil
}

// keyOf returns the node with the first segments of a topic.
func (s *scanner) keyOf(id topic.ID) uint32 {
	if s.config.OrderBy == 0 {
		return 0
	}
	table := s.stream.Table()
	for table.Depth(id) > s.config.OrderBy {
		id = table.Parent(id)
	}
	return uint32(id)
}

// jobOf returns the job for a match, and keeps its message. A dead letter is a job only if a filter
// is exactly its topic. Otherwise groups that read everything would pass it around for ever.
func (s *scanner) jobOf(rec record.Record, name string, key uint32) (j group.Job, ok bool) {
	j = group.Job{Seq: rec.Seq(), Key: key, Size: uint32(group.DeliverySize(name, rec))}
	headers := rec.Headers()
	if !isLetter(headers) || s.isSentBack(rec.Seq(), name, headers) {
		j.Due, j.Expires = timesOf(headers, rec.Time())
	} else if !slices.Contains(s.config.Filters, name) {
		return j, false
	}
	if j.Due == 0 {
		s.messages.keep(name, rec)
	}
	return j, true
}

// isSentBack reports whether a message with the headers of a dead letter is a copy that a program
// has published to the first topic again. The group's own dead letters never are: they are in their
// topic, or, if that has changed since, may be jobs already by a redrive.
func (s *scanner) isSentBack(seq uint64, name string, headers []record.Header) bool {
	return headers[1].Value == name && name != s.config.DeadLetters && !s.group.Has(seq)
}

// timesOf returns the fields Due and Expires of the job for a message with a time.
func timesOf(headers []record.Header, published int64) (due, expires int64) {
	for _, h := range headers {
		switch h.Key {
		case group.HeaderDeliverAt:
			at, err := time.Parse(time.RFC3339Nano, h.Value)
			if err != nil || at.Year() > lastYear {
				return 0, group.BadTimes
			}
			if at.After(time.Unix(0, published)) {
				due = at.UnixNano()
			}
		case group.HeaderTTL:
			ttl, err := time.ParseDuration(h.Value)
			if err != nil || ttl <= 0 {
				return 0, group.BadTimes
			}
			expires = published + min(int64(ttl), math.MaxInt64-max(published, 0))
		}
	}
	if expires != 0 {
		due = min(due, expires)
	}
	return due, expires
}

// lastYear is the last year whose times fit into unix nanoseconds.
const lastYear = 2260
