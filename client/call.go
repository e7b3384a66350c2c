package client

import (
	"context"
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/client/internal/retry"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/wire"
)

// route chooses the nodes for requests. It stays with one node until that fails.
type route struct {
	toLeader bool  // only the leader can answer
	conn     *conn // of the last attempt that succeeded
}

// attempts returns a function for Client.retry. Each time, it calls use with the next node.
func (r *route) attempts(ctx context.Context, c *Client, use func(*conn) error) func() error {
	var avoid retry.Avoided
	return func() (err error) {
		cn := r.conn
		if r.conn = nil; cn == nil || !cn.usable() {
			connect := c.connAny
			if r.toLeader {
				connect = c.connForPublish
			}
			if cn, err = connect(ctx, &avoid); err != nil {
				return err
			}
		}
		if err := use(cn); err != nil {
			avoid.Add(cn.addr)
			return cn.sayWhy(ctx, err)
		}
		r.conn = cn
		return nil
	}
}

// caller sends calls. It stays with one stream. It is not safe for concurrent use.
type caller struct {
	c      *Client
	op     string
	stream *branch.Lineage // nil: that of the first node
	route  route
}

// try calls use with one node after another, until it succeeds or a node gives a final answer.
// RetryTimeout begins with the first failure, because an upload alone may take longer.
func (k *caller) try(ctx context.Context, use func(*conn) error) error {
	attempt := k.route.attempts(ctx, k.c, func(cn *conn) error {
		if err := k.check(cn); err != nil {
			return err
		}
		return use(cn)
	})
	first := attempt()
	if first == nil {
		return nil
	}
	return k.c.retry(ctx, k.op, isRefusal, func() (err error) {
		if err, first = first, nil; err == nil {
			err = attempt()
		}
		return err
	})
}

// check returns an error if the node is too old for calls, or has another stream.
func (k *caller) check(cn *conn) error {
	switch l := cn.stream.Load(); {
	case cn.version < wire.CallVersion:
		return fmt.Errorf("server %s is too old for processors and groups: upgrade it", cn.addr)
	case l == nil:
		return errNoStream
	case k.stream == nil:
		k.stream = l
	case k.stream.Current() != l.Current():
		return forked(k.op, l.Fork(*k.stream), nil)
	}
	return nil
}

// call sends a call that may be repeated.
func (k *caller) call(ctx context.Context, call *wire.Call) (r wire.Return, err error) {
	err = k.try(ctx, func(cn *conn) (err error) {
		r, err = cn.call(ctx, k.op, call)
		return err
	})
	return r, err
}

// call sends a call to one node and waits for the reply.
func (cn *conn) call(ctx context.Context, op string, call *wire.Call) (wire.Return, error) {
	limited := ctx
	if call.Kind != wire.CallSave { // which copies a whole file to other nodes
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	a := cn.request(limited, op, wire.TReturn, func(out []byte, id uint32) []byte {
		return wire.AppendCall(out, id, call)
	})
	if a.err != nil && limited.Err() != nil && ctx.Err() == nil {
		a.err = fmt.Errorf("server %s: no answer within %v", cn.addr, callTimeout)
	}
	return a.returned, a.err
}

// callTimeout is how long a node may take for a call before another one is tried. It may have to
// check or fetch a large file first.
const callTimeout = time.Minute
