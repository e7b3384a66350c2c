package crowd_test

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/gateway"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// background calls f in a goroutine, until stop is called or the test ends.
func background(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

func TestCrowdWatchesAndReconnects(t *testing.T) {
	const viewers = 8 // so few that all are probes
	var routes atomic.Pointer[http.ServeMux]
	routes.Store(http.NewServeMux())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		routes.Load().ServeHTTP(w, r)
	}))
	defer server.Close()
	c := crowd.New(crowd.Options{Gateways: []string{server.Listener.Addr().String()},
		Viewers: viewers, Request: func(i int) string {
			return []string{crowd.Spectator(i), crowd.Player(i)}[i%2]
		}})
	background(t, c.Watch)
	must.Eventually(t, "a refusal", func() bool {
		return strings.Contains(c.Status().Problem, "404")
	})

	var events uint64
	for round := range 2 {
		g := gateway.New(func(_ context.Context, _ string, who []uint32, b *bytes.Buffer) error {
			_, err := b.WriteString(strings.Repeat("{\"rank\":0}\n", len(who)))
			return err
		})
		stop, mux := background(t, g.Run), http.NewServeMux()
		g.Handle(mux)
		routes.Store(mux)
		must.Eventually(t, "updates for all", func() bool {
			events += 10
			g.Show("world", &game.Frame{Status: game.Status{
				Version: fmt.Sprint(events), Time: time.Now().UnixMilli(), Events: events}})
			return c.Report().Slowest > 0
		})
		r, sightings := c.Report(), 0.0
		for _, n := range r.Ages {
			sightings += n
		}
		if n := uint64(math.Round(sightings)); r.Connected != viewers || n < 20*viewers ||
			n > events*viewers || n%10 != 0 {
			t.Fatalf("round %d: %d viewers saw %v of %d events", round, r.Connected, sightings, events)
		}
		routes.Store(http.NewServeMux())
		stop()
		must.Eventually(t, "lost connections", func() bool { return c.Status().Connected == 0 })
		if c.Begin(); c.Report().Slowest != 0 || len(c.Report().Oldest) > 0 {
			t.Fatalf("after Begin: %+v", c.Report())
		}
	}
}
