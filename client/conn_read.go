package client

import (
	"fmt"

	"github.com/cantus-bus/cantus/internal/wire"
)

// readLoop reads frames from the socket and passes each to whoever waits for it.
func (cn *conn) readLoop() {
	defer cn.r.Close()
	for {
		f, err := cn.r.Next()
		if err == nil {
			cn.framesRead.Add(1)
			err = cn.dispatch(&f)
		}
		if err != nil {
			cn.fail(err)
			return
		}
	}
}

// dispatch handles one frame. If it returns an error, the connection ends.
func (cn *conn) dispatch(f *wire.Frame) error {
	switch f.Type {
	case wire.TAck:
		return cn.onAck(f)
	case wire.TData, wire.TSubscribed, wire.TProgress, wire.TIdle, wire.TCaughtUp, wire.TEnded:
		return cn.queueFrame(f)
	case wire.TTopicNames:
		return cn.onTopicNames(f)
	case wire.TProducerOpened, wire.TAnswer, wire.TReturn:
		return cn.onReply(f)
	case wire.TTopology:
		t, err := wire.DecodeTopology(f.Body, cn.version)
		if err != nil {
			return err
		}
		return cn.onTopology(&t)
	case wire.TPing:
		cn.send(func(out []byte) []byte { return wire.AppendEmpty(out, wire.TPong, f.ID) })
	case wire.TPong:
	case wire.TGoodbye:
		cn.leaving.Store(true)
		cn.c.wakeProducers()
	case wire.TError:
		return cn.onError(f)
	default:
		return &Error{Op: "read frame", Code: CodeProtocol,
			Message: fmt.Sprintf("unexpected frame of type %v", f.Type)}
	}
	return nil
}

// take removes and returns a request that waits for its answer.
func (cn *conn) take(id uint32) (pending, bool) {
	cn.mu.Lock()
	defer cn.mu.Unlock()
	w, ok := cn.mu.pending[id]
	delete(cn.mu.pending, id)
	return w, ok
}

func (cn *conn) onAck(f *wire.Frame) error {
	a, err := wire.DecodeAck(f.Body)
	if err != nil {
		return err
	}
	if w, ok := cn.take(f.ID); ok && w.b != nil {
		w.p.onAck(w, &a, "")
	}
	return nil
}

func (cn *conn) onTopicNames(f *wire.Frame) error {
	names, err := wire.DecodeTopicNames(f.Body)
	if err != nil {
		return err
	}
	for _, n := range names {
		if !cn.names.Set(n.ID, n.Name) {
			return &Error{Op: "read topic names", Code: CodeProtocol,
				Message: fmt.Sprintf("id %d of topic %q is too high or already has another name",
					n.ID, n.Name)}
		}
	}
	return nil
}

// onError handles an ERROR frame. It refuses the whole connection (id 0), a request, or a
// subscription.
func (cn *conn) onError(f *wire.Frame) error {
	e, err := wire.DecodeError(f.Body)
	if err != nil {
		return err
	}
	if f.ID == 0 {
		return remote("server closed the connection", e)
	}
	w, ok := cn.take(f.ID)
	switch {
	case !ok:
		cn.endLink(f.ID, &e)
	case w.replied != nil:
		w.replied <- reply{err: remote(w.op, e)}
	default:
		w.p.onAck(w, &wire.Ack{Code: e.Code, Detail: e.Detail}, e.Message)
	}
	return nil
}
