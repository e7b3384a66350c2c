// Package tipstore keeps the tip, the recent part of the stream, in memory and indexes it by topic.
//
// A Store is a ring of fixed-size chunks of memory outside the Go heap. One writer appends
// validated runs of records and then moves a fence. Any number of readers see all records below the
// fence and none above it. A reader is a position in the stream (a Cursor), not a queue, so a slow
// reader costs no memory and never makes the writer wait. A read returns a View: pieces of the ring
// itself, pinned until the reader releases them.
//
// The index has posting lists: the positions of records, four bytes each, in blocks of a shared
// pool. Heavy topics and subtrees have lists of their own, and small ones share. A cursor over a
// part of the topic tree either merges the lists that may hold its matches, or scans the ring and
// skips what does not match, whichever is cheaper. SetFloor keeps messages in memory until they are
// archived. A Watch wakes a sleeping reader when a matching message is published.
//
// The package promises that
//
//   - a reader gets its records in seq order, none missing, none twice, and none that its matcher
//     refuses;
//   - a reader whose position has left the ring gets a GoneError;
//   - neither appending nor reading allocates in the steady state;
//   - memory is bounded by the ring, the spare and overflow chunks, the index, and the messages
//     that cannot be archived yet.
//
// The package does not decide what is stored; the state machine does. It writes nothing to disk,
// starts no goroutine and does not know the wire protocol. DESIGN.md describes the layout and the
// choices.
package tipstore
