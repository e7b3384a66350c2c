package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/cluster/stream/streamtest"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
)

const messages = 3000

// filled returns a stream whose older messages are only in history, and the oldest are dropped. The
// topic "rare" has a burst and little else.
func filled(t *testing.T) *streamtest.Stream {
	s := streamtest.New(t, vfs.NewMem())
	t.Cleanup(func() { s.Close(t) })
	must.Do(t, s.Windows(8<<10))
	for i := range messages {
		name := fmt.Sprintf("p/%d/%d", i%3, i%11)
		if i%997 == 0 || i/100 == 9 {
			name = "rare"
		}
		must.Do(t, s.Publish(int64(i+1), fmt.Append(nil, i), name))
	}
	s.Settled(t)
	must.Do(t, s.Command(messages, record.KindRetain, fsm.RetainBody(1)))
	return s
}

// slowSearch reads the whole stream.
func slowSearch(t *testing.T, s *stream.Stream, q Query, in Range) (seqs []uint64) {
	must.Do(t, streamtest.Each(s, q.Filters.Strings(), func(r record.Record) {
		if in.First <= r.Seq() && r.Seq() <= in.Last &&
			strings.Contains(string(r.Payload()), q.Terms.Text) &&
			strings.Contains(s.Table().Name(topic.ID(r.Topic())), q.Terms.Topic) {
			seqs = append(seqs, r.Seq())
		}
	}))
	if q.Newest {
		slices.Reverse(seqs)
	}
	return seqs
}

// runAll runs a search to its end, and checks the limits of each run.
func runAll(t *testing.T, s *stream.Stream, q Query, in Range) (seqs []uint64) {
	for in.Len() > 0 {
		r, err := Run(t.Context(), s, q, in)
		must.Do(t, err)
		bytes := 0
		for _, rec := range r.Found {
			seqs, bytes = append(seqs, rec.Seq()), bytes+len(rec)
		}
		if len(r.Found) > q.Limit || bytes > maxFoundBytes+2<<20 || r.Rest == in ||
			r.Bytes > 2*maxStepBytes {
			t.Fatalf("%+v: found %d bytes in %d records, read %d bytes, left %+v", in, bytes,
				len(r.Found), r.Bytes, r.Rest)
		}
		in = r.Rest
	}
	return seqs
}

func filters(t *testing.T, list string) topic.Filters {
	f, err := topic.ParseFilters(strings.Fields(list))
	must.Do(t, err)
	return f
}

func TestAgainstFullRead(t *testing.T) {
	s := filled(t).S
	if oldest, _ := s.Bounds(); oldest < 2 {
		t.Fatal("nothing was dropped")
	}
	rapid.Check(t, func(r *rapid.T) {
		pick := func(list ...string) string { return rapid.SampledFrom(list).Draw(r, "one") }
		q := Query{
			Filters: filters(t, pick("**", "rare", "p/1/** rare", "p/2/5", "none")),
			Terms:   Terms{Text: pick("", "", "7", "123"), Topic: pick("", "", "/1")},
			Newest:  rapid.Bool().Draw(r, "newest"),
			Limit:   rapid.SampledFrom([]int{7, 50, 1000}).Draw(r, "limit"),
		}
		in := Range{First: rapid.Uint64Range(1, messages).Draw(r, "first"),
			Last: messages - rapid.Uint64Range(0, messages).Draw(r, "left out")}
		want := slowSearch(t, s, q, in)
		if got := runAll(t, s, q, in); !slices.Equal(got, want) {
			r.Fatalf("got %v\nwant %v", got, want)
		}
		q.Newest, q.Count, q.Time = true, true, time.Hour
		got, err := Run(t.Context(), s, q, in)
		must.Do(t, err)
		if n := min(q.Limit, len(want)); len(got.Found) != n || int(got.Counted) != len(want)-n {
			r.Fatalf("found %d and counted %d of %d", len(got.Found), got.Counted, len(want))
		}
	})
}

// TestLargeMessages checks the limits in bytes. The steps grow over the small messages at the end,
// and must shrink again.
func TestLargeMessages(t *testing.T) {
	full, err := stream.New(stream.Options{MaxTopics: 10, MaxProducers: 1,
		Tip: tipstore.Options{SizeBytes: 128 << 20, ChunkBytes: 16 << 20}})
	must.Do(t, err)
	s := streamtest.Of(full)
	defer s.Close(t)
	s.Keep = false
	for range 80 {
		must.Do(t, s.Publish(1, make([]byte, 1<<20), "large"))
	}
	must.Do(t, s.Publish(1, nil, slices.Repeat([]string{"small"}, 2000)...))
	for _, newest := range []bool{false, true} {
		q := Query{Filters: filters(t, "large"), Newest: newest, Limit: 1000}
		in := Range{First: 1, Last: 2080}
		got, want := runAll(t, full, q, in), slowSearch(t, full, q, in)
		if !slices.Equal(got, want) {
			t.Errorf("got %v\nwant %v", got, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = Run(ctx, full, Query{Filters: filters(t, "**"), Limit: 1}, Range{First: 1, Last: 9})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("after its context has ended: %v", err)
	}
}

func TestKeys(t *testing.T) {
	const order = `{"id": 9007199254740993, "to": {"city": "K\u00f6ln"}, "items": [{"ok": true}, null]}`
	for _, c := range []struct {
		payload, term string
		want          bool
	}{
		{order, "id", true},
		{order, "id=9007199254740993", true},
		{order, "id=9007199254740992", false},
		{order, "to.city=Köln", true},
		{order, "to.city=", false},
		{order, "city", false},
		{order, "items.0.ok=true", true},
		{order, "items.1=null", true},
		{order, "items.1.ok", false},
		{order, "items.2", false},
		{order, "items.-1", false},
		{`{"a":"b","b":"c"}`, "b=b", false},
		{`{"a":""}`, "a=", true},
		{`{"a":1`, "a", false},
		{"", "a", false},
	} {
		key, value, hasValue := strings.Cut(c.term, "=")
		terms := Terms{Key: strings.Split(key, ".")}
		if hasValue {
			terms.Value = &value
		}
		if got := terms.hasKey([]byte(c.payload)); got != c.want {
			t.Errorf("%s in %s: %v", c.term, c.payload, got)
		}
	}
}
