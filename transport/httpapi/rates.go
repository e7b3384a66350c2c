package httpapi

import (
	"sync"
	"time"

	"github.com/cantus-bus/cantus/internal/topic"
)

const (
	// sampleEvery is the time between two samples. Rates are averages over this time.
	sampleEvery = 5 * time.Second
	// firstSample is the time between the first two, for which somebody waits.
	firstSample = time.Second
	// sampleIdle is the time without a call of get after which sampling stops and its memory is
	// freed.
	sampleIdle = time.Minute
)

// rateSampler measures the messages per second of every topic and subtree while somebody requests
// them. All methods are safe for concurrent use.
//
// While it samples, it needs 16 bytes per node of the topic tree.
type rateSampler struct {
	table *topic.Table

	mu struct {
		sync.Mutex
		// running is true while the sampling goroutine runs. It ends when get was not called for
		// sampleIdle, or when quit is closed.
		running bool
		asked   time.Time // last call of get
		at      time.Time // last sample
		// counts has the number of messages of each node at the last sample. own and subtree are
		// the rates between the last two samples.
		counts       []uint64
		own, subtree []float32
	}
	quit chan struct{}
	done sync.WaitGroup
}

func newRateSampler(t *topic.Table) *rateSampler {
	return &rateSampler{table: t, quit: make(chan struct{})}
}

// rates has messages per second, by node.
type rates struct{ own, subtree []float32 }

// of returns the rate of a topic, or of its whole subtree.
func (r rates) of(id topic.ID, subtree bool) float64 {
	list := r.own
	if subtree {
		list = r.subtree
	}
	if int(id) >= len(list) {
		return 0
	}
	return float64(list[id])
}

// get returns the newest rates. The first call starts the sampling, so there are rates after
// firstSample.
func (r *rateSampler) get() rates {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.asked = time.Now()
	select {
	case <-r.quit:
		return rates{}
	default:
	}
	if !r.mu.running {
		r.mu.running = true
		r.sampleLocked(time.Now())
		r.done.Go(r.run)
	}
	return rates{r.mu.own, r.mu.subtree}
}

func (r *rateSampler) run() {
	tick := time.NewTicker(firstSample)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			if r.sample(now) {
				return
			}
			tick.Reset(sampleEvery)
		case <-r.quit:
			return
		}
	}
}

// sample takes a sample. It returns true if the sampling is over.
func (r *rateSampler) sample(now time.Time) (over bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.mu.asked) > sampleIdle {
		r.mu.running = false
		r.mu.counts, r.mu.own, r.mu.subtree = nil, nil, nil
		return true
	}
	r.sampleLocked(now)
	return false
}

func (r *rateSampler) sampleLocked(now time.Time) {
	n := r.table.Nodes()
	counts := make([]uint64, n)
	own, subtree := make([]float32, n), make([]float32, n)
	span := float32(now.Sub(r.mu.at).Seconds())
	for id := n - 1; id >= 0; id-- {
		counts[id], _, _ = r.table.Stats(topic.ID(id))
		if id < len(r.mu.counts) && span > 0 {
			own[id] = float32(counts[id]-r.mu.counts[id]) / span
		} else if r.mu.counts != nil && span > 0 {
			own[id] = float32(counts[id]) / span
		}
		subtree[id] += own[id]
		if id > 0 {
			// The id of a parent is always lower than those of its children, so one backward pass
			// sums up all subtrees.
			subtree[r.table.Parent(topic.ID(id))] += subtree[id]
		}
	}
	r.mu.at, r.mu.counts, r.mu.own, r.mu.subtree = now, counts, own, subtree
}

func (r *rateSampler) close() {
	r.mu.Lock()
	select {
	case <-r.quit:
	default:
		close(r.quit)
	}
	r.mu.Unlock()
	r.done.Wait()
}
