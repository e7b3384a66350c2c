package lab

import (
	"context"
	"errors"
)

const (
	// The cuts of all exports of a lab together have at most exportCells cells, unless even the
	// resolution of a view gives more. They are never finer than exportParts.
	exportCells = 12_000
	exportParts = viewParts << 10
)

// Export is all that a page needs to show a source without a lab.
type Export struct {
	Overview Overview `json:"overview"`
	Cells    []Cell   `json:"cells"`  // of the whole tree, as finely as their number allows
	Paints   []Paint  `json:"paints"` // for each of Overview.Rows; empty if it has a problem
}

// Finish waits until all figures of a source are known, and returns them.
func (l *Lab) Finish(ctx context.Context, source int, progress func(Progress)) (Overview, error) {
	for {
		err := l.await(ctx, source, func(s *study) error {
			if len(s.queue) > 0 {
				return ErrPending
			}
			return nil
		})
		if err == nil {
			return l.Overview(ctx, source)
		} else if !errors.Is(err, ErrPending) {
			return Overview{}, err
		}
		progress(l.Progress(source))
	}
}

// Export is like Finish, and adds the pictures of all plans. The source must not be live.
func (l *Lab) Export(ctx context.Context, source int, progress func(Progress)) (Export, error) {
	o, err := l.Finish(ctx, source, progress)
	if err != nil {
		return Export{}, err
	}
	s, err := l.loaded(ctx, source)
	if err != nil {
		return Export{}, err
	}
	e := Export{o, s.tree.finestCut(exportCells / len(l.sources)), make([]Paint, len(o.Rows))}
	for i, r := range o.Rows {
		if split := l.splitOf(s, Choice{Algorithm: r.Algorithm, Budget: r.Budget}); split != nil {
			e.Paints[i] = s.tree.paint(e.Cells, split)
		}
	}
	return e, ctx.Err()
}

// finestCut cuts the whole tree as finely as a number of cells allows.
func (t *tree) finestCut(limit int) (cells []Cell) {
	for parts := uint64(viewParts); parts <= exportParts; parts += parts / 2 {
		finer, _ := t.cut(Zoom{}, parts) // the root always exists
		if cells != nil && len(finer) > limit {
			break
		}
		cells = finer
	}
	return cells
}
