package transport

import (
	"context"
	"sync/atomic"

	"github.com/cantus-bus/cantus/cluster/stream"
)

// subscription is a position in the stream from which one client reads.
//
// It sleeps outside the ready queue while it has nothing to send or no credit. These wake it: the
// goroutine that applies entries, after Arm; credit; and UNSUBSCRIBE.
type subscription struct {
	conn *conn
	id   uint32

	canceled atomic.Bool  // the client has sent UNSUBSCRIBE
	queued   atomic.Bool  // in the ready queue
	opened   atomic.Bool  // the fields after stopWait are set, and owned by the pump
	credit   atomic.Int64 // bytes of records that the client accepts. One record may overdraw it
	// stopWait ends the wait for MinSeq. It is nil if there was none. Only the reading goroutine
	// uses it.
	stopWait context.CancelFunc

	// Owned by the goroutine that opens the subscription, and by the pump once opened is true.

	reader *stream.Reader
	fetch  *fetch // nil: there is none
	prev   uint64 // last match that the client has. 0: none
	// mark is the last seq after which the client knows that it can resume.
	// Invariant: prev <= mark <= reader.Position() once a message was delivered.
	mark     uint64
	marked   bool // mark was set since the last tick
	caughtUp bool // CAUGHT_UP was sent
	awake    bool // in pump.awake
	idle     bool // its last frame was IDLE
	ended    bool // ENDED was sent. The reader is closed, or soon will be
}

// wake puts the subscription into the ready queue of its connection. It never blocks, because the
// goroutine that applies entries calls it.
func (s *subscription) wake() {
	if s.conn.ready.push(s) {
		s.conn.signal()
	}
}
