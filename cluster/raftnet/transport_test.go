package raftnet

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/internal/meter"
)

// newTestTransport returns a transport of a node of a cluster, on a free port.
func newTestTransport(t *testing.T, clusterID string) *Transport {
	t.Helper()
	return newCheckedTransport(t, clusterID, sameCluster(clusterID))
}

func newCheckedTransport(t *testing.T, clusterID string, check Check) *Transport {
	t.Helper()
	layer := newLayer(t, clusterID, check)
	g := NewTransport(TransportOptions{
		Layer:   layer,
		Holds:   raftlog.NewHolds(),
		Durable: func(uint64) error { return nil },
		Ending:  context.Background(),
		Log:     hclog.NewNullLogger(),
		Metrics: meter.New(nil),
	})
	t.Cleanup(func() {
		_ = g.Close()
		g.Await(time.Minute)
		layer.Wait()
	})
	return g
}

// answerOne answers the next request that raft would get. The returned channel gets the request.
func answerOne(g *Transport, resp any) <-chan any {
	got := make(chan any, 1)
	go func() {
		rpc := <-g.Consumer()
		rpc.Respond(resp, nil)
		got <- rpc.Command
	}()
	return got
}

// wantNoRequest checks that raft would get no request.
func wantNoRequest(t *testing.T, g *Transport) {
	t.Helper()
	select {
	case rpc := <-g.Consumer():
		t.Fatalf("raft got a %T", rpc.Command)
	default:
	}
}

func TestHeartbeatsPassThroughTheMainLoop(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "x")
	var fast atomic.Bool
	b.SetHeartbeatHandler(func(rpc raft.RPC) {
		fast.Store(true)
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
	})
	got := answerOne(b, &raft.AppendEntriesResponse{})
	heartbeat := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: 3, Addr: []byte("a:1")},
		Term:      1,
	}
	if err := a.AppendEntries("b", b.LocalAddr(), heartbeat,
		&raft.AppendEntriesResponse{}); err != nil {
		t.Fatal(err)
	}
	if fast.Load() {
		t.Fatal("the heartbeat did not go through the main loop")
	}
	<-got
}

func TestPreVotesAreForwarded(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "x")
	var tr raft.Transport = a
	pre, ok := tr.(raft.WithPreVote)
	if !ok {
		t.Fatal("raft would switch pre-votes off")
	}
	got := answerOne(b, &raft.RequestPreVoteResponse{Granted: true})
	var resp raft.RequestPreVoteResponse
	err := pre.RequestPreVote("b", b.LocalAddr(), &raft.RequestPreVoteRequest{Term: 3}, &resp)
	if err != nil || !resp.Granted {
		t.Fatalf("granted %v, %v", resp.Granted, err)
	}
	if req, ok := (<-got).(*raft.RequestPreVoteRequest); !ok {
		t.Fatalf("raft got a %T", req)
	}
}

// TestSnapshotsNeverReachRaft checks that an InstallSnapshot is answered outside of raft, while
// raft gets other requests. The sender repeats it while the node fetches history or restarts.
func TestSnapshotsNeverReachRaft(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "x")
	req := &raft.InstallSnapshotRequest{Size: 3, LastLogIndex: 7}
	send := func() (raft.InstallSnapshotResponse, error) {
		var resp raft.InstallSnapshotResponse
		err := a.InstallSnapshot("b", b.LocalAddr(), req, &resp, strings.NewReader("abc"))
		return resp, err
	}
	if _, err := send(); err == nil || !strings.Contains(err.Error(), ErrInstallRefused.Error()) {
		t.Fatalf("a node that is starting answered %v", err)
	}
	tries := 0
	b.OnInstall(func(_ *raft.InstallSnapshotRequest,
		blob []byte) (*raft.InstallSnapshotResponse, error) {
		got := answerOne(b, &raft.RequestVoteResponse{}) // raft still gets other requests
		if err := a.RequestVote("b", b.LocalAddr(), &raft.RequestVoteRequest{},
			&raft.RequestVoteResponse{}); err != nil {
			t.Error(err)
		}
		<-got
		switch tries++; tries {
		case 1:
			return &raft.InstallSnapshotResponse{}, ErrFetching
		case 2:
			return nil, ErrInstallRefused // as a node that is starting
		}
		return &raft.InstallSnapshotResponse{Success: string(blob) == "abc"}, nil
	})
	if resp, err := send(); err != nil || !resp.Success || tries != 3 || !a.holds.Has(7) {
		t.Fatalf("%+v, %v after %d tries; the log is held from entry %d on", resp, err, tries,
			a.holds.Lowest())
	}
	answerOne(b, &raft.AppendEntriesResponse{Success: true})
	behind := &raft.AppendEntriesRequest{PrevLogEntry: 7, PrevLogTerm: 1}
	if err := a.AppendEntries("b", b.LocalAddr(), behind,
		&raft.AppendEntriesResponse{}); err != nil || a.holds.Has(7) {
		t.Fatalf("the log is still held for a node that has everything: %v", err)
	}
	wantNoRequest(t, b)
}

func TestAnotherClusterIsRefused(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "y")
	if err := a.RequestVote("b", b.LocalAddr(), &raft.RequestVoteRequest{},
		&raft.RequestVoteResponse{}); err == nil {
		t.Fatal("a node of another cluster got an answer")
	}
	wantNoRequest(t, b)
}

// TestOnlyTheWantedNodeAnswers checks that a node at the address of a former one gets none of its
// requests.
func TestOnlyTheWantedNodeAnswers(t *testing.T) {
	wanted := make(chan string, 1)
	a, b := newTestTransport(t, "x"), newCheckedTransport(t, "x", func(_, _, node string) error {
		wanted <- node
		if node != "new" {
			return ErrForeignPeer
		}
		return nil
	})
	for what, request := range map[string]func(id raft.ServerID) error{
		"vote": func(id raft.ServerID) error {
			return a.RequestVote(id, b.LocalAddr(), &raft.RequestVoteRequest{},
				&raft.RequestVoteResponse{})
		},
		"pre-vote": func(id raft.ServerID) error {
			return a.RequestPreVote(id, b.LocalAddr(), &raft.RequestPreVoteRequest{},
				&raft.RequestPreVoteResponse{})
		},
		"append": func(id raft.ServerID) error {
			return a.AppendEntries(id, b.LocalAddr(), &raft.AppendEntriesRequest{},
				&raft.AppendEntriesResponse{})
		},
		"timeout now": func(id raft.ServerID) error {
			return a.TimeoutNow(id, b.LocalAddr(), &raft.TimeoutNowRequest{},
				&raft.TimeoutNowResponse{})
		},
	} {
		if err := request("old"); err == nil || <-wanted != "old" {
			t.Fatalf("%s: another node answered: %v", what, err)
		}
	}
	a.locate = func(id string) (string, bool) { return string(b.LocalAddr()), id == "new" }
	answerOne(b, &raft.RequestVoteResponse{Granted: true})
	var resp raft.RequestVoteResponse
	if err := a.RequestVote("new", "127.0.0.1:1", &raft.RequestVoteRequest{}, &resp); err != nil ||
		!resp.Granted || <-wanted != "new" {
		t.Fatalf("%+v, %v", resp, err)
	}
}

// TestAppendsAreNotPipelined checks that raft sends one append after the other. With two in flight,
// a failed one can stop the replication to a follower forever, while heartbeats still succeed.
func TestAppendsAreNotPipelined(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "x")
	p, err := a.AppendEntriesPipeline("b", b.LocalAddr())
	if err == nil {
		_ = p.Close()
	}
	if !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Fatalf("AppendEntriesPipeline returned %v", err)
	}
}

func TestAnswerWaitsForTheLeadersDisk(t *testing.T) {
	a, b := newTestTransport(t, "x"), newTestTransport(t, "x")
	a.durable = func(index uint64) error { return fmt.Errorf("entry %d is not synced", index) }
	answerOne(b, &raft.AppendEntriesResponse{Success: true})
	req := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1}, {Index: 2}}}
	err := a.AppendEntries("b", b.LocalAddr(), req, &raft.AppendEntriesResponse{})
	if fmt.Sprint(err) != "entry 2 is not synced" {
		t.Error(err)
	}
}
