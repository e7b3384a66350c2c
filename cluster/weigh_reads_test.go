package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// TestWeighReads reads a topic on a follower. The leader's next plan gives it a store of its own.
func TestWeighReads(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Configure: func(i int, o *cluster.Options) {
		withHistory(i, o)
		o.Stream.History.WeighReads, o.History.PlanWindows = true, -1
	}})
	const hot = "a/b/7"
	h := newChronicle(t, c, 1)
	if n := h.planAndCountStore(hot); n < 10 {
		t.Fatalf("without reads, the store of %s has %d topics", hot, n)
	}
	// A slow machine may lose an answer, or elect another leader. Then the next plan counts.
	c.Eventually("a store for "+hot+" alone", func() bool {
		reader := c.Followers()[0]
		must.Do(t, reader.WaitSeq(testContext(t), uint64(len(h.all))))
		for range 20 {
			_, err := clustertest.ReadAll(reader.Stream(), hot)
			must.Do(t, err)
		}
		return h.planAndCountStore(hot) == 1
	})
	h.wantEqualFiles()
}

// planAndCountStore publishes more than the tip holds to 100 topics in equal shares, and plans. It
// returns the number of topics in the store of one of them, or 100 if there is no new plan.
func (h *chronicle) planAndCountStore(name string) int {
	h.t.Helper()
	ctx, msgs := testContext(h.t), make([]clustertest.Message, 100)
	for i := range msgs {
		msgs[i] = clustertest.Message{Topic: fmt.Sprint("a/b/", i),
			Payload: strings.Repeat("x", 200)}
	}
	for range 10 {
		h.publishBatch(ctx, msgs)
	}
	made, err := h.c.Leader().PlanNow(ctx)
	if err != nil || len(made) == 0 {
		h.t.Log("no plan:", err)
		return len(msgs)
	}
	p, err := plan.Decode(made[0].Plans[0].Plan)
	must.Do(h.t, err)
	return len(slices.DeleteFunc(msgs, func(m clustertest.Message) bool {
		return p.StoreOf(m.Topic) != p.StoreOf(name)
	}))
}
