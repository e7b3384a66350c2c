package lab

import (
	"context"
	"time"

	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

// Progress says how far the study of a source is.
type Progress struct {
	Done  int    `json:"done"`
	Steps int    `json:"steps"`
	Doing string `json:"doing,omitempty"` // absent when all is done
}

// Overview describes a source, and has the figures that are known so far.
type Overview struct {
	Sources []string `json:"sources"` // the names of all
	// Version changes when a live table is copied again. Answers of two versions do not fit.
	Version int `json:"version"`
	// Taken is when a live table was copied. A recording has none, and only it has churn.
	Taken         time.Time `json:"taken,omitzero"`
	Topics        int       `json:"topics"`
	Partitions    int       `json:"partitions"`
	Bytes         uint64    `json:"bytes"`
	Algorithms    []string  `json:"algorithms"`
	Budgets       []int     `json:"budgets"`
	DefaultBudget int       `json:"default_budget"`
	MaxReads      int       `json:"max_reads"` // of a mark
	Rows          []Row     `json:"rows"`
	Progress      Progress  `json:"progress"`
}

// Cut is a part of the topic tree. Each cell is followed by its parts, which cover it from left to
// right, or it has none.
type Cut struct {
	Version int    `json:"version"` // see Overview
	Cells   []Cell `json:"cells"`
}

// Reading is what a reader of a filter wants, and what it reads with each plan that exists so far.
type Reading struct {
	WantedBytes uint64 `json:"wanted_bytes"`
	Topics      int    `json:"topics"`
	Costs       []Cost `json:"costs"`
}

// Cost is the stores that a reader reads with the plan of an algorithm.
type Cost struct {
	Algorithm string `json:"algorithm"`
	Stores    int    `json:"stores"`
	ReadBytes uint64 `json:"read_bytes"`
}

func (s *study) progress() Progress {
	p := Progress{Done: s.steps - len(s.queue), Steps: s.steps}
	if len(s.queue) > 0 {
		p.Doing = s.queue[0].String()
	}
	return p
}

// Progress returns how far the study of a source is. It does not begin one.
func (l *Lab) Progress(source int) Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	if source < 0 || source >= len(l.sources) || l.mu.studies[source] == nil {
		return Progress{}
	}
	return l.mu.studies[source].progress()
}

// loaded waits until a source is loaded.
func (l *Lab) loaded(ctx context.Context, source int) (s *study, err error) {
	err = l.await(ctx, source, func(open *study) error {
		if s = open; s.tree == nil {
			return ErrPending
		}
		return nil
	})
	return s, err
}

// Overview returns the figures of a source.
func (l *Lab) Overview(ctx context.Context, source int) (Overview, error) {
	s, err := l.loaded(ctx, source)
	if err != nil {
		return Overview{}, err
	}
	o := Overview{
		Version: s.version, Topics: s.volumes.Table.Topics(),
		Partitions: s.volumes.Table.Partitions(), Bytes: s.tree.bytesOf(s.tree.subtree(0)),
		Algorithms: compare.Names(), Budgets: s.budgets, DefaultBudget: plan.DefaultBudget,
		MaxReads: plan.MaxReads,
	}
	for _, source := range l.sources {
		o.Sources = append(o.Sources, source.Name)
	}
	if s.source.Live != nil {
		o.Taken = s.taken.UTC()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	o.Rows, o.Progress = s.rows(), s.progress()
	return o, nil
}

// Cut cuts a part of the topic tree into cells that are wide enough to be seen.
func (l *Lab) Cut(ctx context.Context, source int, z Zoom) (c Cut, err error) {
	s, err := l.loaded(ctx, source)
	if err != nil {
		return c, err
	}
	err = l.view(ctx, func() (err error) {
		c.Version = s.version
		c.Cells, err = s.tree.cut(z, viewParts)
		return err
	})
	return c, err
}

// Search returns the largest topics and subtrees whose name contains a text.
func (l *Lab) Search(ctx context.Context, source int, text string) (m Matches, err error) {
	s, err := l.loaded(ctx, source)
	if err != nil {
		return m, err
	}
	err = l.view(ctx, func() error { m = s.tree.search(text); return nil })
	return m, err
}

// planned waits for plans.
func (l *Lab) planned(ctx context.Context, source int,
	choices ...Choice) (s *study, made []outcome, err error) {
	made = make([]outcome, len(choices))
	err = l.await(ctx, source, func(open *study) (err error) {
		s = open
		for i := 0; i < len(choices) && err == nil; i++ {
			made[i], err = l.outcomeLocked(s, choices[i])
		}
		return err
	})
	return s, made, err
}

// Paint returns the stores of the cells that Cut returns for the same zoom.
func (l *Lab) Paint(ctx context.Context, source int, z Zoom, c Choice) (p Paint, err error) {
	s, made, err := l.planned(ctx, source, c)
	if err != nil {
		return p, err
	}
	err = l.view(ctx, func() error {
		cells, err := s.tree.cut(z, viewParts)
		p = s.tree.paint(cells, made[0].split)
		p.Version = s.version
		return err
	})
	return p, err
}

// Weigh returns what the reads that marks give cost, without and with a plan that is made for them.
func (l *Lab) Weigh(ctx context.Context, source, budget int, m Marks) (w Weighed, err error) {
	s, made, err := l.planned(ctx, source,
		Choice{Algorithm: compare.Adaptive, Budget: budget}, Choice{Lens, budget, m})
	if err != nil {
		return w, err
	}
	err = l.view(ctx, func() error {
		w = s.tree.weigh(m, made[0].split, made[1].split)
		w.Row = made[1].row
		return nil
	})
	return w, err
}

// Read returns what a reader of a filter reads with a budget. If there are marks, it has the lens.
func (l *Lab) Read(ctx context.Context, source int, filter string, budget int,
	m Marks) (r Reading, err error) {
	last := Choice{Lens, budget, m}
	if m == (Marks{}) {
		last.Algorithm = compare.Adaptive
	}
	s, _, err := l.planned(ctx, source, last)
	if err != nil {
		return r, err
	}
	i, err := s.tree.find(filter)
	if err != nil {
		return r, err
	}
	topics := s.tree.subtree(i)
	r = Reading{s.tree.bytesOf(topics), s.tree.topicsOf(topics), []Cost{}}
	err = l.view(ctx, func() error {
		for _, name := range append(compare.Names(), Lens) {
			if split := l.splitOf(s, Choice{name, budget, m}); split != nil {
				reader := s.tree.newReader(split)
				bytes := reader.read(topics)
				r.Costs = append(r.Costs, Cost{name, len(reader.touched), bytes})
			}
		}
		return nil
	})
	return r, err
}

// splitOf returns a plan, or nil if it does not exist now.
func (l *Lab) splitOf(s *study, c Choice) *split {
	l.mu.Lock()
	defer l.mu.Unlock()
	return s.outcomes[normal(c)].split
}
