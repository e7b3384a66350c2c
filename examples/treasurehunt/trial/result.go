package trial

import (
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/internal/pause"
)

// lateMS is the age at which an event should have reached every viewer.
const lateMS = 500

// Result is the result of Run. The names of its JSON fields are stable.
type Result struct {
	Events      uint64 `json:"events"`  // good ones that were acknowledged, without repeats
	Counted     uint64 `json:"counted"` // by the board of the world
	Lost        uint64 `json:"lost"`    // not in the stream, or not counted
	Doubled     uint64 `json:"doubled"`
	Bad         uint64 `json:"bad"`
	DeadLetters uint64 `json:"dead_letters"` // more than Bad if some were sent again
	BoardEqual  bool   `json:"board_equal"`  // to the oracle, and to a second instance

	IngestPerS float64 `json:"ingest_per_s"`
	AckP50MS   float64 `json:"ack_p50_ms"`
	AckP99MS   float64 `json:"ack_p99_ms"`
	AckP999MS  float64 `json:"ack_p999_ms"`

	WorkerAllocPerS   uint64 `json:"worker_alloc_bytes_per_s"`
	WorkerRSS         uint64 `json:"worker_rss_bytes"` // the peak, like all sizes here
	WorkerCollections uint32 `json:"worker_collections"`
	BoardRSS          uint64 `json:"board_rss_bytes"`   // of all six boards
	GatewayRSS        uint64 `json:"gateway_rss_bytes"` // of all gateways

	Viewers     int     `json:"viewers"` // all have seen the last event
	ViewerP50MS int     `json:"event_to_viewer_p50_ms"`
	ViewerP99MS int     `json:"event_to_viewer_p99_ms"`
	OldestMS    []int64 `json:"event_to_viewer_max_ms_by_second"`
	SlowestPerS float64 `json:"slowest_viewer_updates_per_s"`
	// RecoveredS is the time from the leader's death until no viewer saw a late event any more.
	// It is 0 if other parts were killed, too.
	RecoveredS float64 `json:"recovered_s,omitempty"`

	Cores map[string]float64 `json:"cores"` // used by each kind of process
}

func (t *trial) beginMeasuring() (err error) {
	for _, p := range t.all() {
		if p.before, err = get[usage](p.debug, "/usage"); err != nil {
			return err
		}
	}
	t.before = ownUsage()
	_, err = t.askCrowds("/begin")
	t.began = time.Now()
	return err
}

// measure fills in the figures.
func (t *trial) measure(r *Result, sent players.Result) error {
	ack := func(p float64) float64 { return float64(sent.Ack.ValueAtPercentile(p)) / 1000 }
	r.IngestPerS = math.Round(float64(sent.Events) / max(sent.Elapsed.Seconds(), 0.001))
	r.AckP50MS, r.AckP99MS, r.AckP999MS = ack(50), ack(99), ack(99.9)
	r.Cores = map[string]float64{"players": cores(t.before, ownUsage())}
	for _, p := range t.all() {
		if p.killed.Load() {
			continue
		}
		now, err := get[usage](p.debug, "/usage")
		if err != nil {
			return err
		}
		kind, _, _ := strings.Cut(p.name, "-")
		r.Cores[kind] = math.Round(1000*(r.Cores[kind]+cores(p.before, now))) / 1000
		switch kind {
		case "worker":
			seconds := now.At.Sub(p.before.At).Seconds()
			r.WorkerAllocPerS = uint64(float64(now.Allocated-p.before.Allocated) / seconds)
			r.WorkerRSS, r.WorkerCollections = now.Peak, now.Collections-p.before.Collections
		case "board":
			r.BoardRSS = now.Peak
		case "gateway":
			r.GatewayRSS += now.Peak
		}
	}
	return t.measureViewers(r)
}

func cores(before, now usage) float64 {
	return math.Round(1000*float64(now.CPU-before.CPU)/float64(now.At.Sub(before.At))) / 1000
}

func (t *trial) measureViewers(r *Result) error {
	if err := t.catchUp(); err != nil {
		return err
	}
	world, err := t.summary(game.Scopes[0])
	if err != nil || t.Viewers == 0 {
		return err
	}
	var seen crowd.Report
	err = t.await(func() (_ string, err error) {
		pause.For(t.ctx, game.Tick)
		seen, err = t.askCrowds("/report")
		if seen.Seen < int64(world.Events) || seen.Connected < t.Viewers {
			return fmt.Sprintf("%d viewers are connected, and one has seen only %d of %d events",
				seen.Connected, seen.Seen, world.Events), err
		}
		return "", err
	})
	r.Viewers, r.ViewerP50MS, r.ViewerP99MS = seen.Connected, seen.Age(0.5), seen.Age(0.99)
	r.OldestMS, r.SlowestPerS = seen.Oldest, math.Round(100*seen.Slowest)/100
	for second, age := range seen.Oldest {
		if end := t.began.Add(time.Duration(second+1) * time.Second); age > lateMS &&
			!t.leaderKilled.IsZero() && !t.KillParts && end.After(t.leaderKilled) {
			r.RecoveredS = end.Sub(t.leaderKilled).Round(100 * time.Millisecond).Seconds()
		}
	}
	return err
}

// Print writes the result as a table.
func (r *Result) Print(to io.Writer) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "events\t%d, %.0f a second\n", r.Events, r.IngestPerS)
	fmt.Fprintf(w, "counted\t%d: %d lost, %d doubled\n", r.Counted, r.Lost, r.Doubled)
	fmt.Fprintf(w, "bad events\t%d, %d dead letters\n", r.Bad, r.DeadLetters)
	fmt.Fprintf(w, "boards equal sorting\t%t\n", r.BoardEqual)
	fmt.Fprintf(w, "event to ack\tp50 %.1f ms, p99 %.1f ms, p99.9 %.1f ms\n", r.AckP50MS, r.AckP99MS,
		r.AckP999MS)
	fmt.Fprintf(w, "worker\t%.0f KB allocated a second, %.1f MB resident\n",
		float64(r.WorkerAllocPerS)/1e3, float64(r.WorkerRSS)/1e6)
	if r.Viewers > 0 {
		fmt.Fprintf(w, "viewers\t%d, each with %.1f updates a second or more\n", r.Viewers,
			r.SlowestPerS)
		fmt.Fprintf(w, "event to viewer\tp50 %d ms, p99 %d ms\n", r.ViewerP50MS, r.ViewerP99MS)
	}
	if r.RecoveredS > 0 {
		fmt.Fprintf(w, "back under %d ms\t%.1f s after the leader was killed\n", lateMS, r.RecoveredS)
	}
	return w.Flush()
}
