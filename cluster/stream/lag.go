package stream

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// openReaders are the readers whose lag is measured: those that are woken for new messages. The
// goroutine that applies entries never takes the lock.
type openReaders struct {
	mu   sync.Mutex
	open []*Reader // Invariant: open[i].slot is i
}

func (o *openReaders) add(r *Reader) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.slot, o.open = int32(len(o.open)), append(o.open, r)
}

func (o *openReaders) remove(r *Reader) {
	o.mu.Lock()
	defer o.mu.Unlock()
	last := len(o.open) - 1
	o.open[last].slot = r.slot
	o.open[r.slot], o.open[last] = o.open[last], nil
	o.open = o.open[:last]
}

// lagClasses are the classes by which readers are counted: each has the readers whose lag is below
// the limit, and not in the class before.
var lagClasses = [...]struct {
	limit uint64
	name  string
}{
	{1, "none"},
	{1_000, "under_1000"},
	{1_000_000, "under_1000000"},
	{^uint64(0), "more"},
}

// count returns the number of readers in each class, and the largest lag. head is the newest seq. A
// reader that waits for its next match is not behind, however old its last one is.
func (o *openReaders) count(head uint64) (counts [len(lagClasses)]int, largest uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.open {
		position, _ := r.watch.Quiet(r.shown.Load())
		lag := head - min(position, head)
		largest = max(largest, lag)
		class := 0
		for lag >= lagClasses[class].limit {
			class++
		}
		counts[class]++
	}
	return counts, largest
}

// lagCollector measures the lag of the readers whenever the metrics are read.
type lagCollector struct{ s *Stream }

var (
	readersDesc = prometheus.NewDesc("cantus_readers",
		"Readers that follow the stream, by how many messages they are behind it. A reader that "+
			"waits for its next match is not behind.", []string{"lag"}, nil)
	readerLagDesc = prometheus.NewDesc("cantus_reader_max_lag_messages",
		"Messages by which the slowest reader is behind the stream, with those that it does not "+
			"want.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c lagCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- readersDesc
	ch <- readerLagDesc
}

// Collect implements prometheus.Collector.
func (c lagCollector) Collect(ch chan<- prometheus.Metric) {
	counts, largest := c.s.following.count(c.s.machine.LastSeq())
	for i, n := range counts {
		ch <- prometheus.MustNewConstMetric(readersDesc, prometheus.GaugeValue, float64(n),
			lagClasses[i].name)
	}
	ch <- prometheus.MustNewConstMetric(readerLagDesc, prometheus.GaugeValue, float64(largest))
}
