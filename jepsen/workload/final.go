package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/jepsen/node"
)

// ReadAll reads everything from each of the nodes, and also a random subset. It returns a text for
// each read that came no further for as long as patience. A long stream may take longer in all.
func (w *World) ReadAll(nodes []*node.Node, patience time.Duration) (missed []string) {
	var (
		wg sync.WaitGroup
		mu sync.Mutex
	)
	for _, n := range nodes {
		random := w.source("final " + n.Name)
		for _, filters := range [][]string{{"**"}, randomFilters(random, w.topics())} {
			r := reader{w: w, process: w.process(), pin: n, filters: filters, from: fromFirst,
				untilCaughtUp: true}
			r.r = w.source(fmt.Sprint("final", r.process))
			wg.Go(func() {
				if err := r.runWhileAdvancing(patience); err != nil {
					mu.Lock()
					defer mu.Unlock()
					missed = append(missed,
						fmt.Sprintf("%s did not deliver %v beyond seq %d within %v: %v",
							n.Name, filters, r.furthest, patience, err))
				}
			})
		}
	}
	wg.Wait()
	slices.Sort(missed)
	return missed
}

// runWhileAdvancing is like run, but gives up if the reader comes no further within patience.
func (r *reader) runWhileAdvancing(patience time.Duration) error {
	ctx, cancel := context.WithCancel(r.w.read)
	defer cancel()
	timer := time.AfterFunc(patience, cancel)
	defer timer.Stop()
	r.ctx, r.advanced = ctx, func() { timer.Reset(patience) }
	return r.run()
}
