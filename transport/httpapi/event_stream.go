package httpapi

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/tipstore"
)

// readBytes limits one read of an event stream.
const readBytes = 256 << 10

// reconnectTime is how soon a browser reconnects after the end of a stream: usually after 3 to 5 s.
const reconnectTime = 30 * time.Second

// endMark returns what follows the position in the id of the last event for r: branch.EndMark and a
// checksum of the query. The id ends with the time in seconds since 1970.
func endMark(r *http.Request) string {
	return fmt.Sprintf("%s%08x.", branch.EndMark, crc32.ChecksumIEEE([]byte(r.URL.RawQuery)))
}

// hasEnded reports whether r repeats a request whose stream has ended within reconnectTime.
//
// A browser's EventSource takes the end of a stream for a lost connection, and sends the request
// again, with the id of the last event. The answer is 204, which makes an EventSource stop. Later,
// or with another query, the same id comes from a client that continues on purpose.
func hasEnded(r *http.Request) bool {
	_, text, _ := strings.Cut(r.Header.Get("Last-Event-ID"), endMark(r))
	at, err := strconv.ParseInt(text, 10, 64)
	return err == nil && time.Since(time.Unix(at, 0)).Abs() < reconnectTime
}

// mark is the data of a "progress" or "caught-up" event.
type mark struct {
	Seq      uint64          `json:"seq"`
	Position branch.Position `json:"position"`
}

// eventStream writes the server-sent events of one GET /v1/subscribe.
type eventStream struct {
	server *Server
	w      http.ResponseWriter
	ctl    *http.ResponseController
	stream branch.Lineage
	reader *stream.Reader
	wake   chan struct{} // capacity 1: there may be new matches
	view   tipstore.View
	buf    []byte // events that were not written yet

	left         int // messages that may still be sent. Below 0: no limit
	toCaughtUp   bool
	endMark      string
	caughtUp     bool   // "caught-up" was sent
	lastProgress uint64 // seq of the last "progress"
}

// onMatch wakes the event stream. It never blocks.
func (e *eventStream) onMatch() { task.Kick(e.wake) }

// eventHeaders sets the headers of an event stream. Like writeJSON, it always returns nil.
func eventHeaders(w http.ResponseWriter) error {
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
	return nil
}

// run writes events until the stream ends.
func (e *eventStream) run(ctx context.Context) {
	_ = eventHeaders(e.w)
	e.w.WriteHeader(http.StatusOK)
	if e.flush() != nil {
		return
	}
	heartbeat := time.NewTicker(e.server.opts.Heartbeat)
	defer heartbeat.Stop()
	for {
		e.reader.Arm()
		if ended := e.sendNew(ctx); ended {
			return
		}
		select {
		case <-e.wake:
		case <-heartbeat.C:
			if e.sendProgress() != nil {
				return
			}
		case <-ctx.Done():
			return
		case <-e.server.stopped.Done(): // sendNew sends the reason
		case <-e.server.node.Removed(): // likewise
		}
	}
}

// sendNew sends everything that is there now. It returns true if the event stream has ended.
func (e *eventStream) sendNew(ctx context.Context) (ended bool) {
	_, last := e.server.node.Stream().Tip().Bounds() // after Arm: later matches wake the stream
	for ctx.Err() == nil {
		if err := e.server.refusal(); err != nil {
			e.fail(err)
			return true
		}
		limit := tipstore.Limit{Bytes: readBytes}
		if e.left > 0 {
			limit.Count = e.left
		}
		if err := e.reader.Read(&e.view, limit); err != nil {
			e.fail(err)
			return true
		}
		e.addMessages()
		e.view.Release()
		if e.left == 0 {
			e.addEnd()
		}
		if e.flush() != nil || e.left == 0 {
			return true
		}
		if e.sendCaughtUp() && e.toCaughtUp {
			return true
		}
		if e.reader.Position() >= last {
			return false
		}
	}
	return true
}

// sendCaughtUp sends "caught-up" once, after the last match up to the head at opening. It reports
// whether the event was sent, now or before.
func (e *eventStream) sendCaughtUp() bool {
	if e.caughtUp || e.reader.Position() < e.reader.Head() {
		return e.caughtUp
	}
	e.caughtUp = true
	e.addEvent("caught-up", e.reader.Position(), e.mark(e.reader.Head()))
	if e.toCaughtUp {
		e.addEnd()
	}
	return e.flush() == nil
}

// sendProgress sends the position after which the client can resume, or a comment if the position
// has not changed.
func (e *eventStream) sendProgress() error {
	e.reader.SkipQuiet()
	if pos := e.reader.Position(); pos > e.lastProgress {
		e.lastProgress = pos
		e.addEvent("progress", pos, e.mark(pos))
	} else {
		e.buf = append(e.buf, ": alive\n\n"...)
	}
	return e.flush()
}

// fail sends the error that ends the stream. If the client may try again, the event has no id.
// Otherwise the id makes browsers stop.
func (e *eventStream) fail(err error) {
	p := asProblem(err)
	if p.status != http.StatusServiceUnavailable {
		e.addEndID()
	}
	e.buf = append(e.buf, "event: error\n"...)
	e.buf = appendData(e.buf, errorBody{p})
	_ = e.flush()
}

// addEnd adds the event after the last one that the client has asked for.
func (e *eventStream) addEnd() {
	e.addEndID()
	e.buf = append(e.buf, "event: end\n"...)
	e.buf = appendData(e.buf, e.mark(e.reader.Position()))
}

func (e *eventStream) addEndID() {
	e.buf = e.stream.Position(e.reader.Position()).Append(append(e.buf, "id: "...))
	e.buf = strconv.AppendInt(append(e.buf, e.endMark...), time.Now().Unix(), 10)
	e.buf = append(e.buf, '\n')
}

func (e *eventStream) mark(seq uint64) mark { return mark{seq, e.stream.Position(seq)} }

// addMessages adds the messages of the view.
func (e *eventStream) addMessages() {
	table := e.server.node.Stream().Table()
	for _, run := range e.view.Parts {
		for len(run) > 0 {
			rec, rest, err := record.Next(run)
			if err != nil {
				return // impossible: the ring has only valid records
			}
			run = rest
			e.addEvent("message", rec.Seq(), newEvent(table, e.stream, rec))
			if e.left > 0 {
				e.left--
			}
		}
	}
}

// addEvent adds an event. Its id is the position of seq, after which the client can resume.
func (e *eventStream) addEvent(name string, seq uint64, v any) {
	e.buf = append(e.stream.Position(seq).Append(append(e.buf, "id: "...)), "\nevent: "...)
	e.buf = append(append(e.buf, name...), '\n')
	e.buf = appendData(e.buf, v)
}

// appendData appends the last line of an event.
func appendData(b []byte, v any) []byte {
	return append(appendJSON(append(b, "data: "...), v), "\n\n"...)
}

// flush writes the added events.
func (e *eventStream) flush() error {
	_, err := e.w.Write(e.buf)
	e.buf = e.buf[:0]
	if err != nil {
		return err
	}
	return e.ctl.Flush()
}
