package checkpoints

import (
	"context"
	"fmt"
	"slices"
)

// Newcomers brings the named files to the nodes that are about to become voters. It is not safe for
// concurrent use.
type Newcomers struct {
	s       *Store
	lacking map[string][]File // by node; a list only shrinks
}

// Newcomers returns a Newcomers that knows no node yet.
func (s *Store) Newcomers() *Newcomers { return &Newcomers{s, map[string][]File{}} }

// Supply makes a node hold the files that were named at the first call for it. It returns an error
// while the node lacks one; then the caller should call it again later.
//
// Later files do not count, or a busy processor could keep the node from voting for ever. Nor do
// files that are not whole here, because they may be lost.
func (c *Newcomers) Supply(ctx context.Context, id string) error {
	named := c.s.o.Cluster.Named()
	files, known := c.lacking[id]
	if !known {
		files = named
	}
	for ; len(files) > 0; files = files[1:] {
		f := files[0]
		if known && !slices.Contains(named, f) || c.s.Condition(f) != Whole {
			continue
		}
		c.lacking[id] = files
		if has, err := c.s.o.Cluster.Hold(ctx, id, f); err != nil {
			return fmt.Errorf("node %s lacks state %v: %w", id, f.Sum, err)
		} else if !has {
			return fmt.Errorf("node %s still fetches state %v", id, f.Sum)
		}
	}
	delete(c.lacking, id)
	return nil
}
