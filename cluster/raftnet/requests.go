package raftnet

import "github.com/hashicorp/raft"

// Raft's requests do not say which node they are for. The methods in this file send each one to the
// node with the right id, and to no other node at its address. InstallSnapshot does the same.

// addrOf returns the address to dial for a node. target is its address in raft's configuration.
func (g *Transport) addrOf(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress {
	addr := string(target)
	if g.locate != nil {
		if now, ok := g.locate(string(id)); ok {
			addr = now
		}
	}
	return raft.ServerAddress(NodeAddr(string(id), addr))
}

// AppendEntriesPipeline implements raft.Transport.
func (g *Transport) AppendEntriesPipeline(id raft.ServerID,
	target raft.ServerAddress) (raft.AppendPipeline, error) {
	return g.NetworkTransport.AppendEntriesPipeline(id, g.addrOf(id, target))
}

// AppendEntries implements raft.Transport. The log is held for a node that has fetched a snapshot,
// until the node has all committed entries. If they were deleted earlier, it would have to fetch
// another snapshot, again and again.
//
// Raft learns that the node has the entries only when they are durable here too.
func (g *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := g.NetworkTransport.AppendEntries(id, g.addrOf(id, target), req, resp)
	if err == nil && resp.Success && req.PrevLogEntry > 0 {
		g.holds.Reached(string(id), req.PrevLogEntry+uint64(len(req.Entries)),
			req.LeaderCommitIndex)
	}
	if n := len(req.Entries); err == nil && resp.Success && n > 0 {
		return g.durable(req.Entries[n-1].Index)
	}
	return err
}

// RequestVote implements raft.Transport.
func (g *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return g.NetworkTransport.RequestVote(id, g.addrOf(id, target), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (g *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return g.NetworkTransport.RequestPreVote(id, g.addrOf(id, target), req, resp)
}

// TimeoutNow implements raft.Transport.
func (g *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress,
	req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return g.NetworkTransport.TimeoutNow(id, g.addrOf(id, target), req, resp)
}
