package tipstore

import "golang.org/x/sys/unix"

// useHugePages saves TLB misses when a merge jumps between records. A kernel without huge pages
// returns an error, which does no harm.
func useHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_HUGEPAGE) }
