package transport

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/publish"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/fsm/processors"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/wire"
)

// describeWait is how long barrier waits for the leader.
const describeWait = 5 * time.Second

// saveAttempts is how often a command that saves a file is proposed, if it expires.
const saveAttempts = 3

// Describe returns a processor with everything that was committed before the call. Every error is a
// *wire.Error.
func Describe(ctx context.Context, b Broker, name string) (*processors.Processor, error) {
	if err := barrier(ctx, b); err != nil {
		return nil, err
	}
	if e := checkProcessors(b); e != nil {
		return nil, e
	}
	p := b.Stream().Machine().Processor(name)
	if p == nil {
		return nil, coded(wire.CodeUnknownProcessor, "there is no processor %.140q", name)
	}
	return p, nil
}

// barrier waits until everything that was committed before the call is applied.
func barrier(ctx context.Context, b Broker) error {
	q := wire.Query{Linearizable: true, WaitMS: uint32(describeWait.Milliseconds())}
	return catchUp(ctx, b, &q)
}

// checkProcessors returns an error if a node of the cluster may be too old for processors.
func checkProcessors(b Broker) *wire.Error {
	return checkFeature(b, "processors", (*fsm.Machine).AllowsCommands)
}

// checkFeature returns an error unless the version of the cluster allows a feature.
func checkFeature(b Broker, name string, allows func(*fsm.Machine) bool) *wire.Error {
	m := b.Stream().Machine()
	if allows(m) {
		return nil
	}
	return coded(wire.CodeUnavailable,
		"cluster version %d has no %s: it rises when all nodes run a build that has them",
		m.ClusterVersion(), name)
}

// ReadState fills p with bytes of the state of a checkpoint, from offset on, and returns their
// number. It is less than len(p) only at the end of the state. Every error is a *wire.Error.
func ReadState(ctx context.Context, b Broker, name string, sum processor.Sum, offset uint64,
	p []byte) (int, error) {
	has := func(c processor.Checkpoint) bool { return c.Sum == sum }
	owner := b.Stream().Machine().Processor(name)
	if owner == nil || !slices.ContainsFunc(owner.Checkpoints, has) { // this node may be behind
		var err error
		if owner, err = Describe(ctx, b, name); err != nil {
			return 0, err
		}
	}
	i := slices.IndexFunc(owner.Checkpoints, has)
	if i < 0 {
		return 0, coded(wire.CodeNotFound,
			"processor %s has no checkpoint with the sum %v: a newer one may have replaced it", name,
			sum)
	}
	size := owner.Checkpoints[i].Size
	if offset >= size {
		return 0, nil
	}
	if state, ok := owner.State(sum); ok && !owner.Checkpoints[i].IsFile() {
		return copy(p, state[offset:]), nil
	}
	p = p[:min(uint64(len(p)), size-offset)]
	if err := b.ReadState(ctx, sum, size, offset, p); err != nil {
		return 0, wireErrorOr(err, wire.CodeUnavailable)
	}
	return len(p), nil
}

// Execute commits a command without outputs. If it saves a file, this node must have received the
// file, and Execute first waits until a majority has it. Every error is a *wire.Error. After the
// code wire.CodeUnknown, the command may still be executed.
func Execute(ctx context.Context, b Broker, c *processor.Command) error {
	if err := c.Validate(); err != nil {
		return wireErrorOr(err, wire.CodeInvalid)
	}
	if e := checkProcessors(b); e != nil {
		return e
	}
	if c.IsFile() {
		return saveFile(ctx, b, *c)
	}
	_, err := execute(ctx, b, c.Append(nil))
	return err
}

// saveFile spreads a file and commits the command that saves it. The command expires before the
// nodes may remove the file. That happens after a long transfer or a quiet period. Then saveFile
// tries again, which is quick because the nodes have the file.
func saveFile(ctx context.Context, b Broker, c processor.Command) (err error) {
	var committed int64 // the time of an entry
	for range saveAttempts {
		committed = max(committed, b.Stream().Machine().LastTime())
		c.Expires = committed + int64(processor.SaveWindow)
		if err := b.SpreadState(ctx, c.Sum, c.Size); err != nil {
			return wireErrorOr(err, wire.CodeUnavailable)
		}
		_, err = execute(ctx, b, c.Append(nil))
		var e *wire.Error
		if !errors.As(err, &e) || e.Code != wire.CodeUnavailable || e.Detail == 0 {
			break
		}
		committed = int64(e.Detail)
	}
	return err
}

// execute commits an encoded command, and returns the detail of its outcome.
func execute(ctx context.Context, b Broker, command []byte) (detail uint64, err error) {
	var batch record.BatchBuilder
	batch.ResetCommand(nil, command)
	r, err := publish.Await(ctx, b.Submit, batch.Finish(record.ProducerID{}, 0, 0, true), nil)
	switch {
	case err != nil:
		return 0, wireErrorOr(err, wire.CodeUnavailable)
	case r.Code != fsm.OK && r.Code != fsm.Duplicate:
		return 0, &wire.Error{Code: wire.Code(r.Code), Detail: r.Detail}
	}
	return r.Detail, nil
}

// checkCommand returns the error for a batch whose command must not reach the log. Only a node may
// save a file, because it has seen that a majority has it. Only a node may feed a group.
func (c *conn) checkCommand(batch record.Batch) (refusal *wire.Error, fatal error) {
	if c.version < wire.CallVersion {
		return nil, protocolError("PUBLISH: commands are not part of version %d", c.version)
	}
	command := batch.Command()
	if op := group.Op(command[0]); !c.peer && (op == group.Feed || op == group.Bury) {
		return nil, protocolError("PUBLISH: only nodes send command %d", op)
	}
	if group.IsCommand(command) {
		return CheckGroupOp(c.broker, group.Op(command[0])), nil
	}
	if !c.peer && processor.Op(command[0]) == processor.Save {
		if save, _ := processor.DecodeCommand(command); save.IsFile() {
			return nil, protocolError("PUBLISH: a state over %d bytes must be saved by CALL",
				processor.MaxInline)
		}
	}
	return checkProcessors(c.broker), nil
}

// call answers a CALL. Like a query, it runs in a helper.
func (c *conn) call(f wire.Frame) error {
	call, err := wire.DecodeCall(f.Body)
	switch {
	case err != nil:
		return malformed(f.Type, err)
	case f.ID == 0:
		return protocolError("call 0: ids begin at 1")
	case c.version < wire.CallVersion:
		return protocolError("CALL is not part of version %d", c.version)
	case !c.beginQuery(f.ID):
		return nil
	}
	buffer := c.frames.Take() // holds call.Data
	c.helpers.Go(func() {
		r, err := c.answerCall(&call)
		buffer.Free()
		if err != nil {
			c.refuseQuery(f.ID, err)
			return
		}
		c.replyAndEnd(&c.queries, wire.TReturn, func(dst []byte) []byte {
			return wire.AppendReturn(dst, f.ID, r)
		})
	})
	return nil
}

func (c *conn) answerCall(call *wire.Call) (r wire.Return, err error) {
	switch call.Kind {
	case wire.CallDescribe:
		p, err := Describe(c.ctx, c.broker, call.Name)
		if err != nil {
			return r, err
		}
		return wire.Return{Number: c.stream.Machine().LastSeq(), Data: p.Info.Append(nil)}, nil
	case wire.CallFetch:
		return c.fetch(call)
	case wire.CallRead:
		p := make([]byte, wire.MaxCallData)
		n, err := ReadState(c.ctx, c.broker, call.Name, call.Sum, call.Offset, p)
		return wire.Return{Data: p[:n]}, err
	case wire.CallWrite:
		if call.Size <= processor.MaxInline || call.Size > processor.MaxState ||
			call.Offset > call.Size || uint64(len(call.Data)) > call.Size-call.Offset {
			return r, coded(wire.CodeInvalid, "%d bytes at offset %d are no part of a file of %d",
				len(call.Data), call.Offset, call.Size)
		}
		r.Number, err = c.broker.WriteState(c.ctx, call.Sum, call.Size, call.Offset, call.Data)
		return r, err
	}
	save, err := processor.DecodeCommand(call.Data)
	if err != nil {
		return r, wireErrorOr(err, wire.CodeInvalid)
	}
	if save.Op != processor.Save {
		return r, coded(wire.CodeInvalid, "command %d saves no checkpoint", save.Op)
	}
	return r, Execute(c.ctx, c.broker, &save)
}
