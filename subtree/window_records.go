package subtree

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// splitBytes is what a partition needs for each store of its plan to be split in a window. So a
// cursor can hold a block of each section of a usual window. It determines a file's bytes.
const splitBytes = 64 << 10

// windowRecords collects the records of a window. They stay where they are, and only their spans
// are sorted.
type windowRecords struct {
	w       Window
	table   *topic.Table
	spare   *spanPool
	runs    [][]byte
	spans   []span // in seq order
	next    uint64 // seq of the next record to collect
	times   histfile.Times
	work    int  // bytes since the last call of Pace
	touched byte // keeps the compiler from removing the loads of touch
}

// span is a part of a run whose records are all in one partition.
type span struct {
	run, from, to uint32
	partition     topic.PartitionID
}

// spanPool holds the lists of spans that one Seal leaves to the next.
type spanPool struct{ sync.Pool }

// get returns an empty list.
func (m *spanPool) get() []span {
	if p, ok := m.Get().(*[]span); ok {
		return (*p)[:0]
	}
	return nil
}

// release keeps the memory for the next window.
func (x *windowRecords) release() { x.spare.Put(new(x.spans)) }

// collect calls next until it has all records of the window.
func (x *windowRecords) collect(next func() ([]byte, error)) error {
	if n := x.w.LastSeq - x.w.FirstSeq + 1; n > 1<<31 {
		return fmt.Errorf("%d messages are too many for a window", n)
	}
	x.spans, x.next = x.spare.get(), x.w.FirstSeq
	for x.next <= x.w.LastSeq {
		run, err := next()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the messages end before seq %d: %w", x.next, io.ErrUnexpectedEOF)
		}
		if err != nil {
			return err
		}
		if err := x.add(run); err != nil {
			return err
		}
	}
	return nil
}

// add checks the records of a run, and notes its spans.
func (x *windowRecords) add(run []byte) error {
	if uint64(len(run)) > math.MaxUint32 {
		return fmt.Errorf("a run of %d bytes is too long", len(run))
	}
	open := span{run: uint32(len(x.runs)), partition: topic.NoPartition}
	x.runs = append(x.runs, run)
	nodes := uint32(x.table.Nodes())
	for rest := run; len(rest) > 0; x.next++ {
		rec, after, err := record.Next(rest)
		if err != nil {
			return err
		}
		if seq := rec.Seq(); seq != x.next || seq > x.w.LastSeq {
			return fmt.Errorf("a message has seq %d, want %d; the window ends at %d", seq, x.next,
				x.w.LastSeq)
		}
		id := topic.ID(rec.Topic())
		if uint32(id) >= nodes || x.table.Partition(id) == topic.NoPartition {
			return fmt.Errorf("message %d has the unknown topic %d", x.next, id)
		}
		if p := x.table.Partition(id); p != open.partition {
			x.addSpan(open)
			open.from, open.partition = open.to, p
		}
		open.to, rest = uint32(len(run)-len(after)), after
		x.times.Add(x.next, rec.Time())
		if err := x.worked(len(rec) * collectShare / 8); err != nil {
			return err
		}
	}
	x.addSpan(open)
	return nil
}

func (x *windowRecords) addSpan(s span) {
	if s.from < s.to {
		x.spans = append(x.spans, s)
	}
}

// Each step of a Seal reports a share of its bytes to Pace. The shares are in eighths.
const (
	collectShare = 1 // checking a record
	writeShare   = 7 // compressing and writing it
	unspillShare = 2 // writing a compressed block that has waited in the spill
)

// unspilled calls Pace after each block from the spill, because these are written in a row.
func (x *windowRecords) unspilled(bytes int) error {
	x.work += bytes * unspillShare / 8
	return x.pace()
}

// worked counts work for Pace.
func (x *windowRecords) worked(bytes int) error {
	if x.work += bytes; x.work < paceBytes {
		return nil
	}
	return x.pace()
}

func (x *windowRecords) pace() error {
	bytes := x.work
	if x.work = 0; x.w.Pace == nil {
		return nil
	}
	return x.w.Pace(bytes)
}

// sortByPartition copies spans to dst by a stable counting sort, and returns those of each
// partition that has any. There are n partitions.
func sortByPartition(dst, spans []span, n int) (partitions [][]span) {
	next := make([]uint32, n)
	for i := range spans {
		next[spans[i].partition]++
	}
	at := uint32(0)
	for p, count := range next {
		if count > 0 {
			partitions = append(partitions, dst[at:at+count])
		}
		next[p], at = at, at+count
	}
	for _, s := range spans {
		dst[next[s.partition]] = s
		next[s.partition]++
	}
	return partitions
}

// write writes all partitions.
func (x *windowRecords) write(out *histfile.Writer) error {
	node := func(p []span) topic.ID { return x.table.PartitionNode(p[0].partition) }
	sorted := slices.Grow(x.spare.get(), len(x.spans))[:len(x.spans)]
	defer x.spare.Put(&sorted)
	partitions := sortByPartition(sorted, x.spans, x.table.Partitions())
	slices.SortFunc(partitions, func(a, b []span) int { return cmp.Compare(node(a), node(b)) })
	plans := plansByNode(x.w.Plans)
	for _, p := range partitions {
		if err := x.writePartition(out, node(p), plans[node(p)], p); err != nil {
			return err
		}
	}
	return nil
}

// writePartition writes the records of a partition in seq order, which is their order in memory.
func (x *windowRecords) writePartition(out *histfile.Writer, node topic.ID, plan Splitter,
	spans []span) error {
	if plan != nil && bytesOf(spans) < plan.Stores()*splitBytes {
		plan = nil
	}
	share := writeShare
	if plan != nil {
		share -= unspillShare / 2 // blocks have about half of the bytes
	}
	if err := out.BeginPartition(node, plan); err != nil {
		return err
	}
	for batch := range slices.Chunk(spans, topic.PreloadStep) {
		x.touch(batch)
		x.preload(out, batch)
		for _, s := range batch {
			if err := x.writeRecords(out, x.runs[s.run][s.from:s.to], share); err != nil {
				return err
			}
		}
	}
	return out.EndPartition()
}

func (x *windowRecords) writeRecords(out *histfile.Writer, records []byte, share int) error {
	for len(records) > 0 {
		size := record.Scan(records)
		if err := out.Add(records[:size]); err != nil {
			return err
		}
		if err := x.worked(size * share / 8); err != nil {
			return err
		}
		records = records[size:]
	}
	return nil
}

func bytesOf(spans []span) (n int) {
	for _, s := range spans {
		n += int(s.to - s.from)
	}
	return n
}

// touch loads short spans into the processor's cache, so that the misses overlap.
func (x *windowRecords) touch(spans []span) {
	var sum byte
	for _, s := range spans {
		b := x.runs[s.run][s.from:s.to]
		sum += b[0] + b[len(b)/2] + b[len(b)-1]
	}
	x.touched = sum
}

// preload tells the writer the first topic of each span.
func (x *windowRecords) preload(out *histfile.Writer, spans []span) {
	ids := make([]topic.ID, 0, topic.PreloadStep)
	for _, s := range spans {
		ids = append(ids, topic.ID(record.Record(x.runs[s.run][s.from:]).Topic()))
	}
	out.Preload(ids)
}
