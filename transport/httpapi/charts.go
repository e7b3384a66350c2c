package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/internal/charts"
	"github.com/cantus-bus/cantus/internal/pause"
)

// Charts has the main metrics of a node over the last hour.
type Charts struct {
	NodeID string          `json:"node_id"`
	StepMS int64           `json:"step_ms"`
	Times  []time.Time     `json:"times"`
	Series []charts.Series `json:"series"`
}

// record takes samples for the charts until the server stops.
func (s *Server) record() {
	for running := true; running; running = pause.For(s.stopped, charts.Step) {
		// The log that a node replays at its start would look like a burst of new messages.
		if s.node.CaughtUp() {
			metrics, _ := s.opts.Gatherer.Gather() // what is missing leaves a gap
			s.charts.Add(time.Now(), metrics)
		}
	}
}

func (s *Server) getCharts(w http.ResponseWriter, r *http.Request) error {
	var after time.Time
	text := strings.ReplaceAll(r.URL.Query().Get("after"), " ", "+") // see parseSubscribe
	if text != "" && after.UnmarshalText([]byte(text)) != nil {
		return badRequest("after=%q: want a time such as 2026-01-31T12:00:00Z", text)
	}
	c := Charts{NodeID: s.node.NodeID(), StepMS: charts.Step.Milliseconds()}
	c.Times, c.Series = s.charts.After(after)
	return writeJSON(w, c)
}
