package httpapi

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/stream"
)

// PlanList says how history is split into stores.
type PlanList struct {
	Partitions []report.PartitionStores `json:"partitions"`
	Next       string                   `json:"next,omitempty"` // after for the next page
}

// PlanQuery selects the entries of a PlanList.
type PlanQuery = stream.PlanQuery

// maxPlanPage is the largest number of partitions in a page of plans.
const maxPlanPage = 1000

// GetPlans requests page after page with get, and returns them as one. It stops after q.Limit
// partitions, unless that is 0.
func GetPlans(q PlanQuery, get func(path string, v any) error) (PlanList, error) {
	list := PlanList{Partitions: []report.PartitionStores{}, Next: q.After}
	for {
		// Nodes of older builds have only one page, and refuse after and limit.
		v := url.Values{}
		if q.Topic != "" {
			v.Set("partition", q.Topic)
		}
		if list.Next != "" {
			v.Set("after", list.Next)
		}
		if left := q.Limit - len(list.Partitions); left > 0 && left < defaultPage {
			v.Set("limit", strconv.Itoa(left))
		}
		var page PlanList
		if err := get(strings.TrimSuffix("/v1/plan?"+v.Encode(), "?"), &page); err != nil {
			return list, err
		}
		list = PlanList{append(list.Partitions, page.Partitions...), page.Next}
		if list.Next == "" || q.Limit > 0 && len(list.Partitions) >= q.Limit {
			return list, nil
		}
	}
}

// PlanRun is the result of a request to plan now.
type PlanRun struct {
	Generations []PlannedGeneration `json:"generations"`
}

// PlannedGeneration is a series of windows that every node will rewrite into stores in the
// background.
type PlannedGeneration struct {
	Generation  uint64 `json:"generation"`
	FirstWindow uint64 `json:"first_window"`
	LastWindow  uint64 `json:"last_window"`
	Split       int    `json:"split_partitions"` // partitions with more than one store
}

func (s *Server) getPlan(w http.ResponseWriter, r *http.Request) error {
	v, limit := r.URL.Query(), uint64(defaultPage)
	if err := number("limit", v.Get("limit"), 1, maxPlanPage, &limit); err != nil {
		return err
	}
	list, next, err := s.node.Stream().Plans(
		PlanQuery{Topic: v.Get("partition"), After: v.Get("after"), Limit: int(limit)})
	if err != nil {
		return err
	}
	return writeJSON(w, PlanList{list, next})
}

func (s *Server) postPlan(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
	defer cancel()
	made, err := s.node.PlanNow(ctx)
	if err != nil {
		return err
	}
	run := PlanRun{Generations: make([]PlannedGeneration, len(made))}
	for i, g := range made {
		run.Generations[i] = PlannedGeneration{g.Number, g.FirstWindow, g.LastWindow, len(g.Plans)}
	}
	return writeJSON(w, run)
}
