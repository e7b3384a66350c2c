// Package raftlog stores the log, the term and the vote of raft, and protects them from disk
// errors.
//
// The log is in sequential files or in bolt, and the term and the vote are in bolt. Raft uses them
// through a Guard, which fails the node when a write fails or hangs, so that the node acknowledges
// nothing that may not be on disk. A Cache keeps the newest entries in memory. Holds say which
// entries other nodes still need.
package raftlog
