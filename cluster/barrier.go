package cluster

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
)

// barrierLimit bounds one attempt to get an answer of the leader. The caller's context bounds all
// attempts together.
const barrierLimit = 2 * time.Second

// Barrier waits until everything that was committed before the call is applied here. The leader
// commits a barrier of raft, which proves that it still leads. Another node asks the leader to do
// so, and then waits until it has applied as much as the leader.
func (n *Node) Barrier(ctx context.Context) error {
	index, err := n.askLeader(ctx, ask.Question{Op: ask.Barrier})
	if err != nil {
		return err
	}
	return n.waitIndex(ctx, index)
}

// Checkpoint commits a checkpoint and returns its id. Every node computes a digest of its state
// when it applies the checkpoint.
func (n *Node) Checkpoint(ctx context.Context) (id uint64, err error) {
	id = 1 + rand.Uint64N(math.MaxUint64)
	_, err = n.askLeader(ctx, ask.Question{Op: ask.Checkpoint, Arg: id})
	return id, err
}

// CheckpointDigest waits until this node has applied the checkpoint id, and returns the digest of
// its state at that point. A node keeps only the digests of the last few checkpoints.
func (n *Node) CheckpointDigest(ctx context.Context, id uint64) (fsm.Digest, error) {
	var d fsm.Digest
	err := n.positions.Wait(ctx, n.ctx.Done(), func() (ok bool) {
		d, ok = n.stream.Machine().Checkpoint(id)
		return ok
	})
	return d, err
}

var errNoAnswer = errors.New("no answer in time")

// askLeader asks the leader, which may be this node, and repeats the question until it succeeds or
// ctx ends. It returns the index that the leader has applied after that.
func (n *Node) askLeader(ctx context.Context, q ask.Question) (uint64, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, max(n.opts.PublishWait, 2*barrierLimit),
		errNoAnswer)
	defer cancel()
	for wait := retryPause; ; wait = nextPause(wait) {
		a := n.askLeaderOnce(ctx, q)
		if a.Code == fsm.OK {
			return a.Applied, nil
		}
		select {
		case <-ctx.Done():
			if err := context.Cause(ctx); !errors.Is(err, errNoAnswer) {
				return 0, err
			}
			why := cmp.Or(n.waits.last(), "no leader has answered in time")
			return 0, stream.Refuse(a.Code, "%s: %s", q.Op, why)
		case <-n.ctx.Done():
			return 0, stream.ErrClosed
		case <-time.After(wait):
		}
	}
}

func (n *Node) askLeaderOnce(ctx context.Context, q ask.Question) ask.Answer {
	leader := n.raft.leaderID()
	switch leader {
	case "":
		return ask.Answer{Code: fsm.Unavailable}
	case n.NodeID():
		return n.handleAsk(q)
	}
	ctx, cancel := context.WithTimeout(ctx, barrierLimit)
	defer cancel()
	a, err := n.asker.Ask(ctx, leader, q)
	if err != nil {
		return ask.Answer{Code: fsm.Unavailable}
	}
	return a
}

// The pause before a request to the leader is repeated grows from retryPause to retryLeader.
const (
	retryPause  = 20 * time.Millisecond
	retryLeader = 200 * time.Millisecond
)

// nextPause returns the pause after the given one: a random one that is up to twice as long,
// because thousands of requests may wait for the same election.
func nextPause(wait time.Duration) time.Duration { return min(wait+rand.N(wait+1), retryLeader) }

// handleAsk answers a question of another node, or of this one.
func (n *Node) handleAsk(q ask.Question) ask.Answer {
	ctx, cancel := context.WithTimeout(n.ctx, barrierLimit)
	defer cancel()
	code := fsm.OK
	switch q.Op {
	case ask.Barrier:
		code = n.commitBarrier(ctx)
	case ask.Checkpoint:
		code = n.commitCheckpoint(ctx, q.Arg)
	}
	a := n.ownStatus()
	a.Code = code
	switch q.Op {
	case ask.Status:
		a.History = n.stream.HistoryStatus().Size()
	case ask.Reads:
		a.Reads = n.stream.ReadCounts()
	}
	return a
}

func (n *Node) commitBarrier(ctx context.Context) fsm.Code {
	if !n.raft.isLeader() || n.raft.barrier(ctx) != nil {
		return fsm.NotLeader
	}
	return fsm.OK
}

func (n *Node) commitCheckpoint(ctx context.Context, id uint64) fsm.Code {
	if _, done := n.stream.Machine().Checkpoint(id); done {
		return fsm.OK
	}
	if !n.raft.isLeader() {
		return fsm.NotLeader
	}
	r, err := n.command(ctx, record.KindCheckpoint, fsm.CheckpointBody(id))
	if err != nil {
		return fsm.Unavailable
	}
	return r.Code
}
