package tipstore

import (
	"errors"
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

const hugePageBytes = 2 << 20

// memory hands out zeroed memory that the garbage collector neither scans nor moves. Only the
// writer uses it.
type memory struct {
	heap   bool     // take memory from the Go heap, which the race detector can watch
	mapped [][]byte // all mappings; release unmaps them
}

// take returns n zeroed bytes, aligned to at least 8. They stay valid until release.
func (m *memory) take(n int) ([]byte, error) {
	if m.heap {
		words := make([]uint64, (n+7)/8)
		return unsafe.Slice((*byte)(unsafe.Pointer(&words[0])), n), nil
	}
	b, err := unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf(
			"tipstore: map %d bytes of anonymous memory: %w; lower tip.size or raise the memory limit",
			n, err)
	}
	if n >= hugePageBytes {
		useHugePages(b)
	}
	m.mapped = append(m.mapped, b)
	return b, nil
}

// release frees all memory. Nobody may use any of it afterwards.
func (m *memory) release() error {
	var errs []error
	for _, b := range m.mapped {
		if err := unix.Munmap(b); err != nil {
			errs = append(errs, fmt.Errorf("tipstore: unmap %d bytes: %w", len(b), err))
		}
	}
	m.mapped = nil
	return errors.Join(errs...)
}
