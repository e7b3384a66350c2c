package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

// lagWait limits how long a subscription waits until the node has reached its start. A node that
// lags behind gets there soon. A start after the end of the stream is an error.
const lagWait = 2 * time.Second

// subscribeParams are the parameters of GET /v1/subscribe.
type subscribeParams struct {
	client  *stream.Client
	filters topic.Filters
	start   wire.StartKind
	value   uint64 // of start
	// notBefore is the start time of a client that resumes, or 0. The client may resume before the
	// stream has reached that time.
	notBefore  uint64
	minSeq     uint64 // the node must have applied it, because the client requests so
	needs      uint64 // the node must have applied it, because of the start
	count      int    // end after this many messages. -1: no limit
	toCaughtUp bool   // end after "caught-up"
}

func (s *Server) getSubscribe(w http.ResponseWriter, r *http.Request) error {
	if hasEnded(r) {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	l, err := s.lineage()
	if err != nil {
		return err
	}
	p, err := parseSubscribe(r, l)
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead { // which asks only for the headers
		return eventHeaders(w)
	}
	release, err := s.takeStream()
	if err != nil {
		return err
	}
	defer release()
	e := &eventStream{
		server:     s,
		w:          w,
		ctl:        http.NewResponseController(w),
		stream:     l,
		wake:       make(chan struct{}, 1),
		left:       p.count,
		toCaughtUp: p.toCaughtUp,
		endMark:    endMark(r),
	}
	if err := s.waitStart(r.Context(), p); err != nil {
		return err
	}
	if e.reader, err = openReader(s.node.Stream(), p, e.onMatch); err != nil {
		return err
	}
	defer e.reader.Close()
	e.run(r.Context())
	return nil
}

// takeStream counts an event stream until release is called, or refuses it.
func (s *Server) takeStream() (release func(), err error) {
	select {
	case s.streams <- struct{}{}:
		return func() { <-s.streams }, nil
	default:
		return nil, problem(http.StatusServiceUnavailable, "too_many_subscriptions",
			"this node has reached its limit of %d event streams: use another node, or the binary protocol",
			cap(s.streams))
	}
}

func parseSubscribe(r *http.Request, l branch.Lineage) (p subscribeParams, err error) {
	q := r.URL.Query()
	p.client = &stream.Client{Protocol: "http", Addr: r.RemoteAddr}
	if p.filters, err = topic.ParseFilters(q["filter"]); err != nil {
		return p, problem(http.StatusBadRequest, "bad_filter", "%v", err)
	}
	// In a query, the + of a time zone means a space unless it is written as %2B.
	text := strings.ReplaceAll(cmp.Or(q.Get("from"), "now"), " ", "+")
	from := start{text: text, onFork: cmp.Or(q.Get("on_fork"), "stop")}
	if last := r.Header.Get("Last-Event-ID"); last != "" { // browsers send it when they reconnect
		if kind, value, err := wire.ParseStart(from.text); err == nil && kind == wire.StartTime {
			p.notBefore = value
		}
		from.text, from.resume = last, true
	}
	if !slices.Contains([]string{"stop", "resume", "restart"}, from.onFork) {
		return p, badRequest("on_fork=%q: want stop, resume or restart", from.onFork)
	}
	if from.future, err = flag(q, "future"); err != nil {
		return p, err
	}
	if err := p.setStart(from, l); err != nil {
		return p, err
	}
	switch q.Get("to") {
	case "", "forever":
	case "caught-up":
		p.toCaughtUp = true
	default:
		return p, badRequest("to=%q: want forever or caught-up", q.Get("to"))
	}
	return p, p.parseNumbers(q, l)
}

// setStart sets start, value and needs.
func (p *subscribeParams) setStart(from start, l branch.Lineage) (err error) {
	var ok bool
	if p.value, p.needs, ok, err = from.resolve(l); err != nil || ok {
		p.start = wire.StartSeq
		return err
	}
	if from.resume {
		return badRequest("Last-Event-ID %q is not the id of an event", from.text)
	}
	if p.start, p.value, err = wire.ParseStart(from.text); err != nil {
		return badRequest("from: %v", err)
	}
	return nil
}

func (p *subscribeParams) parseNumbers(q url.Values, l branch.Lineage) error {
	p.count = -1
	if v := q.Get("count"); v != "" {
		n, err := strconv.ParseUint(v, 10, 31)
		if err != nil || n == 0 {
			return badRequest("count=%q: want a number of messages from 1", v)
		}
		p.count = int(n)
	}
	return position(l, "min_seq", q.Get("min_seq"), 0, &p.minSeq)
}

// waitStart waits until the node has applied what the subscription needs.
func (s *Server) waitStart(ctx context.Context, p subscribeParams) error {
	need := max(p.minSeq, p.needs)
	if need <= s.node.Stream().Machine().LastSeq() {
		return nil
	}
	limit := s.opts.RequestTimeout
	if p.minSeq == 0 {
		limit = min(limit, lagWait)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := s.node.WaitSeq(ctx, need)
	if err == nil {
		return nil
	}
	why, hint := err.Error(), ""
	if errors.Is(err, context.DeadlineExceeded) {
		why = fmt.Sprintf("its newest is %d", s.node.Stream().Machine().LastSeq())
	}
	if need > p.minSeq { // so it comes from the start
		hint = ": if from is a seq that does not exist yet, set future=true"
	}
	return problem(http.StatusServiceUnavailable, "not_yet",
		"this node has not reached seq %d: %s%s", need, why, hint)
}

// openReader opens a reader at the start. If the client resumes and also has a start time, the
// reader starts at the later one of both.
func openReader(s *stream.Stream, p subscribeParams, wake func()) (*stream.Reader, error) {
	o := stream.ReaderOptions{Filters: p.filters, Start: p.start, Value: p.value, Wake: wake,
		Client: p.client}
	if p.notBefore > 0 {
		timed := o
		timed.Start, timed.Value = wire.StartTime, p.notBefore
		r, err := s.OpenReader(timed)
		if err != nil {
			return nil, err
		}
		// If the reader starts at the oldest message, messages after the start time may have been
		// dropped. Then the other start must be used, because it returns an error for them.
		if oldest, _ := s.Bounds(); r.Next() >= p.value &&
			(r.Next() > oldest || p.value >= oldest) {
			return r, nil
		}
		r.Close()
	}
	return s.OpenReader(o)
}
