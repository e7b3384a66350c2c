package client

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"time"

	"github.com/cantus-bus/cantus/client/internal/states"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/wire"
)

// Checkpoint describes a saved state of an application.
type Checkpoint struct {
	Position Position // the state includes all matching messages up to here, and no others
	Epoch    uint64   // of the instance that saved it
	Time     time.Time
	SHA256   [sha256.Size]byte
	Size     int64  // of the state, in bytes
	Version  string // of the application
}

func checkpointIn(l *branch.Lineage, c processor.Checkpoint) Checkpoint {
	return Checkpoint{Position: positionIn(l, c.Position), Epoch: c.Epoch, Time: fromNanos(c.Time),
		SHA256: c.Sum, Size: int64(c.Size), Version: c.Version}
}

// State is the encoded state of an application. *bytes.Reader and *io.SectionReader implement it.
type State interface {
	io.ReaderAt
	Size() int64
}

// Checkpoint saves the state that the application had at a position, so that Restore need not
// replay the messages before it. at is the end of a span whose commit was begun. version is any
// text of up to 128 bytes that tells Restore how to decode the state.
//
// Checkpoint returns when a majority of the cluster has the state on disk. It may run in another
// goroutine while the processor continues; state must not change meanwhile. If it fails, the
// processor can go on.
func (p *Processor) Checkpoint(ctx context.Context, at Position, version string,
	state State) error {
	k := &caller{c: p.c, op: "processor " + p.info.Name + ": save checkpoint", stream: p.stream}
	to, err := seqOf(k.op, *p.stream, at)
	if err != nil {
		return err
	}
	save := processor.Command{Op: processor.Save, Name: p.info.Name, Epoch: p.info.Epoch, To: to,
		Size: uint64(state.Size()), Version: version}
	if err = p.Flush(ctx); err == nil {
		err = states.Describe(ctx, &save, state)
	}
	if err != nil {
		return withOp(k.op, err)
	}
	return k.try(ctx, func(cn *conn) error {
		node := func(c *wire.Call) (wire.Return, error) { return cn.call(ctx, k.op, c) }
		return states.Save(node, &save, state)
	})
}

// describe returns a processor and the newest seq of the stream.
func (k *caller) describe(ctx context.Context, name string) (processor.Info, uint64, error) {
	if err := processor.ValidateName(name); err != nil {
		return processor.Info{}, 0, withOp(k.op, err)
	}
	r, err := k.call(ctx, &wire.Call{Kind: wire.CallDescribe, Name: name})
	if err != nil {
		return processor.Info{}, 0, err
	}
	info, err := processor.DecodeInfo(r.Data)
	if err != nil {
		return info, 0, &Error{Op: k.op, Code: CodeProtocol,
			Cause: fmt.Errorf("the description: %w", err)}
	}
	return info, r.Number, nil
}
