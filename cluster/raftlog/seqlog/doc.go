// Package seqlog stores a raft log in files that are written from beginning to end.
//
// Each change of the log is one batch, which costs one write and one sync. After a crash, Open
// drops a batch that was not written completely. If anything else is missing or wrong, Open or
// GetLog returns an error that wraps ErrDamaged. DESIGN.md explains how they tell the two apart.
package seqlog
