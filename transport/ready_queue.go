package transport

import "sync"

// readyQueue holds the subscriptions of a connection that may have something to send, each at most
// once. Any goroutine may push, including the one that applies entries, so push never waits for
// long. The pump takes all subscriptions at once, so that they are served round robin.
type readyQueue struct {
	mu   sync.Mutex
	list []*subscription // Invariant: queued is true for each
}

// push adds s to the queue. It returns false if s was in the queue already.
func (q *readyQueue) push(s *subscription) bool {
	q.mu.Lock() // first, so that s is in the list when either of two concurrent calls returns
	defer q.mu.Unlock()
	if s.queued.Swap(true) {
		return false
	}
	q.list = append(q.list, s)
	return true
}

// take empties the queue. It uses the memory of spare for the next list. The caller must clear
// queued of each subscription before it serves it, so that a wake in the meantime queues it again.
func (q *readyQueue) take(spare []*subscription) []*subscription {
	q.mu.Lock()
	defer q.mu.Unlock()
	list := q.list
	q.list = spare[:0]
	return list
}

func (q *readyQueue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.list) == 0
}
