package tipstore

import (
	"errors"
	"fmt"
	"math/bits"
)

const (
	// DefaultChunkBytes is the chunk size if Options.ChunkBytes is 0.
	DefaultChunkBytes = 16 << 20
	// MinChunks is the least number of chunks in a ring. The ring drops whole chunks, so with fewer
	// of them the tip would shrink by too much at once.
	MinChunks = 4

	minChunkBytes = 4 << 10
	maxChunkBytes = 1 << 30
)

// Options configures a Store.
type Options struct {
	// SizeBytes is the size of the ring. It is rounded up to whole chunks, at least MinChunks.
	SizeBytes int64

	// ChunkBytes is the size of a chunk, and so the largest run that Append takes. It must be
	// between 4 KiB and 1 GiB and is rounded up to a power of two. 0 means DefaultChunkBytes.
	ChunkBytes int

	// IndexOff turns the index off, so that every read scans the ring. It is for benchmarks.
	IndexOff bool

	// SpareChunks bounds the number of distinct chunks that Views may keep pinned, and with it the
	// memory beyond the ring. A Read that would exceed it copies its result instead. 0 means a
	// quarter of the ring, at least MinChunks.
	SpareChunks int

	// OverflowChunks bounds the number of chunks beyond the ring's size that hold messages above
	// the floor (see SetFloor). When they are used up, Append waits for the floor. 0 means a
	// quarter of the ring, at least MinChunks.
	OverflowChunks int

	heap bool // take memory from the Go heap instead of mmap, so that the race detector sees it

	lists listSizes // tests set it; zero means defaultListSizes
}

// normalize fills in defaults and rounds sizes. It returns the size of the ring in chunks.
func (o *Options) normalize() (chunks int, err error) {
	if o.ChunkBytes == 0 {
		o.ChunkBytes = DefaultChunkBytes
	}
	if o.ChunkBytes < minChunkBytes || o.ChunkBytes > maxChunkBytes {
		return 0, fmt.Errorf("tipstore: open: chunk size %d is not between %d and %d bytes",
			o.ChunkBytes, minChunkBytes, maxChunkBytes)
	}
	if o.SizeBytes < 0 || o.SpareChunks < 0 || o.OverflowChunks < 0 {
		return 0, errors.New("tipstore: open: negative ring size, spare chunks or overflow chunks")
	}
	o.ChunkBytes = 1 << bits.Len(uint(o.ChunkBytes-1))
	chunks = max(MinChunks, int((o.SizeBytes+int64(o.ChunkBytes)-1)/int64(o.ChunkBytes)))
	if o.SpareChunks == 0 {
		o.SpareChunks = max(MinChunks, chunks/4)
	}
	if o.OverflowChunks == 0 {
		o.OverflowChunks = max(MinChunks, chunks/4)
	}
	return chunks, nil
}
