package charts

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/internal/must"
)

func TestPoints(t *testing.T) {
	seq := prometheus.NewGauge(prometheus.GaugeOpts{Name: "cantus_applied_seq"})
	acks := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "cantus_publish_duration_seconds", Buckets: []float64{1, 2, 4}})
	registry := prometheus.NewRegistry()
	registry.MustRegister(seq, acks)
	var r Recorder
	now := time.Unix(0, 0)
	sample := func(seconds ...float64) {
		for _, s := range seconds {
			seq.Inc()
			acks.Observe(s)
		}
		metrics, err := registry.Gather()
		must.Do(t, err)
		now = now.Add(Step)
		r.Add(now, metrics)
	}
	sample(3, 3)
	sample(append(slices.Repeat([]float64{0.5}, 99), 3)...)
	sample()
	sample(0.5, 0.5, 0.5, 0.5, 1.5)
	_, series := r.After(time.Time{})
	got, err := json.Marshal([]any{series[0].Values, series[1].Values, series[2].Values})
	if want := "[[20,0,1],[null,null,null],[1,null,2]]"; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	for range maxPoints {
		sample()
	}
	times, _ := r.After(time.Time{})
	newer, _ := r.After(times[len(times)-3])
	if now.Sub(times[0]) != time.Hour-Step || len(newer) != 2 {
		t.Errorf("%d points from %v on, and %d of the last 2", len(times), times[0], len(newer))
	}
}
