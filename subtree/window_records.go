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

// The records of a window are kept in chunks of up to maxChunk bytes, or of one larger record.
// The chunks of a partition double up to smallChunk bytes, and then grow slowly.
const (
	smallChunk = 1 << 10
	maxChunk   = 256 << 10
)

// windowRecords collects the records of a window by partition. Each record is copied to the end of
// its partition's records. So collecting reads memory in order, and so does writing a partition.
type windowRecords struct {
	w          Window
	table      *topic.Table
	partitions []*partitionRecords // by topic.PartitionID; nil: it has no records
	count      uint64              // of records
	times      histfile.Times
	spare      *sync.Pool // of *[]byte: free chunks of maxChunk bytes
}

// partitionRecords holds the records of one partition in seq order.
type partitionRecords struct {
	node   topic.ID
	chunks [][]byte // complete records
	bytes  int
}

// collect calls next until it has all records of the window.
func (x *windowRecords) collect(next func() ([]byte, error)) error {
	n := x.w.LastSeq - x.w.FirstSeq + 1
	if n > 1<<31 {
		return fmt.Errorf("%d messages are too many for a window", n)
	}
	for x.count < n {
		run, err := next()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the messages end before seq %d: %w", x.w.FirstSeq+x.count,
				io.ErrUnexpectedEOF)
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
	return nil
}

// add copies a record.
func (x *windowRecords) add(padded []byte) error {
	rec := record.Record(padded)
	seq, id := rec.Seq(), topic.ID(rec.Topic())
	if want := x.w.FirstSeq + x.count; seq != want || seq > x.w.LastSeq {
		return fmt.Errorf("a message has seq %d, want %d; the window ends at %d", seq, want,
			x.w.LastSeq)
	}
	if int(id) >= x.table.Nodes() || x.table.Partition(id) == topic.NoPartition {
		return fmt.Errorf("message %d has the unknown topic %d", seq, id)
	}
	x.partition(x.table.Partition(id)).add(padded, x.spare)
	x.times.Add(seq, rec.Time())
	x.count++
	return nil
}

func (x *windowRecords) partition(id topic.PartitionID) *partitionRecords {
	if int(id) >= len(x.partitions) {
		x.partitions = append(x.partitions,
			make([]*partitionRecords, int(id)+1-len(x.partitions))...)
	}
	if x.partitions[id] == nil {
		x.partitions[id] = &partitionRecords{node: x.table.PartitionNode(id)}
	}
	return x.partitions[id]
}

// add copies a record into the last chunk. A large chunk is an eighth of all chunks before
// it, so little memory is wasted.
func (p *partitionRecords) add(rec []byte, spare *sync.Pool) {
	n := len(p.chunks) - 1
	if n < 0 || len(p.chunks[n])+len(rec) > cap(p.chunks[n]) {
		size := max(len(rec), min(maxChunk, max(min(smallChunk, p.bytes), p.bytes/8)))
		p.chunks = append(p.chunks, newChunk(size, spare))
		n++
	}
	p.chunks[n] = append(p.chunks[n], rec...)
	p.bytes += len(rec)
}

func newChunk(size int, spare *sync.Pool) []byte {
	if size == maxChunk {
		if b, ok := spare.Get().(*[]byte); ok {
			return (*b)[:0]
		}
	}
	return make([]byte, 0, size)
}

// write writes all partitions and gives up their records.
func (x *windowRecords) write(out *histfile.Writer) error {
	list := slices.DeleteFunc(x.partitions, func(p *partitionRecords) bool { return p == nil })
	slices.SortFunc(list, func(a, b *partitionRecords) int { return cmp.Compare(a.node, b.node) })
	for _, p := range list {
		if err := p.write(out, x.spare); err != nil {
			return err
		}
	}
	return nil
}

func (p *partitionRecords) write(out *histfile.Writer, spare *sync.Pool) error {
	if err := out.BeginPartition(p.node, nil); err != nil {
		return err
	}
	for i, chunk := range p.chunks {
		for rest := chunk; len(rest) > 0; {
			size := record.Scan(rest)
			if err := out.Add(rest[:size]); err != nil {
				return err
			}
			rest = rest[size:]
		}
		if cap(chunk) == maxChunk {
			spare.Put(&chunk)
		}
		p.chunks[i] = nil
	}
	return out.EndPartition()
}
