// Package search finds messages in the stream of a node, a little at a time.
//
// A search is a series of short runs. Each returns what is left to do, so nothing is kept between
// them, and a search that nobody continues costs nothing. Together the runs return every match
// once, in the order that was asked for. Messages that retention drops meanwhile are left out.
//
// The stream can only be read forwards. So a search for the newest matches reads it in steps that
// go back from the end. The steps grow where the filters match little.
package search

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

const (
	// maxFoundBytes limits the records that a run returns.
	maxFoundBytes = 4 << 20
	// A step back that exceeds one of these limits is given up for one that is stepFactor times
	// shorter. After one that stays well below both, the next is that much longer.
	maxStepBytes = 16 << 20
	maxStepTime  = time.Second
	stepFactor   = 4
	// A run may take maxStepTime longer to make minSteps or to read minBytes.
	minSteps = 8
	minBytes = 1 << 20
)

// Query says what to look for.
type Query struct {
	Filters topic.Filters
	Terms   Terms
	Newest  bool // the newest matches come first
	Limit   int  // most matches that a run returns; at least 1
	// Count makes a run with Newest go on after Limit matches, to count the older ones.
	Count bool
	// Time is how long a run should take. It completes the step that it has begun.
	Time time.Duration
}

// Range is the seqs from First to Last. The node must have applied Last.
type Range struct {
	First, Last uint64
	Step        uint64 // length of the next step back; 0 at first
}

// Len returns the number of seqs.
func (r Range) Len() uint64 { return r.Last + 1 - min(r.First, r.Last+1) }

// Result is the result of a run.
type Result struct {
	Found   []record.Record // the caller owns them
	Counted uint64          // matches after Found, with Query.Count
	Rest    Range           // was not searched
	// Messages and Bytes say how many records were looked at.
	Messages, Bytes uint64
}

// run is the state of one call of Run.
type run struct {
	Query
	Result
	stream *stream.Stream
	end    time.Time
	bytes  int  // of Found
	full   bool // nothing may be added to Found
}

// Run searches a range, or as much of it as the limits of q allow.
func Run(ctx context.Context, s *stream.Stream, q Query, in Range) (Result, error) {
	r := &run{Query: q, Result: Result{Rest: in}, stream: s, end: time.Now().Add(q.Time)}
	step := r.forward
	if q.Newest {
		step = r.back
	}
	for n := 0; r.Rest.Len() > 0 && (!r.full || q.Count) && !r.isLate(n); n++ {
		var gone *tipstore.GoneError
		if err := step(ctx); errors.As(err, &gone) && gone.Oldest > r.Rest.First {
			r.Rest.First = gone.Oldest
		} else if err != nil {
			return Result{}, err
		}
	}
	return r.Result, nil
}

func (r *run) isLate(steps int) bool {
	over := time.Since(r.end)
	return over > maxStepTime || over > 0 && (steps >= minSteps || r.Bytes >= minBytes)
}

// forward searches from the beginning of the rest.
func (r *run) forward(ctx context.Context) error {
	done, err := r.scan(ctx, r.Rest, func(rec record.Record) bool {
		r.Found, r.bytes = append(r.Found, slices.Clone(rec)), r.bytes+len(rec)
		r.full = len(r.Found) == r.Limit || r.bytes >= maxFoundBytes
		return !r.full
	}, func() bool { return time.Now().Before(r.end) })
	r.Rest.First = done + 1
	return err
}

// back searches one step at the end of the rest.
func (r *run) back(ctx context.Context) error {
	length := min(cmp.Or(r.Rest.Step, uint64(r.Limit)), r.Rest.Len())
	step, before := Range{First: r.Rest.Last + 1 - length, Last: r.Rest.Last}, r.Bytes
	found := newest{room: r.Limit - len(r.Found), roomBytes: maxFoundBytes - r.bytes}
	if r.full {
		found.room = 0
	}
	began := time.Now()
	below := func(share uint64) bool {
		return r.Bytes-before < maxStepBytes/share &&
			time.Since(began) < maxStepTime/time.Duration(share)
	}
	done, err := r.scan(ctx, step, found.add, func() bool { return length == 1 || below(1) })
	if r.Rest.Step = length; err != nil || done < step.Last {
		r.Rest.Step = max(1, length/stepFactor)
		return err
	}
	if below(stepFactor + 1) {
		r.Rest.Step *= stepFactor
	}
	slices.Reverse(found.records)
	r.Found, r.bytes = append(r.Found, found.records...), r.bytes+found.bytes
	r.full = r.full || found.dropped > 0 || len(r.Found) == r.Limit
	r.Rest.Last = step.First - 1
	if r.Count {
		r.Counted += found.dropped
	} else if found.dropped > 0 {
		r.Rest.Last = found.lastDropped
	}
	return nil
}

// newest keeps the last of the records that it gets, as many as it has room for.
type newest struct {
	room, roomBytes int
	records         []record.Record
	bytes           int // of records
	dropped         uint64
	lastDropped     uint64 // its seq
}

func (n *newest) add(rec record.Record) bool {
	if n.room > 0 {
		rec = slices.Clone(rec)
	}
	n.records, n.bytes = append(n.records, rec), n.bytes+len(rec)
	for len(n.records) > n.room || n.bytes > n.roomBytes {
		n.dropped, n.lastDropped = n.dropped+1, n.records[0].Seq()
		n.records, n.bytes = n.records[1:], n.bytes-len(n.records[0])
	}
	return true
}

// scan calls visit for the matches in a range until it returns false, or until more does between
// two reads. It returns the seq up to which all matches were visited.
func (r *run) scan(ctx context.Context, in Range, visit func(record.Record) bool,
	more func() bool) (done uint64, err error) {
	done = in.First - 1
	reader, err := r.stream.OpenReader(stream.ReaderOptions{Filters: r.Filters,
		Start: wire.StartSeq, Value: in.First, Uncounted: true})
	if err != nil {
		return done, err
	}
	defer reader.Close()
	var view tipstore.View
	defer view.Release()
	for ctx.Err() == nil {
		if err := reader.Read(&view, tipstore.Limit{UpTo: in.Last}); err != nil {
			return done, err
		}
		if seq, stopped := r.visitAll(&view, visit); stopped {
			return seq, nil
		}
		view.Release()
		if done = min(reader.Position(), in.Last); done == in.Last || !more() {
			return done, nil
		}
	}
	return done, ctx.Err()
}

// visitAll calls visit for the matches of a view. If that returns false, visitAll returns the seq
// and true.
func (r *run) visitAll(v *tipstore.View, visit func(record.Record) bool) (uint64, bool) {
	for _, part := range v.Parts {
		for len(part) > 0 {
			var rec record.Record
			rec, part, _ = record.Next(part) // a view has only valid records
			r.Messages, r.Bytes = r.Messages+1, r.Bytes+uint64(len(rec))
			if r.Terms.match(r.stream.Table(), rec) && !visit(rec) {
				return rec.Seq(), true
			}
		}
	}
	return 0, false
}
