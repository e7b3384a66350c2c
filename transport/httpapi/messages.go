package httpapi

import (
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/transport"
)

// LastPage is a page with the last messages of topics.
type LastPage struct {
	// Seq is the seq of the snapshot. To get the next page of the same snapshot, pass Seq and Next.
	Seq uint64 `json:"seq"`
	// Position is the position of the snapshot. It can replace Seq, and a subscription can start
	// from it.
	Position branch.Position `json:"position"`
	Messages []*Event        `json:"messages"`
	// Next is the parameter "after" of the next page. It is absent on the last page.
	Next uint64 `json:"next,omitempty"`
}

// getMessage answers with the message at a seq.
func (s *Server) getMessage(w http.ResponseWriter, r *http.Request) error {
	l, err := s.lineage()
	if err != nil {
		return err
	}
	q := wire.Query{Kind: wire.QueryMessage}
	var wait uint64
	err = errors.Join(
		position(l, "seq", r.PathValue("seq"), 1, &q.Seq),
		number("wait_ms", r.URL.Query().Get("wait_ms"), 0, 1<<31, &wait),
	)
	if err != nil {
		return err
	}
	q.WaitMS = uint32(min(wait, s.maxWaitMS()))
	page, err := transport.Lookup(r.Context(), s.node, &q)
	var e *wire.Error
	if errors.As(err, &e) && e.Code == wire.CodeNotYet {
		p := problem(http.StatusNotFound, "not_yet", "%s", e.Message)
		p.Detail = e.Detail
		return p
	}
	if err != nil {
		return err
	}
	return writeJSON(w, newEvent(s.node.Stream().Table(), l, page.Messages[0].Record))
}

// getLast answers with a page of the last messages of topics.
func (s *Server) getLast(w http.ResponseWriter, r *http.Request) error {
	l, err := s.lineage()
	if err != nil {
		return err
	}
	q, err := parseLast(r.URL.Query(), l)
	if err != nil {
		return err
	}
	q.WaitMS = uint32(s.maxWaitMS())
	page, err := transport.Lookup(r.Context(), s.node, &q)
	if err != nil {
		return err
	}
	answer := LastPage{
		Seq:      page.Seq,
		Position: l.Position(page.Seq),
		Messages: make([]*Event, len(page.Messages)),
		Next:     page.Next,
	}
	for i, m := range page.Messages {
		answer.Messages[i] = newEvent(s.node.Stream().Table(), l, m.Record)
	}
	return writeJSON(w, answer)
}

// maxWaitMS returns RequestTimeout in milliseconds.
func (s *Server) maxWaitMS() uint64 { return uint64(s.opts.RequestTimeout / time.Millisecond) }

func parseLast(v url.Values, l branch.Lineage) (wire.Query, error) {
	q := wire.Query{Kind: wire.QueryLastEach, Filters: v["filter"]}
	limit := uint64(defaultPage)
	err := errors.Join(
		position(l, "seq", v.Get("seq"), 1, &q.Seq),
		position(l, "min_seq", v.Get("min_seq"), 0, &q.MinSeq),
		number("after", v.Get("after"), 0, maxNumber, &q.After),
		number("limit", v.Get("limit"), 1, stream.MaxLastCount, &limit),
	)
	if err != nil {
		return q, err
	}
	q.Count = uint32(limit)
	bySeq, err := flag(v, "by_seq")
	if err != nil {
		return q, err
	}
	if bySeq {
		q.Kind = wire.QueryLastBySeq
	}
	q.Linearizable, err = flag(v, "linearizable")
	return q, err
}
