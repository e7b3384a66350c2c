package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	defaultPage = 100
	// MaxPage is the largest number of rows in a page of topics.
	MaxPage = 10_000
)

// TopicSorts are the possible orders of a page of topics. The first one is the default.
var TopicSorts = []string{"name", "bytes", "messages", "rate"}

// TopicRow is one row of the topic tree: a topic, or a subtree if the page has a depth.
type TopicRow struct {
	Topic    string `json:"topic"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"`
	LastSeq  uint64 `json:"last_seq"`
	// Rate is the number of messages per second over the last seconds. It is 0 until it was
	// measured.
	Rate     float64 `json:"rate"`
	Children int     `json:"children"` // nodes one segment below
	Topics   int     `json:"topics"`   // at or below
	IsTopic  bool    `json:"is_topic"`
}

// TopicPage is a page of the topic tree.
type TopicPage struct {
	Topics []TopicRow `json:"topics"`
	Total  int        `json:"total"` // rows of all pages
	// Next is the parameter "after" of the next page. It is absent on the last page.
	Next string `json:"next,omitempty"`
}

func (s *Server) getTopics(w http.ResponseWriter, r *http.Request) error {
	o, err := parseList(r.URL.Query())
	if err != nil {
		return err
	}
	now := s.rates.get()
	if o.Sort == "rate" {
		o.Weight = func(id topic.ID) float64 { return now.of(id, o.Depth > 0) }
	}
	rows, total, next, err := s.pages.list(s.node.Stream().Table(), o, r.URL.Query().Get("after"))
	if err != nil {
		return err
	}
	page := TopicPage{Topics: make([]TopicRow, len(rows)), Total: total, Next: next}
	for i, v := range rows {
		page.Topics[i] = TopicRow{
			Topic:    v.Topic,
			Messages: v.Messages,
			Bytes:    v.Bytes,
			LastSeq:  v.LastSeq,
			Rate:     now.of(v.ID, o.Depth > 0),
			Children: v.Children,
			Topics:   v.Topics,
			IsTopic:  v.IsTopic,
		}
	}
	return writeJSON(w, page)
}

func parseList(q url.Values) (o topic.ListOptions, err error) {
	if o.Filter, err = topic.ParseFilter(cmp.Or(q.Get("filter"), "**")); err != nil {
		return o, problem(http.StatusBadRequest, "bad_filter", "%v", err)
	}
	o.Sort = cmp.Or(q.Get("sort"), TopicSorts[0])
	if !slices.Contains(TopicSorts, o.Sort) {
		return o, badRequest("sort=%q: want %s", o.Sort, strings.Join(TopicSorts, ", "))
	}
	depth, limit := uint64(0), uint64(defaultPage)
	err = errors.Join(
		number("depth", q.Get("depth"), 0, topic.MaxSegments, &depth),
		number("limit", q.Get("limit"), 1, MaxPage, &limit),
	)
	o.Depth, o.Limit, o.Contains = int(depth), int(limit), q.Get("contains")
	return o, err
}
