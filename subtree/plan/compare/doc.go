// Package compare compares ways to split topics over stores: the planner of the broker, simple
// rules, and the optimum. It uses the volumes of a recorded stream, or of a topic table.
//
// All algorithms are measured in the same way: every topic is looked up as a reader would do it,
// and stores are read whole. The package measures plans, not files, so disks, blocks and
// compression play no part.
package compare
