package stream

import (
	"cmp"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/internal/topic"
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

// reached returns how far an open reader has got, at most head. A reader that waits for its next
// match is not behind, however old its last one is. It is safe for concurrent use.
func (r *Reader) reached(head uint64) uint64 {
	position, _ := r.watch.Quiet(r.shown.Load())
	return min(position, head)
}

// Client says who reads. The readers of a connection share one.
type Client struct{ Protocol, Addr string }

// ReaderStatus describes an open reader.
type ReaderStatus struct {
	Client        *Client
	Filters       topic.Filters
	Position, Lag uint64
}

// SlowestReaders returns the n readers of clients that are furthest behind, and the number of all.
// It is safe for concurrent use.
func (s *Stream) SlowestReaders(n int) (slowest []ReaderStatus, total int) {
	head := s.machine.LastSeq()
	trim := func() {
		slices.SortFunc(slowest, func(a, b ReaderStatus) int {
			return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Client.Addr, b.Client.Addr))
		})
		slowest = slowest[:min(n, len(slowest))]
	}
	s.following.mu.Lock()
	defer s.following.mu.Unlock()
	for _, r := range s.following.open {
		if r.client == nil {
			continue
		}
		at := r.reached(head)
		// After a trim, slowest[n-1] is the fastest reader that may still be wanted.
		if total++; total <= 2*n || head-at > slowest[n-1].Lag {
			slowest = append(slowest, ReaderStatus{r.client, r.filters, at, head - at})
		}
		if len(slowest) == 2*n {
			trim()
		}
	}
	trim()
	return slowest, total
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

// count returns the number of readers in each class, and the largest lag. head is the newest seq.
func (o *openReaders) count(head uint64) (counts [len(lagClasses)]int, largest uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.open {
		lag := head - r.reached(head)
		largest = max(largest, lag)
		class := 0
		for lag >= lagClasses[class].limit {
			class++
		}
		counts[class]++
	}
	return counts, largest
}

// lagCollector measures the readers, processors and groups whenever the metrics are read.
type lagCollector struct{ s *Stream }

var (
	readersDesc = prometheus.NewDesc("cantus_readers",
		"Readers that follow the stream, by how many messages they are behind it. A reader that "+
			"waits for its next match is not behind.", []string{"lag"}, nil)
	readerLagDesc = prometheus.NewDesc("cantus_reader_max_lag_messages",
		"Messages by which the slowest reader is behind the stream, with those that it does not "+
			"want.", nil, nil)
	processorsDesc = prometheus.NewDesc("cantus_processors",
		"Processors that the cluster keeps, whether they run or not.", nil, nil)
	processorLagDesc = prometheus.NewDesc("cantus_processor_max_lag_messages",
		"Messages by which the slowest processor is behind the stream, with those that it does "+
			"not want.", nil, nil)
	groupsDesc = prometheus.NewDesc("cantus_groups",
		"Groups of workers that the cluster keeps, whether they have members or not.", nil, nil)
	inFlightDesc = prometheus.NewDesc("cantus_group_jobs_in_flight",
		"Jobs that the members of all groups hold.", nil, nil)
	lettersDesc = prometheus.NewDesc("cantus_group_dead_letters",
		"Dead letters of all groups that can be redriven.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c lagCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- readersDesc
	ch <- readerLagDesc
	ch <- processorsDesc
	ch <- processorLagDesc
	ch <- groupsDesc
	ch <- inFlightDesc
	ch <- lettersDesc
}

// Collect implements prometheus.Collector.
func (c lagCollector) Collect(ch chan<- prometheus.Metric) {
	counts, largest := c.s.following.count(c.s.machine.LastSeq())
	for i, n := range counts {
		ch <- prometheus.MustNewConstMetric(readersDesc, prometheus.GaugeValue, float64(n),
			lagClasses[i].name)
	}
	ch <- prometheus.MustNewConstMetric(readerLagDesc, prometheus.GaugeValue, float64(largest))
	c.collectProcessors(ch)
	c.collectGroups(ch)
}

func (c lagCollector) collectProcessors(ch chan<- prometheus.Metric) {
	head, all := c.s.machine.LastSeq(), c.s.machine.Processors()
	var largest uint64
	for _, p := range all {
		largest = max(largest, p.Lag(head))
	}
	ch <- prometheus.MustNewConstMetric(processorsDesc, prometheus.GaugeValue, float64(len(all)))
	ch <- prometheus.MustNewConstMetric(processorLagDesc, prometheus.GaugeValue, float64(largest))
}

func (c lagCollector) collectGroups(ch chan<- prometheus.Metric) {
	first, all := c.s.machine.FirstSeq(), c.s.machine.Groups().All()
	var inFlight, letters int
	for _, g := range all {
		n, _ := g.Letters(first, 0)
		inFlight, letters = inFlight+g.Summary().InFlight, letters+n
	}
	ch <- prometheus.MustNewConstMetric(groupsDesc, prometheus.GaugeValue, float64(len(all)))
	ch <- prometheus.MustNewConstMetric(inFlightDesc, prometheus.GaugeValue, float64(inFlight))
	ch <- prometheus.MustNewConstMetric(lettersDesc, prometheus.GaugeValue, float64(letters))
}
