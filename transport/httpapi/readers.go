package httpapi

import (
	"net/http"

	"github.com/cantus-bus/cantus/internal/branch"
)

// shownFilters is the largest number of filters in the description of a reader.
const shownFilters = 8

// ReaderList has the slowest readers of a node.
type ReaderList struct {
	NodeID  string   `json:"node_id"`
	Total   int      `json:"total"`
	Readers []Reader `json:"readers"`
}

// Reader is a subscription that is open.
type Reader struct {
	Client      string          `json:"client"` // its address
	Protocol    string          `json:"protocol"`
	Filters     []string        `json:"filters"`
	FilterCount int             `json:"filter_count"`
	Position    branch.Position `json:"position"`
	Seq         uint64          `json:"seq"`
	Lag         uint64          `json:"lag"`
}

func (s *Server) getReaders(w http.ResponseWriter, r *http.Request) error {
	limit := uint64(defaultPage)
	if err := number("limit", r.URL.Query().Get("limit"), 1, MaxPage, &limit); err != nil {
		return err
	}
	l, err := s.lineage()
	if err != nil {
		return err
	}
	slowest, total := s.node.Stream().SlowestReaders(int(limit))
	list := ReaderList{s.node.NodeID(), total, make([]Reader, len(slowest))}
	for i, r := range slowest {
		list.Readers[i] = Reader{
			Client:      r.Client.Addr,
			Protocol:    r.Client.Protocol,
			Filters:     r.Filters[:min(len(r.Filters), shownFilters)].Strings(),
			FilterCount: len(r.Filters),
			Position:    l.Position(r.Position),
			Seq:         r.Position,
			Lag:         r.Lag,
		}
	}
	return writeJSON(w, list)
}
