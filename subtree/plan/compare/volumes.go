package compare

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	churnSteps = 7              // number of times that a plan replaces the previous one
	minDays    = churnSteps + 1 // a shorter stream is cut into as many shorter "days"
	daySeconds = 24 * 60 * 60
)

// Volumes are the bytes of each topic of a stream. They never change, and are safe for concurrent
// use. Their memory grows with the topics, not with the messages.
type Volumes struct {
	// Table has the volumes at the end of the stream.
	Table *topic.Table

	// Plans are made at last, and churnSteps times before it, a day or an eighth apart.
	last, day, eighth int64 // seconds
	// Invariant: periods are sorted, and one ends at each time of a plan. There are none if the
	// past is not known.
	periods []period
	names   *topic.Table // of the topics in periods
}

// period is what was published after the previous period, up to and including the time end.
type period struct {
	end    int64
	shares []share // in the order of their first messages
}

// share is what one topic has in a period.
type share struct {
	topic           topic.ID // in Volumes.names
	first           int64    // time of its first message
	row             uint64   // number of that message in the file
	messages, bytes uint64
}

// HasPast reports whether earlier volumes are known, so that churn can be measured.
func (v *Volumes) HasPast() bool { return len(v.periods) > 0 }

// Copy returns the volumes that a table has now. They have no past. The table may change meanwhile.
func Copy(ctx context.Context, t *topic.Table) (*Volumes, error) {
	v := &Volumes{Table: topic.NewTable(topic.LimitMaxTopics)}
	var name []byte
	for id := range topic.ID(t.Nodes()) {
		if id%4096 == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !t.IsTopic(id) {
			continue
		}
		name = append(name[:0], t.Name(id)...)
		own, _, err := v.Table.Intern(name)
		if err != nil {
			return nil, fmt.Errorf("copy the topic table: %w", err)
		}
		messages, bytes, _ := t.Stats(id)
		v.Table.Add(own, messages, bytes, 0)
	}
	return v, nil
}

// Read returns the volumes of a recording. It reads the file twice, because the periods depend on
// the time of the last row. The first pass is quick, and finds all errors in the file. The rows
// need not be sorted.
func Read(ctx context.Context, r dataset.Recording,
	progress func(done, total int64)) (*Volumes, error) {
	first, last, sorted := int64(math.MaxInt64), int64(math.MinInt64), true
	err := r.Each(ctx, func(read, size int64) { progress(read, 2*size) },
		func(row dataset.Row) error {
			sorted = sorted && row.Seconds >= last
			first, last = min(first, row.Seconds), max(last, row.Seconds)
			return topic.ValidateBytes(row.Topic)
		})
	if err != nil {
		return nil, err
	}
	v := newVolumes(first, last)
	a := adder{v, make([][]int32, len(v.periods))}
	err = r.Each(ctx, func(read, size int64) { progress(size+read, 2*size) }, a.add)
	if err == nil && !sorted {
		err = v.sort()
	}
	return v, err
}

// sort creates the topics again in the order of time, because plans depend on their ids.
func (v *Volumes) sort() error {
	for _, p := range v.periods {
		slices.SortFunc(p.shares, func(a, b share) int {
			return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.row, b.row))
		})
	}
	all := v.rewind()
	v.Table = all.table
	return all.addUpTo(v.last)
}

// newVolumes returns empty volumes for a stream between two times.
func newVolumes(first, last int64) *Volumes {
	eighth := int64(uint64(last-first) / minDays)
	v := &Volumes{Table: topic.NewTable(topic.LimitMaxTopics),
		last: last, day: min(daySeconds, eighth), eighth: eighth}
	v.names = v.Table
	var ends []int64
	for i := range int64(churnSteps + 1) {
		ends = append(ends, last-i*v.day, last-i*v.eighth)
	}
	slices.Sort(ends)
	for _, end := range slices.Compact(ends) {
		v.periods = append(v.periods, period{end: end})
	}
	return v
}

// adder adds rows to volumes.
type adder struct {
	v      *Volumes
	places [][]int32 // by period and node id: 1 + the index of its share, or 0
}

func (a *adder) add(row dataset.Row) error {
	id, _, err := a.v.Table.Intern(row.Topic)
	if err != nil {
		return err
	}
	a.v.Table.Add(id, 1, uint64(row.Bytes), row.Number)
	n := sort.Search(len(a.places)-1, func(i int) bool { return a.v.periods[i].end >= row.Seconds })
	p := &a.v.periods[n]
	for len(a.places[n]) <= int(id) {
		a.places[n] = append(a.places[n], 0)
	}
	if a.places[n][id] == 0 {
		p.shares = append(p.shares, share{topic: id, first: math.MaxInt64})
		a.places[n][id] = int32(len(p.shares))
	}
	s := &p.shares[a.places[n][id]-1]
	if row.Seconds < s.first {
		s.first, s.row = row.Seconds, row.Number
	}
	s.messages, s.bytes = s.messages+1, s.bytes+uint64(row.Bytes)
	return nil
}

// replay builds the topic table of a stream again, period by period.
type replay struct {
	table   *topic.Table
	names   *topic.Table
	periods []period // not added yet
}

func (v *Volumes) rewind() *replay {
	return &replay{topic.NewTable(topic.LimitMaxTopics), v.names, v.periods}
}

// addUpTo adds the periods that end at or before a time.
func (r *replay) addUpTo(seconds int64) error {
	var name []byte
	for ; len(r.periods) > 0 && r.periods[0].end <= seconds; r.periods = r.periods[1:] {
		for _, s := range r.periods[0].shares {
			name = append(name[:0], r.names.Name(s.topic)...)
			own, _, err := r.table.Intern(name)
			if err != nil {
				return err
			}
			r.table.Add(own, s.messages, s.bytes, 0)
		}
	}
	return nil
}
