package workload

import (
	"context"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/jepsen/history"
)

// tinyHistory returns the configuration of a small tip and tiny windows. Old builds know it too.
func tinyHistory() map[string]string {
	return map[string]string{
		"CANTUS_HISTORY_WINDOW_BYTES": "256KiB", "CANTUS_HISTORY_PLAN_WINDOWS": "4",
		"CANTUS_TIP_SIZE": "8MiB", "CANTUS_TIP_CHUNK": "2MiB",
	}
}

func historyWorkload() Workload {
	env := tinyHistory()
	env["CANTUS_HISTORY_IN_PLACE_WINDOWS"] = "16"
	return Workload{
		Name:  "history",
		About: "a small tip, tiny windows, frequent split plans and snapshots, and readers that start over",
		Env:   env,
		Start: func(_ context.Context, w *World) error {
			const heavy = "past0/heavy" // alone in its partition
			topics := w.addTopics(append(randomTopics(w.source("topics"), "past", 80), heavy))
			r, weighted := w.source("past"), topics
			if r.IntN(2) == 0 { // most windows then stay in place
				weighted = append(slices.Repeat([]string{heavy}, 20*len(topics)), topics...)
			}
			w.addPublishers(4, publisher{topics: weighted, size: 4000})
			w.addReaders(topics, w.Cluster.Voters())
			for _, n := range w.Cluster.Voters() {
				w.addReader(reader{pin: n, filters: randomFilters(r, topics), from: fromFirst,
					replaceAfter: 2000})
			}
			w.publishers.Go(func() { w.forcePlans(3 * time.Second) })
			return nil
		},
	}
}

// forcePlans requests split plans and snapshots at random times. Errors are only noted.
func (w *World) forcePlans(every time.Duration) {
	r := w.source("plans")
	for pause.For(w.publish, time.Duration(r.Int64N(int64(2*every)))) {
		n := w.Cluster.Nodes[r.IntN(len(w.Cluster.Nodes))]
		if n.State() != history.NodeUp {
			continue
		}
		path := "/v1/plan"
		if r.IntN(2) == 0 {
			path = "/v1/snapshot"
		}
		ctx, cancel := context.WithTimeout(w.publish, every)
		if err := n.Post(ctx, path, struct{}{}, nil); err != nil {
			w.note("POST " + path + " to " + n.Name + ": " + err.Error())
		}
		cancel()
	}
}
