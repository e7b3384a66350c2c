package publish

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/internal/wire/dialer"
)

const (
	// LinkHeartbeat is the interval between pings on an idle link.
	LinkHeartbeat = time.Second
	// linkReadLimit is how long the leader may be silent before the link is closed.
	linkReadLimit = 5 * LinkHeartbeat
	// linkWriteLimit is how long one write may take before the link is closed.
	linkWriteLimit = 10 * time.Second
	// linkBuffer is how many bytes may wait to be written. More batches stay in the proposer's
	// queue.
	linkBuffer = 1 << 20
	linkNames  = 512 // names in one DEFINE_TOPICS frame
)

// batchOwner is the Proposer, as a Link sees it. The link returns each batch that it took: either
// with complete or with putBack.
type batchOwner interface {
	complete(it queued, r fsm.Result)
	putBack(items []queued)
	progress()
	WakeUp()
}

// request is a frame that waits for its answer: a batch, or the opening of a producer.
type request struct {
	item   queued
	opened chan fsm.Result // gets the answer to an opening; capacity 1. nil: a batch
	start  uint64          // offset of the frame in all bytes of the link
}

// Link is a connection to the leader that carries this node's batches there. It uses the protocol
// of the clients, in the role of a peer.
//
// A link is used until another node leads or the connection breaks. Then batches that were not
// written to the connection go back to the proposer, in order. The outcome of the others is
// Unknown.
type Link struct {
	Leader  string // node id
	conn    net.Conn
	table   *topic.Table
	owner   batchOwner
	wake    chan struct{} // capacity 1: buf has bytes, or the link is closed
	done    chan struct{} // closed by close, at its beginning
	settled chan struct{} // closed by close, when no batch is left
	loops   sync.WaitGroup

	mu struct {
		sync.Mutex
		buf      []byte             // frames that are not written yet
		written  uint64             // offset of buf in all bytes of the link
		requests map[uint32]request // by id
		lastID   uint32
		// largest id of a batch that may have been executed: the answer was not "not leader"
		lastExecuted uint32
		// refused holds the batches, by id, that the other node refused because it does not lead.
		// Like those of Session, they go back only if no later batch was executed.
		refused map[uint32]queued

		stale   bool // takes no new requests: the other node does not lead, or shuts down
		closed  bool
		aliases dialer.Aliases // by topic id
		byName  dialer.Names   // Invariant: has all aliases; the number of a name is its alias
		batch   []byte         // buffer for rewriteLocked
	}
}

// Dial connects to the leader and performs the handshake, until ctx ends. leader is the id of the
// node that must answer at addr.
func Dial(ctx context.Context, addr string, hello wire.Hello, leader string, table *topic.Table,
	owner batchOwner) (*Link, error) {
	conn, err := dialer.Connect(ctx, dialer.DialTCP, addr, &hello)
	if err != nil {
		return nil, fmt.Errorf("connect to the leader at %s: %w", addr, err)
	}
	if id := conn.Welcome.NodeID; id != leader {
		_ = conn.Close()
		return nil, fmt.Errorf("connect to the leader at %s: it is node %s, not %s", addr, id,
			leader)
	}
	l := &Link{
		Leader:  leader,
		conn:    conn.Conn,
		table:   table,
		owner:   owner,
		wake:    make(chan struct{}, 1),
		done:    make(chan struct{}),
		settled: make(chan struct{}),
	}
	l.mu.requests = make(map[uint32]request)
	l.mu.refused = make(map[uint32]queued)
	l.loops.Go(l.writeLoop)
	l.loops.Go(func() { l.readLoop(conn.Reader) })
	return l, nil
}

// publish queues a batch for sending. If the link cannot take it now, publish returns false and
// the caller keeps the item.
func (l *Link) publish(it queued) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.closed || l.mu.stale || len(l.mu.buf) >= linkBuffer {
		return false
	}
	b, ok := l.rewriteLocked(it.s)
	if !ok {
		l.owner.complete(it, fsm.Result{Code: fsm.Invalid})
		return true
	}
	l.mu.buf = l.mu.aliases.AppendDefinitions(l.mu.buf)
	id := l.addLocked(request{item: it})
	l.mu.buf = wire.AppendPublish(l.mu.buf, id, b)
	l.wakeWriter()
	return true
}

// addLocked registers a request whose frame is appended to buf next. It returns the request's id.
func (l *Link) addLocked(r request) uint32 {
	r.start = l.mu.written + uint64(len(l.mu.buf))
	l.mu.lastID++
	l.mu.requests[l.mu.lastID] = r
	return l.mu.lastID
}

func (l *Link) wakeWriter() { task.Kick(l.wake) }

// rewriteLocked returns a copy of a batch with the link's aliases as topic numbers. It returns
// false if the batch contains an invalid topic number. The copy is valid until the next call.
func (l *Link) rewriteLocked(s *Submission) (record.Batch, bool) {
	l.mu.batch = append(l.mu.batch[:0], s.Batch...)
	b := record.Batch(l.mu.batch)
	for i := range b.Header().Preconditions {
		a, ok := l.aliasLocked(b.Precondition(i).Topic, s.Names)
		if !ok {
			return nil, false
		}
		b.SetPreconditionTopic(i, a)
	}
	for run := b.Records(); len(run) > 0; run = run[record.Scan(run):] {
		a, ok := l.aliasLocked(record.Record(run).Topic(), s.Names)
		if !ok {
			return nil, false
		}
		record.SetTopic(run, a)
	}
	return b, true
}

// aliasLocked returns the alias for a topic number of a Submission. It returns false if the number
// is invalid.
func (l *Link) aliasLocked(t uint32, names []string) (uint32, bool) {
	if t >= record.NewTopic {
		if t-record.NewTopic >= uint32(len(names)) {
			return 0, false
		}
		return l.aliasOfNameLocked(names[t-record.NewTopic]), true
	}
	if t == 0 || t >= uint32(l.table.Nodes()) {
		return 0, false
	}
	if a, ok := l.mu.aliases.Of(t); ok {
		return a, true
	}
	a := l.aliasOfNameLocked(l.table.Name(topic.ID(t)))
	l.mu.aliases.Set(t, a)
	return a, true
}

func (l *Link) aliasOfNameLocked(name string) uint32 {
	if a, ok := l.mu.byName.Find(name); ok {
		return a
	}
	if l.mu.aliases.Pending() == linkNames {
		l.mu.buf = l.mu.aliases.AppendDefinitions(l.mu.buf)
	}
	l.mu.byName.Add(name)
	return l.mu.aliases.Add(name)
}

// OpenProducer asks the leader to open a producer and waits for the answer, until ctx ends.
func (l *Link) OpenProducer(ctx context.Context, id record.ProducerID) (fsm.Result, error) {
	opened := make(chan fsm.Result, 1)
	l.mu.Lock()
	if l.mu.closed || l.mu.stale {
		l.mu.Unlock()
		return fsm.Result{Code: fsm.Unavailable}, nil
	}
	req := l.addLocked(request{opened: opened})
	l.mu.buf = wire.AppendOpenProducer(l.mu.buf, req, wire.OpenProducer{ID: id})
	l.mu.Unlock()
	l.wakeWriter()
	select {
	case r := <-opened:
		return r, nil
	case <-ctx.Done():
		return fsm.Result{}, ctx.Err()
	}
}

// IsStale reports whether the link takes no new requests, because the other node does not lead or
// is shutting down.
func (l *Link) IsStale() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.stale
}

// Done returns a channel that is closed when the link has ended.
func (l *Link) Done() <-chan struct{} { return l.done }

// Retire takes no new requests, waits for the outstanding answers for at most limit, and closes the
// link. When it returns, every batch has been completed or is back in the proposer's queue. The
// link's own goroutines must not call it.
func (l *Link) Retire(limit time.Duration) {
	l.markStale()
	l.awaitAnswers(limit)
	l.close()
	<-l.settled
	l.loops.Wait()
}

// awaitAnswers waits until all requests are answered, the link is closed, or limit has passed.
func (l *Link) awaitAnswers(limit time.Duration) {
	t := time.NewTimer(limit)
	defer t.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for l.outstanding() > 0 {
		select {
		case <-tick.C:
		case <-l.done:
			return
		case <-t.C:
			return
		}
	}
}

func (l *Link) markStale() {
	l.mu.Lock()
	l.mu.stale = true
	l.mu.Unlock()
}

func (l *Link) outstanding() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.mu.requests)
}

// close closes the connection and settles all requests. Only the first call has an effect.
func (l *Link) close() {
	l.mu.Lock()
	if l.mu.closed {
		l.mu.Unlock()
		return
	}
	l.mu.closed = true
	requests, refused, written := l.mu.requests, l.mu.refused, l.mu.written
	l.mu.requests, l.mu.refused = nil, nil
	l.mu.Unlock()
	_ = l.conn.Close()
	close(l.done)
	l.wakeWriter()
	lastUnknown := uint32(0) // largest id of a batch that may be executed
	for id, r := range requests {
		unsent := r.start >= written
		switch {
		case r.opened != nil && unsent:
			r.opened <- fsm.Result{Code: fsm.Unavailable}
		case r.opened != nil:
			r.opened <- fsm.Result{Code: fsm.Unknown}
		case unsent:
			refused[id] = r.item
		default:
			lastUnknown = max(lastUnknown, id)
			l.owner.complete(r.item, fsm.Result{Code: fsm.Unknown})
		}
	}
	for _, it := range takeBefore(refused, lastUnknown) { // sent again they could be out of order
		l.owner.complete(it, fsm.Result{Code: fsm.Unavailable})
	}
	l.owner.putBack(inOrder(refused))
	l.owner.WakeUp()
	close(l.settled)
}

// takeBefore removes the batches with ids below id and returns them in order.
func takeBefore(batches map[uint32]queued, id uint32) []queued {
	if len(batches) == 0 {
		return nil
	}
	earlier := make(map[uint32]queued)
	for i, it := range batches {
		if i < id {
			earlier[i] = it
			delete(batches, i)
		}
	}
	return inOrder(earlier)
}

// inOrder returns the batches in the order of their request ids.
func inOrder(batches map[uint32]queued) []queued {
	items := make([]queued, 0, len(batches))
	for _, id := range slices.Sorted(maps.Keys(batches)) {
		items = append(items, batches[id])
	}
	return items
}
