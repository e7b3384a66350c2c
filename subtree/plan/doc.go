// Package plan decides which topics share a subtree store. It does no I/O: it computes plans from
// topic volumes and a budget of stores, and optionally from how often each topic is read.
//
// A plan belongs to one partition: all topics with the same first two segments. It is a list of
// rules over the topic tree, and the rule with the longest path wins, so topics that do not exist
// yet have a store too. Compute makes the plans of all partitions from a topic table. It clusters
// the tree greedily under a limit on the read cost of a store, finds that limit by binary search so
// that the number of stores stays within the budget, and then merges the pieces in the best way.
// DESIGN.md describes the algorithm, its cost model and measurements.
//
// The package promises that
//
//   - every topic of the partition, existing or future, has exactly one store;
//   - there are never more stores than the budget;
//   - equal tables, previous plans and options give plans that are equal byte for byte: there are
//     no floats, no map order and no clock;
//   - a previous plan is kept as long as it costs not much more than a new one, and a new plan
//     reuses the store ids of the previous one;
//   - Decode accepts exactly what Append writes.
//
// The package does not read or write messages, does not know windows or files, and does not decide
// when to plan.
package plan
