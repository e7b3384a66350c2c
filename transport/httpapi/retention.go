package httpapi

import (
	"net/http"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
)

// Retention says how much of the stream the cluster keeps. A limit of 0 means none.
type Retention struct {
	AgeMS    uint64          `json:"age_ms"`
	Bytes    uint64          `json:"bytes"`
	Count    uint64          `json:"count"`
	FirstSeq uint64          `json:"first_seq"`
	LastSeq  uint64          `json:"last_seq"`
	Holders  []stream.Holder `json:"holders"`
}

func (s *Server) getRetention(w http.ResponseWriter, _ *http.Request) error {
	v, err := s.view()
	if err != nil {
		return err
	}
	c := s.node.Stream().Machine().Config()
	limit := func(n, unit uint64) uint64 {
		if n >= fsm.Unlimited {
			return 0
		}
		return min(n/unit, maxNumber)
	}
	return writeJSON(w, Retention{
		AgeMS:    limit(uint64(c.RetainAge), uint64(time.Millisecond)),
		Bytes:    limit(c.RetainBytes, 1),
		Count:    limit(c.RetainCount, 1),
		FirstSeq: v.first,
		LastSeq:  v.head,
		Holders:  append([]stream.Holder{}, v.holders...),
	})
}
