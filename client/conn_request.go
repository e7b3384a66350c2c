package client

import (
	"context"
	"slices"

	"github.com/cantus-bus/cantus/internal/wire"
)

// reply is the result of a request on one connection. One of its fields is set.
type reply struct {
	answer   wire.Answer         // to a query
	returned wire.Return         // from a call
	opened   wire.ProducerOpened // for the opening of a producer
	err      error
}

// request sends the frame that add appends, and waits for an error or a frame of the type want.
func (cn *conn) request(ctx context.Context, op string, want wire.Type,
	add func(out []byte, id uint32) []byte) reply {
	ch := make(chan reply, 1)
	cn.mu.Lock()
	id, err := cn.nextIDLocked()
	if err != nil {
		cn.mu.Unlock()
		return reply{err: err}
	}
	cn.mu.out = add(cn.mu.out, id)
	cn.mu.pending[id] = pending{replied: ch, want: want, op: op}
	cn.mu.Unlock()
	cn.wakeWriter()
	select {
	case r := <-ch:
		return r
	case <-ctx.Done():
		cn.take(id)
		return reply{err: ctx.Err()}
	}
}

// onReply passes a frame to the request that waits for it, if there still is one.
func (cn *conn) onReply(f *wire.Frame) error {
	var r reply
	switch f.Type {
	case wire.TAnswer:
		r.answer, r.err = wire.DecodeAnswer(f.Body)
		r.answer.Run = slices.Clone(r.answer.Run)
	case wire.TReturn:
		r.returned, r.err = wire.DecodeReturn(f.Body)
		r.returned.Data = slices.Clone(r.returned.Data)
	default:
		r.opened, r.err = wire.DecodeProducerOpened(f.Body)
	}
	if w, _ := cn.take(f.ID); w.replied != nil {
		if w.want != f.Type {
			r.err = &Error{Op: w.op, Code: CodeProtocol, Message: "the reply has the wrong type"}
		}
		w.replied <- r
	}
	return r.err
}
