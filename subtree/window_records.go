package subtree

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

const (
	// sealChunk is the size of the pieces of memory that hold the records of a window.
	sealChunk = 256 << 10
	// splitBytes is what a partition needs for each store of its plan to be split in a window. So
	// a cursor can hold a block of each section of a usual window. It determines a file's bytes.
	splitBytes = 64 << 10
)

// windowRecords collects the records of a window. They stay in seq order, and only their places are
// sorted.
type windowRecords struct {
	w       Window
	table   *topic.Table
	spare   *sealMemory
	chunks  [][]byte // complete records; a large record has a chunk of its own
	open    int      // the chunk that is being filled
	places  []place  // in seq order, until write
	times   histfile.Times
	work    int  // bytes since the last call of Pace
	touched byte // keeps the compiler from removing the loads of touch
}

// sealMemory is what one Seal leaves to the next.
type sealMemory struct {
	chunks sync.Pool // of *[sealChunk]byte
	places sync.Pool // of *[]place
}

// getPlaces returns an empty list with room for n places, and for a slightly larger window later.
func (m *sealMemory) getPlaces(n int) []place {
	if p, ok := m.places.Get().(*[]place); ok && cap(*p) >= n {
		return (*p)[:0]
	}
	return make([]place, 0, n+n/16)
}

// place says where a record is.
type place struct {
	chunk, from, to uint32
	topic           topic.ID
	group           uint32 // its partition, and later its store
}

// collect calls next until it has all records of the window.
func (x *windowRecords) collect(next func() ([]byte, error)) error {
	n := x.w.LastSeq - x.w.FirstSeq + 1
	if n > 1<<31 {
		return fmt.Errorf("%d messages are too many for a window", n)
	}
	x.places = x.spare.getPlaces(int(min(n, 1<<21)))
	for x.nextSeq() <= x.w.LastSeq {
		run, err := next()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the messages end before seq %d: %w", x.nextSeq(), io.ErrUnexpectedEOF)
		}
		if err != nil {
			return err
		}
		for len(run) > 0 {
			_, rest, err := record.Next(run)
			if err != nil {
				return err
			}
			if err := x.add(run[:len(run)-len(rest)]); err != nil {
				return err
			}
			run = rest
		}
	}
	return x.findPartitions()
}

func (x *windowRecords) nextSeq() uint64 { return x.w.FirstSeq + uint64(len(x.places)) }

// add copies a record.
func (x *windowRecords) add(padded []byte) error {
	rec := record.Record(padded)
	if seq := rec.Seq(); seq != x.nextSeq() || seq > x.w.LastSeq {
		return fmt.Errorf("a message has seq %d, want %d; the window ends at %d", seq, x.nextSeq(),
			x.w.LastSeq)
	}
	n := x.open
	if n == len(x.chunks) || len(x.chunks[n])+len(rec) > cap(x.chunks[n]) {
		n, x.chunks = len(x.chunks), append(x.chunks, x.newChunk(len(rec)))
		if cap(x.chunks[n]) > len(rec) {
			x.open = n
		}
	}
	x.worked(len(rec) / 4)
	from := len(x.chunks[n])
	x.chunks[n] = append(x.chunks[n], rec...)
	x.places = append(x.places, place{chunk: uint32(n), from: uint32(from),
		to: uint32(from + len(rec)), topic: topic.ID(rec.Topic())})
	x.times.Add(rec.Seq(), rec.Time())
	return nil
}

// worked counts work for Pace. Collecting is about a quarter of it.
func (x *windowRecords) worked(bytes int) {
	if x.work += bytes; x.work >= paceBytes && x.w.Pace != nil {
		x.w.Pace(x.work)
		x.work = 0
	}
}

// newChunk returns an empty chunk for a record of a size.
func (x *windowRecords) newChunk(size int) []byte {
	if size > sealChunk/8 {
		return make([]byte, 0, size)
	}
	if b, ok := x.spare.chunks.Get().(*[sealChunk]byte); ok {
		return b[:0]
	}
	return make([]byte, 0, sealChunk)
}

// release keeps the memory for the next window.
func (x *windowRecords) release() {
	x.spare.places.Put(new(x.places))
	for _, b := range x.chunks {
		if cap(b) == sealChunk {
			x.spare.chunks.Put((*[sealChunk]byte)(b[:sealChunk]))
		}
	}
}

// findPartitions sets the group of all places. In a loop of its own, the cache misses in a large
// topic table overlap.
func (x *windowRecords) findPartitions() error {
	nodes := x.table.Nodes()
	for i := range x.places {
		p := &x.places[i]
		if int(p.topic) >= nodes || x.table.Partition(p.topic) == topic.NoPartition {
			return fmt.Errorf("message %d has the unknown topic %d", x.w.FirstSeq+uint64(i),
				p.topic)
		}
		p.group = uint32(x.table.Partition(p.topic))
	}
	return nil
}

// sortByGroup copies places to dst by a stable counting sort, and returns the groups that are not
// empty. All groups must be below n.
func sortByGroup(dst, places []place, n int) (groups [][]place) {
	next := make([]uint32, n)
	for i := range places {
		next[places[i].group]++
	}
	at := uint32(0)
	for g, count := range next {
		if count > 0 {
			groups = append(groups, dst[at:at+count])
		}
		next[g], at = at, at+count
	}
	for _, p := range places {
		dst[next[p.group]] = p
		next[p.group]++
	}
	return groups
}

// write writes all partitions.
func (x *windowRecords) write(out *histfile.Writer) error {
	node := func(p []place) topic.ID { return x.table.PartitionNode(topic.PartitionID(p[0].group)) }
	sorted := x.spare.getPlaces(len(x.places))[:len(x.places)]
	defer x.spare.places.Put(&sorted)
	partitions := sortByGroup(sorted, x.places, x.table.Partitions())
	slices.SortFunc(partitions, func(a, b []place) int { return cmp.Compare(node(a), node(b)) })
	plans := plansByNode(x.w.Plans)
	for _, p := range partitions {
		if err := x.writePartition(out, node(p), plans[node(p)], p); err != nil {
			return err
		}
	}
	return nil
}

// writePartition writes a partition store by store, so that no block has to wait for its turn.
func (x *windowRecords) writePartition(out *histfile.Writer, node topic.ID, plan Splitter,
	places []place) (err error) {
	if plan != nil && bytesAt(places) < plan.Stores()*splitBytes {
		plan = nil
	}
	if err := out.BeginPartition(node, plan); err != nil {
		return err
	}
	stores := [][]place{places}
	if plan != nil {
		for i := range places {
			if places[i].group, err = out.StoreOf(places[i].topic); err != nil {
				return err
			}
		}
		stores = sortByGroup(x.places, places, plan.Stores())
	}
	for _, store := range stores {
		if err := x.writeStore(out, store); err != nil {
			return err
		}
	}
	return out.EndPartition()
}

func bytesAt(places []place) (n int) {
	for _, p := range places {
		n += int(p.to - p.from)
	}
	return n
}

func (x *windowRecords) writeStore(out *histfile.Writer, places []place) error {
	if err := out.BeginStore(); err != nil {
		return err
	}
	for batch := range slices.Chunk(places, 64) {
		x.worked(bytesAt(batch) * 3 / 4)
		x.touch(batch)
		for _, p := range batch {
			if err := out.Add(x.chunks[p.chunk][p.from:p.to]); err != nil {
				return err
			}
		}
	}
	return nil
}

// touch loads records into the processor's cache, so that the misses overlap.
func (x *windowRecords) touch(places []place) {
	var sum byte
	for _, p := range places {
		b := x.chunks[p.chunk]
		sum += b[p.from] + b[(p.from+p.to)/2] + b[p.to-1]
	}
	x.touched = sum
}
