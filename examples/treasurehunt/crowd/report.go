package crowd

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"time"
)

// Report is what a crowd has seen.
type Report struct {
	Connected int
	Problem   string    // the last reason why a viewer could not connect
	Ages      []float64 // how often a probe first saw an event at each age, in milliseconds
	Oldest    []int64   // the highest such age in each second
	Slowest   float64   // updates a second, of the viewer who got the fewest
	Seen      int64     // the count of events that every viewer has reached
	Span      int64     // milliseconds from the beginning to the newest event that was seen
}

// Handle adds routes to a mux that answer with the results of Status, Begin and Report.
func (c *Crowd) Handle(mux *http.ServeMux) {
	for path, report := range map[string]func() Report{
		"/status": c.Status, "/begin": c.Begin, "/report": c.Report} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(report())
		})
	}
}

// Status returns only Connected and Problem.
func (c *Crowd) Status() Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Report{Connected: c.connected, Problem: c.problem}
}

// Begin begins the measurement again, and returns the Status. Earlier events do not count.
func (c *Crowd) Begin() Report {
	c.mu.Lock()
	c.meter = meter{began: time.Now().UnixMilli()}
	for i := range c.viewers {
		c.viewers[i].updates = 0
	}
	c.mu.Unlock()
	return c.Status()
}

// Report lets all viewers read, and returns what they have seen since New or Begin.
func (c *Crowd) Report() Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.viewers {
		c.readLocked(i)
		c.readLocked(i) // the end of a connection comes after its data
	}
	r := c.meter.report(c.viewers, time.Now().UnixMilli())
	r.Connected, r.Problem = c.connected, c.problem
	return r
}

// report returns the figures. It works on a copy of the meter: events that a probe still lacks
// count as if they came now. Otherwise the probes that are served worst would not count at all.
func (m meter) report(viewers []viewer, now int64) Report {
	m.oldest = slices.Clone(m.oldest)
	fewest, seen := math.MaxInt, int64(math.MaxInt64)
	for _, v := range viewers {
		fewest, seen = min(fewest, v.updates), min(seen, v.events)
		if v.probe && v.known && v.events < m.events {
			m.add(m.events-v.events, v.time, m.newest, now)
		}
	}
	r := Report{Oldest: m.oldest, Seen: seen, Span: max(0, m.newest-m.began)}
	// The first update does not count, because its tick began before the span.
	r.Slowest = 1000 * float64(max(0, fewest-1)) / float64(max(1, r.Span))
	sum := 0.0
	for _, step := range m.steps[:slices.Max(extend(r.Oldest, 1))+1] {
		sum += step
		r.Ages = append(r.Ages, sum)
	}
	return r
}

// Merge returns the report of several crowds together.
func Merge(reports []Report) (all Report) {
	for _, r := range reports {
		all.Span = max(all.Span, r.Span)
	}
	for i, r := range reports {
		all.Connected += r.Connected
		if r.Problem != "" {
			all.Problem = r.Problem
		}
		if r.Span < all.Span { // a crowd cannot know that its gateway has stopped
			r.Slowest *= float64(r.Span) / float64(all.Span)
		}
		if i == 0 || r.Slowest < all.Slowest {
			all.Slowest = r.Slowest
		}
		if i == 0 || r.Seen < all.Seen {
			all.Seen = r.Seen
		}
		all.Ages, all.Oldest = extend(all.Ages, len(r.Ages)), extend(all.Oldest, len(r.Oldest))
		for age, n := range r.Ages {
			all.Ages[age] += n
		}
		for second, age := range r.Oldest {
			all.Oldest[second] = max(all.Oldest[second], age)
		}
	}
	return all
}

// Age returns the age in milliseconds that a share of all sightings did not exceed. If viewers
// have seen nothing, it returns the highest age.
func (r Report) Age(share float64) int {
	total := 0.0
	for _, n := range r.Ages {
		total += n
	}
	if total == 0 && len(r.Ages) > 0 {
		return maxAge
	}
	left := share * total
	for age, n := range r.Ages {
		if left -= n; left <= 0 {
			return age
		}
	}
	return max(0, len(r.Ages)-1)
}
