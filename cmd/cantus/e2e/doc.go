// Package e2e tests the whole system: real nodes with their logs on disk, the real servers and the
// real client, over TCP. It contains only tests.
//
// The tests compare the system with simple models. Every acknowledged message must be in the stream
// of every node exactly once, at the seq of its ack. Every reader must get exactly what its filters
// match in the range that it read, no matter which nodes were killed, restarted or added, and which
// connections were cut.
//
// The tests TestCase... check that Cantus does not have faults that were publicly reported about
// other brokers. They are numbered. Cases 3 to 9 and 16 to 20 are here. Other tests cover the
// remaining cases, and some of these again:
//
//	case        where
//	1, 2        TestOpenReaderReadsNoFile and TestPublishCostIsIndependentOfTopics
//	            in package cluster/stream
//	9 to 15, 17 jepsen cases: leader-changes, power-cut, flipped-bits, pauses-and-power,
//	            members-under-cuts, full-disk, torn-files, retries
//	11          TestDamagedNodeComesBack and TestDamageIsRepaired in package cluster
//	15          TestDamagedFilesOfAVoter and TestNodeWithDamagedFile in package cluster
//
// Faults of disks and clocks, network partitions between nodes, and separate processes are not
// tested here, but by jepsen, which runs the binary.
//
// Two environment variables change the tests. CANTUS_E2E_LONG=1 runs every case at its full size
// and replays the whole recorded stream. That test is skipped if the stream is not in the folder
// shared/data beside the module. CANTUS_E2E_SEED=n repeats one run of the property test.
//
// The benchmarks run a node as a separate process. They build its binary, unless CANTUS_E2E_BINARY
// is the absolute path of one. BenchmarkPairs compares it with an earlier build.
package e2e
