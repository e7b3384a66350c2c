// Package charts keeps the last hour of a node's main metrics in memory, so that people can see
// them without a monitoring system. It takes about 100 KB, and nothing survives a restart.
package charts

import (
	"math"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
)

const (
	// Step is the time between two samples.
	Step      = 5 * time.Second
	maxPoints = int(time.Hour / Step)
)

// chart says how the points of a series are made from a metric.
type chart struct {
	name, title, unit string
	metric            string
	// value returns a point from two samples that are so many seconds apart, or NaN.
	value func(before, now *dto.Metric, seconds float64) float64
}

var all = [...]chart{
	{"messages", "Messages published", "per_second", "cantus_applied_seq", rate},
	{"delivered", "Messages delivered, without HTTP", "per_second",
		"cantus_transport_delivered_messages_total", rate},
	{"ack", "Time to the ack, 99 %", "seconds", "cantus_publish_duration_seconds", p99},
	{"lag", "Lag of the slowest reader", "count", "cantus_reader_max_lag_messages", level},
	{"received", "Received from clients", "bytes_per_second",
		"cantus_transport_received_bytes_total", rate},
	{"sent", "Sent to clients", "bytes_per_second", "cantus_transport_sent_bytes_total", rate},
	{"connections", "Connections", "count", "cantus_transport_connections", level},
	{"topics", "Topics", "count", "cantus_topics", level},
	{"history", "History on disk", "bytes", "cantus_history_bytes", level},
	{"disk_free", "Free disk", "bytes", "cantus_disk_free_bytes", level},
	{"memory", "Memory", "bytes", "process_resident_memory_bytes", level},
	{"cpu", "Processor cores in use", "count", "process_cpu_seconds_total", rate},
}

// level returns the value of a gauge or a counter.
func level(_, m *dto.Metric, _ float64) float64 {
	return m.GetGauge().GetValue() + m.GetCounter().GetValue()
}

func rate(before, now *dto.Metric, seconds float64) float64 {
	return max(0, level(nil, now, 0)-level(nil, before, 0)) / seconds
}

// p99 returns the upper bound of the bucket that has the 99th percentile of the new observations.
func p99(before, now *dto.Metric, _ float64) float64 {
	old, h, bound := before.GetHistogram(), now.GetHistogram(), math.NaN()
	count := h.GetSampleCount() - old.GetSampleCount()
	for i, below := 0, uint64(0); i < len(h.GetBucket()) && below*100 < count*99; i++ {
		below = h.Bucket[i].GetCumulativeCount() - old.Bucket[i].GetCumulativeCount()
		bound = h.Bucket[i].GetUpperBound()
	}
	return bound
}

// Series is one chart. A value is nil if it is not known.
type Series struct {
	Name   string     `json:"name"`
	Title  string     `json:"title"`
	Unit   string     `json:"unit"`
	Values []*float64 `json:"values"`
}

// Recorder keeps the points. The zero Recorder has none. All methods are safe for concurrent use.
type Recorder struct {
	mu     sync.Mutex
	at     time.Time              // of the last sample
	last   map[string]*dto.Metric // that sample, by name; nil before the first
	points []*point               // oldest first. Invariant: at most maxPoints; they never change
}

type point struct {
	time   time.Time
	values [len(all)]float64
}

// Add adds a sample of all metrics. Each sample but the first makes a point.
func (r *Recorder) Add(now time.Time, metrics []*dto.MetricFamily) {
	sample := map[string]*dto.Metric{}
	for _, family := range metrics {
		sample[family.GetName()] = family.Metric[0]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last != nil {
		p := &point{time: now.UTC().Truncate(time.Millisecond)} // browsers know no finer times
		for i, c := range all {
			if p.values[i] = math.NaN(); r.last[c.metric] != nil && sample[c.metric] != nil {
				p.values[i] = c.value(r.last[c.metric], sample[c.metric], now.Sub(r.at).Seconds())
			}
		}
		r.points = append(r.points[max(0, len(r.points)+1-maxPoints):], p)
	}
	r.at, r.last = now, sample
}

// After returns the points after a time. Each series has a value for each time.
func (r *Recorder) After(after time.Time) (times []time.Time, series []Series) {
	times = []time.Time{}
	for _, c := range all {
		series = append(series, Series{c.name, c.title, c.unit, []*float64{}})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.points {
		if !p.time.After(after) {
			continue
		}
		times = append(times, p.time)
		for i := range series {
			value := &p.values[i]
			if math.IsNaN(*value) {
				value = nil
			}
			series[i].Values = append(series[i].Values, value)
		}
	}
	return times, series
}
