package profile

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Ways in which a cursor finds its messages.
const (
	Lists  = "lists"  // it merges lists that hold little else
	Shared = "shared" // it merges shared lists, and drops more than a tenth of what it delivers
	Scan   = "scan"   // it passes over all records
)

// ShapeRow is the result of reading a part of a tree by one method. Times and counts are those of
// one pass of one reader.
type ShapeRow struct {
	Shape        string  `json:"shape"`
	Read         string  `json:"read"` // the part of the tree
	Method       string  `json:"method"`
	Way          string  `json:"way"`            // Lists, Shared or Scan
	Messages     int64   `json:"messages"`       // delivered
	Filtered     int64   `json:"filtered"`       // loaded from shared lists and dropped
	IndexReads   uint64  `json:"index_reads"`    // steps of the cursor that merged lists
	LinearReads  uint64  `json:"linear_reads"`   // steps of the cursor that scanned
	NsPerMessage float64 `json:"ns_per_message"` // processor time per delivered message
	CPUSeconds   float64 `json:"cpu_s"`
	WallSeconds  float64 `json:"wall_s"`

	// These are the same in all rows of a shape.
	Topics               int     `json:"topics"`
	Lists                int     `json:"lists"` // posting lists of the index
	IndexBytesPerMessage float64 `json:"index_bytes_per_message"`
}

// RunShapes measures reads of the trees in c.Shapes, with one reader and messages in random order.
// It calls progress after each tree. If ctx is canceled, RunShapes returns its error.
func RunShapes(ctx context.Context, c Config, progress func()) ([]ShapeRow, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	c.Heaps, c.Interleave = nil, Interleave{kind: random}
	r := &runner{Config: c}
	rows := []ShapeRow{}
	for _, shape := range c.Shapes {
		more, err := r.measureShape(ctx, shape)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
		progress()
	}
	return rows, nil
}

// measureShape builds the fixture of a shape and measures all its reads.
func (r *runner) measureShape(ctx context.Context, shape string) (rows []ShapeRow, err error) {
	t, f := trees[shape](r.Messages), &fixture{config: &r.Config}
	if err := f.open(t.slots, t.topic); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	if err := f.fill(ctx); err != nil {
		return nil, err
	}
	counts, s := make([]int, t.slots), newStream(r.Interleave, t.slots)
	s.skip(int(f.from()) - 1)
	for range r.Messages {
		counts[s.next()]++
	}
	for _, read := range t.allReads(counts) {
		sel, err := read.selection(counts)
		if err != nil {
			return nil, err
		}
		runtime.GC()
		for _, m := range r.measurements(f, sel) {
			row := ShapeRow{Shape: shape, Read: read.name, Messages: int64(sel.messages)}
			if err := row.measure(ctx, f, sel, m); err != nil {
				return nil, fmt.Errorf("read %s of shape %s: %w", read.name, shape, err)
			}
			row.setCosts(f, m)
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// selection returns what the read selects, given the number of messages in each slot.
func (r read) selection(counts []int) (sel selection, err error) {
	for slot, n := range counts {
		if r.has(slot) {
			sel.messages += n
		}
	}
	sel.filters, err = topic.ParseFilters(r.filters)
	return sel, err
}

func (r *ShapeRow) setCosts(f *fixture, m *measurement) {
	c := median(m.costs)
	r.Method, r.CPUSeconds, r.WallSeconds = m.method, c.cpu.Seconds(), c.wall.Seconds()
	if r.Messages > 0 {
		r.NsPerMessage = float64(c.cpu) / float64(r.Messages)
	}
	r.Topics, r.Lists = f.table.Topics(), f.indexed.Stats().Lists
	r.IndexBytesPerMessage = f.pool.bytesPerMessage
}

// slowPass is the processor time above which a single pass is a good enough measurement.
const slowPass = 100 * time.Millisecond

// measure makes a first pass and learns from the store's counters what the cursor did. Then it
// measures m.costs.
func (r *ShapeRow) measure(ctx context.Context, f *fixture, sel selection, m *measurement) error {
	store := f.indexed
	if m.method == Linear {
		store = f.unindexed
	}
	store.MergeAlways(m.alwaysMerge)
	p, err := m.reader()
	if err != nil {
		return err
	}
	before := store.Stats()
	c, err := timePasses(ctx, sel, []pass{p}, 0)
	if err != nil {
		return err
	}
	after := store.Stats()
	r.IndexReads = after.IndexReads - before.IndexReads
	r.LinearReads = after.LinearReads - before.LinearReads
	r.Filtered = int64(after.Filtered - before.Filtered)
	r.Way = r.way()
	if c.cpu > max(slowPass, f.config.MinTime) {
		m.costs = []cost{c}
		return nil
	}
	for range f.config.Repeat {
		if c, err = timePasses(ctx, sel, []pass{p}, f.config.MinTime); err != nil {
			return err
		}
		m.costs = append(m.costs, c)
	}
	return nil
}

// way returns the way that the cursor took in most of its steps.
func (r *ShapeRow) way() string {
	switch {
	case r.LinearReads > r.IndexReads:
		return Scan
	case r.Filtered*10 > r.Messages:
		return Shared
	}
	return Lists
}
