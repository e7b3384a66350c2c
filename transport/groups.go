package transport

import (
	"context"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/fields"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/wire"
)

// maxFetchWait is the longest time that a fetch waits for jobs. The client then sends it again.
const maxFetchWait = 30 * time.Second

// DescribeGroup returns a group with everything that was committed before the call. Every error is
// a *wire.Error.
func DescribeGroup(ctx context.Context, b Broker, name string) (*groups.Group, error) {
	if err := barrier(ctx, b); err != nil {
		return nil, err
	}
	g := b.Stream().Machine().Groups().Get(name)
	if g == nil {
		return nil, coded(wire.CodeUnknownGroup, "there is no group %.140q", name)
	}
	return g, nil
}

// ExecuteGroup is like Execute, for a command of a group. It returns the detail of the outcome.
func ExecuteGroup(ctx context.Context, b Broker, c *group.Command) (detail uint64, err error) {
	if err := c.Validate(); err != nil {
		return 0, wireErrorOr(err, wire.CodeInvalid)
	}
	if e := CheckGroupOp(b, c.Op); e != nil {
		return 0, e
	}
	return execute(ctx, b, c.Append(nil))
}

// CheckGroupOp returns an error if a node of the cluster may be too old for a command of a group.
func CheckGroupOp(b Broker, op group.Op) *wire.Error {
	if op == group.Rewind {
		return checkFeature(b, "rewinds of groups", (*fsm.Machine).AllowsGroupRewinds)
	}
	return checkFeature(b, "groups", (*fsm.Machine).AllowsGroups)
}

// fetch answers a wire.CallFetch.
func (c *conn) fetch(call *wire.Call) (r wire.Return, err error) {
	d := fields.Decoder{Rest: call.Data}
	f := group.ReadFetch(&d)
	if err := errors.Join(d.End(), f.Validate()); err != nil {
		return r, wireErrorOr(err, wire.CodeInvalid)
	}
	wait := time.Duration(min(call.Size, uint64(maxFetchWait)))
	lease, err := c.broker.Fetch(c.leaving, call.Name, f, wait)
	switch {
	case err == nil:
		return wire.Return{Data: lease.Append(nil)}, nil
	case c.leaving.Err() != nil:
		return r, shuttingDown()
	}
	return r, err
}
