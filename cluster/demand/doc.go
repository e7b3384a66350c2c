// Package demand counts which filters are read from history, and turns the counts into weights for
// the split planner.
//
// Each node has a Counter. The leader adds up the Counts of all nodes that answer. Counts are only
// a hint: they are not in the log, a restart forgets them, and rare filters are dropped to bound
// the memory. Replicas stay identical all the same, because the plans are in the log.
//
// The package does not talk to other nodes and does not plan. The section "Weighing by reads" of
// subtree/plan/DESIGN.md says what the weights gain.
package demand
