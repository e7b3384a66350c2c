// Package ask lets the nodes of a cluster ask each other for their state, for a barrier, for a
// checkpoint, or for their counts of reads.
//
// A question is an HTTP request to raft's port, with the deadline of its context. Questions are
// idempotent. Nodes whose builds are older are asked by gossip's datagrams: see datagrams.go.
package ask
