package lab

import (
	"cmp"
	"fmt"
)

const (
	// viewParts is the resolution of a cut: a node with a smaller share of the whole than
	// 1/viewParts would be thinner than two pixels.
	viewParts = 600
	// A run of thin siblings ends when it is as wide as runWidth of the thinnest nodes.
	runWidth = 4
)

// Zoom selects a part of the tree.
type Zoom struct {
	// Filter is a subtree or a topic. Empty means all.
	Filter string
	// If Count is not 0, only so many children are selected, after the first Skip.
	Skip, Count int
}

// Cell is a box of the picture: a topic, a subtree, or a run of siblings that are too thin.
type Cell struct {
	// Filter selects the topics of the cell. A run has that of its parent, and Count children of
	// the parent after the first Skip. First and Last are the filters of its ends.
	Filter string `json:"filter"`
	Skip   int    `json:"skip,omitempty"`
	Count  int    `json:"count,omitempty"`
	First  string `json:"first,omitempty"`
	Last   string `json:"last,omitempty"`
	// Level is 0 for the first cell, 1 for its parts, and so on.
	Level  int    `json:"level"`
	Bytes  uint64 `json:"bytes"`
	Topics int    `json:"topics"`

	span span
}

// cutter cuts a part of a tree into cells.
type cutter struct {
	*tree
	width func(span) uint64
	least uint64 // the width of the thinnest node that gets a cell
	cells []Cell
}

// cut returns the cells of a part of the tree. Each cell is followed by its parts, which cover it
// from left to right, or it has none. There are at most 3*parts+1 cells on a level.
func (t *tree) cut(z Zoom, parts uint64) ([]Cell, error) {
	parent, err := t.find(cmp.Or(z.Filter, "**"))
	if err != nil {
		return nil, err
	}
	c := &cutter{tree: t, width: t.bytesOf}
	children := span{parent + 1, t.entries[parent].end}
	if z.Count == 0 {
		c.addNode(parent, 0)
	} else if children, err = t.narrow(children, z); err != nil {
		return nil, err
	} else {
		c.addRun(parent, children, z.Skip, z.Count, 0)
	}
	if c.cells[0].Bytes == 0 { // so that a zoom reaches empty topics, too
		c.width = func(s span) uint64 { return uint64(t.topicsOf(s)) }
	}
	c.least = max(1, (c.width(children)+parts-1)/parts)
	c.addChildren(parent, children, z.Skip, 1)
	return c.cells, nil
}

// narrow returns the children that a zoom selects.
func (t *tree) narrow(children span, z Zoom) (span, error) {
	s := span{children.lo, children.lo}
	for n := 0; n < z.Skip+z.Count; n++ {
		if s.hi == children.hi {
			return s, fmt.Errorf("%w: %q has only %d children", ErrNotFound, z.Filter, n)
		}
		if n == z.Skip {
			s.lo = s.hi
		}
		s.hi = t.entries[s.hi].end
	}
	return s, nil
}

// addChildren adds the cells of some children of a node, which have skip siblings before them.
// Only neighbours are merged, so every byte keeps its place on the axis.
func (c *cutter) addChildren(parent int32, children span, skip, level int) {
	for i := children.lo; i < children.hi; {
		run, count := c.thinRun(span{i, children.hi})
		if count > 1 {
			c.addRun(parent, run, skip, count, level)
			i, skip = run.hi, skip+count
			continue
		}
		c.addNode(i, level)
		end := c.entries[i].end
		if count == 0 {
			c.addChildren(i, span{i + 1, end}, 0, level+1)
		}
		i, skip = end, skip+1
	}
}

// thinRun returns the thin siblings at the beginning of a span, and their number.
func (c *cutter) thinRun(siblings span) (run span, count int) {
	run = span{siblings.lo, siblings.lo}
	for run.hi < siblings.hi && c.width(c.subtree(run.hi)) < c.least &&
		c.width(run) < runWidth*c.least {
		run.hi, count = c.entries[run.hi].end, count+1
	}
	return run, count
}

func (c *cutter) addNode(i int32, level int) {
	c.add(Cell{Filter: c.filter(i), Level: level, span: c.subtree(i)})
}

func (c *cutter) addRun(parent int32, run span, skip, count, level int) {
	last := run.lo
	for c.entries[last].end < run.hi {
		last = c.entries[last].end
	}
	c.add(Cell{Filter: c.filter(parent), Skip: skip, Count: count, First: c.filter(run.lo),
		Last: c.filter(last), Level: level, span: run})
}

func (c *cutter) add(cell Cell) {
	cell.Bytes, cell.Topics = c.bytesOf(cell.span), c.topicsOf(cell.span)
	c.cells = append(c.cells, cell)
}
