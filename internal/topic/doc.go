// Package topic defines valid topic names and filters over topics. It also holds the topic table,
// which numbers the nodes of the topic tree and counts what was published to each.
//
// A partition is all topics with the same first two segments. History keeps messages by partition.
//
// Guarantees:
//   - The same sequence of Intern and Add calls gives the same ids, partitions and digest on every
//     replica. Hash seeds, addresses and the clock never influence the state.
//   - One goroutine writes. Any number of goroutines read at the same time, without locks and
//     without waiting. Whatever a count (Nodes, Topics, Partitions) includes can be found by every
//     other method.
//   - A normalized list of filters matches a topic at most once, so nothing is delivered twice.
//   - Everything is bounded: names by MaxSegments and MaxBytes, filters by MaxFilters, the table by
//     its topic limit.
//
// The package does not store messages, does not measure rates or time, and never removes a topic.
package topic
