package rank

import "unsafe"

const pageBytes = 256 << 10

// Paged is an array that grows without being copied. So it never needs twice its memory, and
// growing takes no time. The zero value is empty.
type Paged[T any] struct{ pages [][]T }

func (p *Paged[T]) pageLength() uint32 { return pageBytes / uint32(unsafe.Sizeof(p.pages[0][0])) }

// At returns the element with an index, and grows the array if necessary.
func (p *Paged[T]) At(i uint32) *T {
	n := p.pageLength()
	for int(i/n) >= len(p.pages) {
		p.pages = append(p.pages, make([]T, n))
	}
	return &p.pages[i/n][i%n]
}

// Len returns a length above all indexes that At was called with.
func (p *Paged[T]) Len() uint32 { return uint32(len(p.pages)) * p.pageLength() }
