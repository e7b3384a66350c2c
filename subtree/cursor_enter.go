package subtree

import (
	"fmt"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// enter prepares a merge to read a file from the cursor's position on.
func (c *Cursor) enter(m *merge, f *file) error {
	m.Reset()
	if err := c.aim(f); err != nil {
		return err
	}
	if err := c.addWhole(m, f); err != nil {
		return err
	}
	if err := c.addPartial(m, f); err != nil {
		return err
	}
	m.Topics = c.targets.topics
	m.Begin(f.File, c.m, c.scanned+1)
	m.scanned = c.scanned
	return nil
}

// aim makes the cursor's targets right for a file.
func (c *Cursor) aim(f *file) error {
	if int(f.Meta.MaxTopic) >= c.s.table.Nodes() {
		return fmt.Errorf("subtree: read %s: topic %d: %w", f.Name, f.Meta.MaxTopic, ErrTableBehind)
	}
	if int(f.Meta.MaxTopic) >= c.targets.nodes {
		c.targets = findTargets(c.s.table, c.m.Filters(), c.s.maxListed)
	}
	return nil
}

// addWhole adds the partitions of which all topics match. It goes through those of the filters or
// those of the file, whichever are fewer.
func (c *Cursor) addWhole(m *merge, f *file) error {
	if c.targets.wide || len(c.targets.whole) > f.Partitions() {
		return c.addCovered(m, f)
	}
	for _, node := range c.targets.whole {
		p, err := m.Partition(f.File, node)
		if err != nil {
			return err
		}
		if p != nil {
			m.AddPartition(p, c.scanned+1)
		}
	}
	return nil
}

// addCovered is addWhole by a pass over the partitions of the file.
func (c *Cursor) addCovered(m *merge, f *file) error {
	return m.EachPartition(f.File, c.scanned+1, f.Meta.LastSeq, func(p *histfile.Partition) error {
		part := c.s.table.Partition(p.Node())
		if part == topic.NoPartition || c.s.table.PartitionNode(part) != p.Node() {
			return &CorruptError{Op: "read", File: f.Name,
				Rule: fmt.Sprintf("topic %d is not a partition of this stream", p.Node())}
		}
		if c.m.Covers(part) {
			m.AddPartition(p, c.scanned+1)
		}
		return nil
	})
}

// addPartial adds the matching topics of the partitions of which only some topics match.
func (c *Cursor) addPartial(m *merge, f *file) error {
	for _, t := range c.targets.partial {
		p, err := m.Partition(f.File, t.node)
		switch {
		case p == nil:
		case t.tooMany:
			err = m.AddMatches(f.File, p, c.scanned+1, c.m)
		default:
			err = m.AddTopics(f.File, p, c.scanned+1, t.ids)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
