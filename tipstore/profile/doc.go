// Package profile measures what reading from the tip costs. It reads a part of the topics by the
// index, by a linear scan, and as the cursor chooses, and it merges the same lists with each queue
// of heapbench. Run does so over many partitions. RunShapes reads trees of several shapes within
// one partition, and reports which way the cursor took.
//
// It measures the code that serves clients: a topic table and stores in its own process. The rings
// turn over three times before the first read. All methods read the same messages, and each pass
// must return the right number of messages. Costs are processor time, so other processes do not add
// to them. The package does not copy messages to a socket and starts no node.
package profile
