package profile

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/tipstore"
	"github.com/cantus-bus/cantus/tipstore/heapbench"
)

const (
	runMessages   = 64       // messages in an append, if they fit into a chunk
	extraTurns    = 3        // how often the ring turns over before it is read
	ringChunks    = 32       // least number of chunks, unless they would be below minChunkBytes
	minChunkBytes = 64 << 10 // least size of a chunk
	beginTime     = 1 << 60  // time of the first message in unix nanoseconds
)

// layout says how messages fill a ring.
//
// Invariant: a run fits into a chunk, and runs of equal size fill the ring exactly.
type layout struct {
	chunkBytes int
	chunks     int
	run        int // number of messages in an append
	messages   int // number of messages in the full ring, at least Config.Messages
}

func (c *Config) layout() layout {
	size := record.PaddedSize(nil, c.Size)
	chunk := max(c.Messages*size/ringChunks, minChunkBytes, size)
	chunk = min(1<<bits.Len(uint(chunk-1)),
		max(tipstore.DefaultChunkBytes, 1<<bits.Len(uint(size-1))))
	s := layout{chunkBytes: chunk, run: min(runMessages, chunk/size, c.Messages)}
	perChunk := chunk / (s.run * size) * s.run
	s.chunks = max(tipstore.MinChunks, (c.Messages+perChunk-1)/perChunk)
	s.messages = s.chunks * perChunk
	return s
}

// fixture is a pair of stores with the same messages. One has an index.
type fixture struct {
	config     *Config
	partitions int
	layout     layout
	table      *topic.Table
	ids        []topic.ID // by the number that the stream draws
	class      []int      // class of each partition; a selection consists of classes 0 to i
	classes    []int      // number of partitions in classes 0 to i
	indexed    *tipstore.Store
	unindexed  *tipstore.Store
	pool       poolFigures
}

// poolFigures are the metrics of the index's memory.
type poolFigures struct {
	bytesPerMessage float64 // memory of the index per message in the full ring
	usedPerMessage  float64 // memory of the used blocks per message in the full ring
	blocksFull      []int   // number of used blocks each time the ring was full
}

// newFixture opens the stores and creates their topics. The caller must close the fixture. The
// topics of class i begin with "class-i/", so that readers can select a class by a single filter.
func newFixture(c *Config, partitions int) (*fixture, error) {
	f := &fixture{
		config:     c,
		partitions: partitions,
		class:      make([]int, partitions),
		classes:    c.classes(partitions),
	}
	class := 0
	for rank, p := range rand.New(rand.NewPCG(2, 2)).Perm(partitions) {
		if rank == f.classes[class] {
			class++
		}
		f.class[p] = class
	}
	return f, f.open(partitions, func(p int) string {
		return fmt.Sprintf("class-%d/partition-%d/topic", f.class[p], p)
	})
}

// open creates the topics name(0) to name(n-1), which may repeat, and opens the stores.
func (f *fixture) open(n int, name func(int) string) (err error) {
	f.layout, f.table, f.ids = f.config.layout(), topic.NewTable(n), make([]topic.ID, n)
	for i := range f.ids {
		if f.ids[i], _, err = f.table.Intern([]byte(name(i))); err != nil {
			return fmt.Errorf("profile: create a topic: %w", err)
		}
	}
	o := tipstore.Options{
		SizeBytes:  int64(f.layout.chunks) * int64(f.layout.chunkBytes),
		ChunkBytes: f.layout.chunkBytes,
	}
	if f.indexed, err = tipstore.Open(o, f.table); err != nil {
		return err
	}
	o.IndexOff = true
	if f.unindexed, err = tipstore.Open(o, f.table); err != nil {
		return errors.Join(err, f.indexed.Close())
	}
	return nil
}

func (f *fixture) close() error { return errors.Join(f.indexed.Close(), f.unindexed.Close()) }

// fill fills the ring of the indexed store and turns it over. Then it appends the messages that are
// left in that ring to the other store.
func (f *fixture) fill(ctx context.Context) error {
	full := f.layout.messages
	s := newStream(f.config.Interleave, len(f.ids))
	for range 1 + extraTurns {
		if err := f.append(ctx, f.indexed, s, full); err != nil {
			return err
		}
		stats := f.indexed.Stats()
		f.pool.blocksFull = append(f.pool.blocksFull, stats.Blocks-stats.FreeBlocks)
		f.pool.bytesPerMessage = float64(stats.IndexBytes) / float64(full)
		f.pool.usedPerMessage = float64((stats.Blocks-stats.FreeBlocks)*blockBytes) / float64(full)
	}
	again := newStream(f.config.Interleave, len(f.ids))
	again.skip(extraTurns * full)
	return f.append(ctx, f.unindexed, again, full)
}

// blockBytes is the size of a full block of the index: a header of 16 bytes and the entries.
const blockBytes = 16 + 4*tipstore.BlockEntries

// append appends the next n messages of s to a store. Message i of the stream gets seq i+1.
func (f *fixture) append(ctx context.Context, store *tipstore.Store, s *stream, n int) error {
	payload := make([]byte, f.config.Size)
	var buf []byte
	var err error
	for left := n; left > 0; {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		first, count := uint64(s.at)+1, min(left, f.layout.run)
		buf = buf[:0]
		for range count {
			buf, err = record.AppendRecord(buf, uint32(f.ids[s.next()]), nil, payload)
			if err != nil {
				return err
			}
		}
		store.Append(buf, count, nil, first, beginTime+int64(first))
		store.Publish()
		left -= count
	}
	return nil
}

// from returns the seq at which readers start. They read to the end of the ring.
func (f *fixture) from() uint64 {
	return uint64((extraTurns+1)*f.layout.messages - f.config.Messages + 1)
}

// selection is what readers read.
type selection struct {
	filters  topic.Filters
	messages int              // number of messages that each reader must get
	lists    *heapbench.Lists // the positions of these messages, with a list for each partition
}

// selectPartitions returns a selection of the given number of partitions, which must be in
// f.classes.
func (f *fixture) selectPartitions(partitions int) (selection, error) {
	var texts []string
	last := 0
	for i, n := range f.classes {
		if n > partitions {
			break
		}
		texts, last = append(texts, fmt.Sprintf("class-%d/**", i)), i
	}
	filters, err := topic.ParseFilters(texts)
	if err != nil {
		return selection{}, err
	}
	places, lists := make([]int, f.partitions), make([][]uint64, 0, partitions)
	for p, class := range f.class {
		if class <= last {
			places[p] = len(lists)
			lists = append(lists, nil)
		}
	}
	sel := selection{filters: filters}
	s := newStream(f.config.Interleave, f.partitions)
	s.skip(int(f.from()) - 1)
	for key := range uint64(f.config.Messages) {
		if p := s.next(); f.class[p] <= last {
			lists[places[p]] = append(lists[places[p]], key)
			sel.messages++
		}
	}
	sel.lists = heapbench.NewLists(lists)
	return sel, nil
}
