package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/cantus-bus/cantus/cluster/search"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

const (
	maxFound   = 1000 // messages in an answer
	searchTime = 200 * time.Millisecond
	// A tail looks for its first messages for firstTailTime. Later it counts for tailTime.
	firstTailTime = 2 * time.Second
	tailTime      = 50 * time.Millisecond
	// maxSearches is the number of searches that run at the same time, and that of tails.
	maxSearches = 4
)

// SearchPage is a part of the result of a search.
type SearchPage struct {
	Messages []*Event `json:"messages"`
	// FirstSeq and LastSeq are the scope of the whole search. Left of these seqs are still to do.
	FirstSeq        uint64 `json:"first_seq"`
	LastSeq         uint64 `json:"last_seq"`
	Left            uint64 `json:"left"`
	ScannedMessages uint64 `json:"scanned_messages"`
	ScannedBytes    uint64 `json:"scanned_bytes"`
	// Next is the parameter "after" of the next request. It is absent at the end.
	Next string `json:"next,omitempty"`
}

// Tail has the newest messages after a position.
type Tail struct {
	Messages []*Event        `json:"messages"` // oldest first
	Seq      uint64          `json:"seq"`
	Position branch.Position `json:"position"` // parameter "after" of the next request
	// Skipped is the number of older matches after the position. If SkippedMore is true, it may be
	// too low.
	Skipped     uint64 `json:"skipped"`
	SkippedMore bool   `json:"skipped_more"`
}

// searchRequest is what a search and a tail have in common.
type searchRequest struct {
	search.Query
	stream  branch.Lineage
	preview uint64
}

func (s *Server) parseSearch(q url.Values) (r searchRequest, err error) {
	if r.stream, err = s.lineage(); err != nil {
		return r, err
	}
	if r.Filters, err = topic.ParseFilters(q["filter"]); err != nil {
		return r, problem(http.StatusBadRequest, "bad_filter", "%v", err)
	}
	limit := uint64(defaultPage)
	r.preview = maxNumber
	err = errors.Join(
		number("limit", q.Get("limit"), 1, maxFound, &limit),
		number("preview", q.Get("preview"), 0, maxNumber, &r.preview),
	)
	r.Limit = int(limit)
	return r, err
}

// inTurns returns a handler that serves maxSearches requests at a time, and lets others wait. A
// turn includes writing the answer, so slow clients cannot fill the memory with answers.
func (s *Server) inTurns(turns *semaphore.Weighted, handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
		defer cancel()
		if turns.Acquire(ctx, 1) != nil {
			return problem(http.StatusServiceUnavailable, "busy",
				"this node has been busy with other such requests for %v: try again, or use another one",
				s.opts.RequestTimeout)
		}
		defer turns.Release(1)
		return handle(w, r)
	}
}

// search makes one run. It returns the matches as events.
func (s *Server) search(ctx context.Context, r searchRequest,
	in search.Range) ([]*Event, search.Result, error) {
	result, err := search.Run(ctx, s.node.Stream(), r.Query, in)
	events := make([]*Event, len(result.Found))
	for i, rec := range result.Found {
		events[i] = newPreview(s.node.Stream().Table(), r.stream, rec, int(r.preview))
	}
	return events, result, err
}

func (s *Server) getTail(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	req, err := s.parseSearch(q)
	var after uint64
	if err == nil {
		err = position(req.stream, "after", q.Get("after"), 0, &after)
	}
	if err != nil {
		return err
	}
	_, head := s.node.Stream().Bounds()
	head = max(head, after) // another node may have been ahead
	everything := req.Filters.Everything()
	req.Newest, req.Count, req.Time = true, q.Has("after") && !everything, tailTime
	if !q.Has("after") {
		req.Time = firstTailTime
	}
	events, found, err := s.search(r.Context(), req, search.Range{First: after + 1, Last: head})
	if err != nil {
		return err
	}
	slices.Reverse(events)
	tail := Tail{Messages: events, Seq: head, Position: req.stream.Position(head)}
	if req.Count {
		tail.Skipped = found.Counted
		tail.SkippedMore = found.Rest.Len() > 0 || found.Rest.First > after+1
	} else if q.Has("after") {
		tail.Skipped = head - after - uint64(len(events))
	} else {
		tail.SkippedMore = found.Rest.Len() > 0
	}
	return writeJSON(w, tail)
}

func (s *Server) getSearch(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	req, err := s.parseSearch(q)
	if err == nil {
		err = req.parseTerms(q)
	}
	if err != nil {
		return err
	}
	at, err := s.searchCursor(req, q)
	if err != nil {
		return err
	}
	req.Time = searchTime
	events, found, err := s.search(r.Context(), req, at.rest)
	if err != nil {
		return err
	}
	page := SearchPage{Messages: events, FirstSeq: at.first, LastSeq: at.last,
		Left: found.Rest.Len(), ScannedMessages: found.Messages, ScannedBytes: found.Bytes}
	if at.rest = found.Rest; page.Left > 0 {
		page.Next = at.text(req.stream)
	}
	return writeJSON(w, page)
}

func (r *searchRequest) parseTerms(q url.Values) error {
	order := cmp.Or(q.Get("order"), "newest")
	if r.Newest = order == "newest"; !r.Newest && order != "oldest" {
		return badRequest("order=%q: want newest or oldest", order)
	}
	r.Terms = search.Terms{Topic: q.Get("topic"), Text: q.Get("text")}
	if key := q.Get("key"); key != "" {
		if r.Terms.Key = strings.Split(key, "."); len(r.Terms.Key) > search.MaxKey {
			return badRequest("key has %d parts: want at most %d", len(r.Terms.Key), search.MaxKey)
		}
	}
	if q.Has("value") {
		if r.Terms.Value = new(q.Get("value")); r.Terms.Key == nil {
			return badRequest("value needs a key: to find it anywhere in a message, use text")
		}
	}
	return nil
}

// searchCursor is the scope of a search, and what is left of it.
type searchCursor struct {
	first, last uint64
	rest        search.Range
}

// cursorNumbers is the format of a searchCursor after the position of last and a tilde.
const cursorNumbers = "%d~%d~%d~%d"

func (c searchCursor) text(l branch.Lineage) string {
	return fmt.Sprintf("%v~"+cursorNumbers, l.Position(c.last), c.first, c.rest.First, c.rest.Last,
		c.rest.Step)
}

// searchCursor returns where a request continues or begins.
func (s *Server) searchCursor(r searchRequest, q url.Values) (c searchCursor, err error) {
	if q.Get("after") == "" {
		return s.searchScope(r, q)
	}
	last, numbers, _ := strings.Cut(q.Get("after"), "~")
	if err := position(r.stream, "after", last, 0, &c.last); err != nil {
		return c, err
	}
	_, err = fmt.Sscanf(numbers, cursorNumbers, &c.first, &c.rest.First, &c.rest.Last, &c.rest.Step)
	if err != nil || c.first < 1 || c.rest.First < c.first || c.rest.Last > c.last ||
		c.first > c.last {
		return c, badRequest("after=%q: want next of the previous answer", q.Get("after"))
	}
	if _, head := s.node.Stream().Bounds(); c.last > head {
		return c, problem(http.StatusServiceUnavailable, "not_yet",
			"this node has not reached seq %d: its newest is %d", c.last, head)
	}
	return c, nil
}

// searchScope returns the cursor of a new search.
func (s *Server) searchScope(r searchRequest, q url.Values) (c searchCursor, err error) {
	oldest, head := s.node.Stream().Bounds()
	first, err := s.searchBound(r, "from", cmp.Or(q.Get("from"), "first"))
	if err != nil {
		return c, err
	}
	last, err := s.searchBound(r, "to", cmp.Or(q.Get("to"), "now"))
	c.first, c.last = max(first, oldest, 1), min(last, head)
	c.rest = search.Range{First: c.first, Last: c.last}
	return c, err
}

// searchBound returns the first seq that "from" includes, or the last one that "to" does. Both
// include the message that they name.
func (s *Server) searchBound(r searchRequest, name, text string) (seq uint64, err error) {
	if _, err := branch.Parse(text); err == nil {
		err = position(r.stream, name, text, 0, &seq)
		return seq, err
	}
	kind, value, err := wire.ParseStart(strings.ReplaceAll(text, " ", "+")) // see parseSubscribe
	if err != nil {
		return 0, badRequest("%s: %v", name, err)
	}
	before := uint64(1) // "to" ends before a reader that starts a nanosecond later
	switch {
	case name == "from" || kind == wire.StartFirst:
		before = 0
	case kind == wire.StartTime:
		value++
	case kind == wire.StartAgo && value > 0:
		value--
	default:
		kind = wire.StartNow
	}
	reader, err := s.node.Stream().OpenReader(stream.ReaderOptions{Filters: r.Filters, Start: kind,
		Value: value})
	if err != nil {
		return 0, err
	}
	defer reader.Close()
	return reader.Next() - before, nil
}
