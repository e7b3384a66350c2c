package tipstore

import "time"

// Stats holds a store's metrics. Each value is current, but they are not read at the same moment.
type Stats struct {
	FirstSeq, LastSeq  uint64
	FirstTime          time.Time // of the oldest record; zero if there is none
	RingBytes          int64     // size of the ring
	UsedBytes          int64     // visible bytes in the ring
	MappedBytes        int64     // memory taken for the ring, including spare chunks
	Chunks             int       // size of the ring in chunks
	PinnedChunks       int       // chunks that views or running reads have pinned
	SpareChunks        int       // chunks beyond the ring's size
	HeldChunks         int       // spare chunks that hold messages which are not archived yet
	Blocks, FreeBlocks int       // cells in the index's pool, and how many of them are free
	IndexBytes         int64     // memory of the index
	Lists              int       // posting lists
	Watches            int       // open watches

	IndexReads, LinearReads uint64 // passes that merged posting lists, and that scanned the ring
	Filtered                uint64 // records of shared lists that merges loaded in vain
	Wakes                   uint64 // calls of a watch's wake function
	Fallen                  uint64 // reads that returned a GoneError
	Copied                  uint64 // reads that copied because too many chunks were pinned

	FloorWaits  uint64        // how often Append waited for the floor
	FloorWaited time.Duration // how long it waited in all
}

// Stats returns the store's metrics.
func (s *Store) Stats() Stats {
	first, last := s.Bounds()
	r := &s.ring
	_, tailPos := r.tail.load()
	_, fencePos := s.fence.load()
	mapped, chunk := r.mapped.Load(), int64(r.chunkBytes())
	x := &s.index
	st := Stats{
		FirstSeq: first, LastSeq: last,

		RingBytes:    int64(r.size) * chunk,
		UsedBytes:    max(0, int64(fencePos-tailPos)),
		MappedBytes:  mapped * chunk,
		Chunks:       r.size,
		PinnedChunks: max(0, int(r.pinnedCount.Load())),
		SpareChunks:  max(0, int(mapped)-r.size),
		HeldChunks:   max(0, int(fencePos>>r.shift-tailPos>>r.shift)+1-r.size),
		Blocks:       int(x.pool.total.Load()),
		FreeBlocks:   int(x.pool.spare.Load()),
		IndexBytes:   x.pool.bytes() + x.memory.Load(),
		Lists:        int(x.lists.Load()),
		Watches:      int(s.watches.count.Load()),

		IndexReads:  s.indexReads.Load(),
		LinearReads: s.linearReads.Load(),
		Filtered:    s.filtered.Load(),
		Wakes:       s.watches.wakes.Load(),
		Fallen:      s.gone.Load(),
		Copied:      s.copied.Load(),

		FloorWaits:  uint64(r.floor.waits.Load()),
		FloorWaited: time.Duration(r.floor.waited.Load()),
	}
	if c := r.pin(tailPos >> r.shift); c != nil {
		if last >= first {
			st.FirstTime = time.Unix(0, c.firstTime.Load())
		}
		r.unpin(c)
	}
	return st
}
