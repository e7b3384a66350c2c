// Package states moves the state of a checkpoint between a client and a node, in parts.
package states

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/wire"
)

var (
	// ErrUnreadable wraps an error of the caller's state. Another node would not help.
	ErrUnreadable = errors.New("read the state")
	// ErrDamaged means that the bytes of a node do not have their sum.
	ErrDamaged = errors.New("a node's copy of the checkpoint is damaged: run cantus verify")
)

// Caller sends a call and returns the reply.
type Caller func(*wire.Call) (wire.Return, error)

// Describe fills in the sum of the state that a command saves, and the state itself if it is no
// file. It validates the command.
func Describe(ctx context.Context, save *processor.Command, state io.ReaderAt) error {
	part := make([]byte, min(save.Size, processor.MaxInline))
	if !save.IsFile() {
		save.State = part
	}
	if err := save.Validate(); err != nil {
		return err
	}
	h := sha256.New()
	for at := uint64(0); at < save.Size; at += uint64(len(part)) {
		if err := ctx.Err(); err != nil {
			return err
		}
		part = part[:min(uint64(len(part)), save.Size-at)]
		if err := readPart(state, part, at); err != nil {
			return err
		}
		h.Write(part)
	}
	h.Sum(save.Sum[:0])
	return nil
}

// readPart fills part with the bytes of a state at an offset.
func readPart(state io.ReaderAt, part []byte, at uint64) error {
	n, err := state.ReadAt(part, int64(at))
	if n == len(part) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("%w: %w", ErrUnreadable, err)
}

// Save sends one node what it lacks of a state, and then the command that saves it.
func Save(node Caller, save *processor.Command, state io.ReaderAt) error {
	call := wire.Call{Kind: wire.CallWrite, Sum: save.Sum, Size: save.Size}
	for save.IsFile() && call.Offset < call.Size {
		n := int(min(wire.MaxCallData, call.Size-call.Offset))
		call.Data = slices.Grow(call.Data[:0], n)[:n]
		if err := readPart(state, call.Data, call.Offset); err != nil {
			return err
		}
		r, err := node(&call)
		if err != nil {
			return err
		}
		call.Offset = r.Number
	}
	_, err := node(&wire.Call{Kind: wire.CallSave, Data: save.Append(nil)})
	return err
}

// reader reads a state.
type reader struct {
	nodes Caller
	call  wire.Call // for the next part
	hash  hash.Hash
	part  []byte // received and not yet read
	err   error
}

// NewReader returns the state of a checkpoint of the processor with a name. It checks the sum
// before it returns the last part.
func NewReader(nodes Caller, name string, c *processor.Checkpoint) io.Reader {
	return &reader{nodes: nodes, hash: sha256.New(),
		call: wire.Call{Kind: wire.CallRead, Name: name, Sum: c.Sum, Size: c.Size}}
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.part) == 0 && r.err == nil {
		if r.call.Offset == r.call.Size {
			return 0, io.EOF
		}
		r.part, r.err = r.fetch()
	}
	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, r.err
}

func (r *reader) fetch() ([]byte, error) {
	part, err := r.nodes(&r.call)
	if err != nil {
		return nil, err
	}
	r.hash.Write(part.Data)
	r.call.Offset += uint64(len(part.Data))
	if len(part.Data) == 0 || r.call.Offset > r.call.Size ||
		r.call.Offset == r.call.Size && [sha256.Size]byte(r.hash.Sum(nil)) != r.call.Sum {
		return nil, ErrDamaged
	}
	return part.Data, nil
}
