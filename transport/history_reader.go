package transport

import (
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/tipstore"
)

// historyReader reads history for the subscriptions of a connection, one read after the other, in
// the order of the requests. So a read that waits for the disk does not delay live subscriptions,
// and a connection never has more than one such read in progress. The next read runs while the pump
// writes the result of the last one.
//
// The pump adds requests. A goroutine handles them, and ends when there are none left.
type historyReader struct {
	mu      sync.Mutex
	queue   []*subscription // Invariant: their fetches are running, and busy is true
	busy    bool            // the goroutine runs
	running sync.WaitGroup  // the goroutine
}

// fetch is one read of history. While it is running, the historyReader owns it and the reader of
// its subscription. Otherwise the pump owns them.
type fetch struct {
	view  *tipstore.View
	limit tipstore.Limit
	err   error
	done  atomic.Bool
}

// running reports whether there is a fetch that is not done. f may be nil.
func (f *fetch) running() bool { return f != nil && !f.done.Load() }

// drop releases the result. f may be nil, and must not be running.
func (f *fetch) drop() {
	if f != nil {
		f.view.Release()
	}
}

// startFetch hands a subscription to the historyReader, which puts it back into the ready queue.
func (p *pump) startFetch(s *subscription) {
	s.fetch = &fetch{view: p.out.view(), limit: p.limit(s)}
	p.c.history.add(s)
}

// serveFetched sends the result of a fetch. The subscription must not go to sleep afterwards,
// because a wake during the fetch had no effect. So it starts the next fetch, or is served again.
func (p *pump) serveFetched(s *subscription) {
	f := s.fetch
	s.fetch = nil
	if !p.sendRead(s, f.view, f.err) {
		return
	}
	if s.credit.Load() > 0 && s.reader.Slow() {
		p.startFetch(s)
		return
	}
	p.c.ready.push(s)
}

// add starts a fetch.
func (h *historyReader) add(s *subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queue = append(h.queue, s)
	if !h.busy {
		h.busy = true
		h.running.Go(h.run)
	}
}

// run reads until the queue is empty.
func (h *historyReader) run() {
	for s := h.next(); s != nil; s = h.next() {
		f := s.fetch
		f.err = s.reader.Read(f.view, f.limit)
		f.done.Store(true)
		s.wake()
	}
}

func (h *historyReader) next() (s *subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.queue) == 0 {
		h.busy = false
		return nil
	}
	s = h.queue[0]
	h.queue[0], h.queue = nil, h.queue[1:]
	return s
}

// stop empties the queue and waits for the read that is in progress. add must not be called
// afterwards.
func (h *historyReader) stop() {
	h.mu.Lock()
	clear(h.queue)
	h.queue = h.queue[:0]
	h.mu.Unlock()
	h.running.Wait()
}
