package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

const (
	// optimumBytes limits the memory of the search for an optimum, and with it the time.
	optimumBytes = 128 << 20
	// A source with more than manyNodes nodes gets fewer budgets: each plan takes 4 bytes a node.
	manyNodes = 250_000
	// maxLiveNodes is the size of the largest table that is copied.
	maxLiveNodes = 3_000_000
)

var (
	allBudgets = []int{1, 2, 3, 4, 6, 8, 12, plan.DefaultBudget, 24, 32, 48, 64, 128}
	fewBudgets = []int{1, 4, plan.DefaultBudget, 64}
)

// Choice names a plan.
type Choice struct {
	Algorithm string // one of compare.Names, or Lens; empty is compare.Adaptive
	Budget    int    // one of Overview.Budgets; 0 is the default
	Marks     Marks  // of the lens
}

// Row has the figures of a plan, as "cantus bench split" prints them.
type Row struct {
	Algorithm string `json:"algorithm"`
	// Budget is 0 if the algorithm has none.
	Budget int `json:"budget"`
	compare.Measures
	PlanMS float64 `json:"plan_ms"`
	// Churn is absent until it is measured, and if the source has no past.
	Churn *float64 `json:"churn,omitempty"`
	// Problem says why there is no such plan. Then all figures are 0.
	Problem string `json:"problem,omitempty"`
}

// outcome is a plan, or the reason why there is none.
type outcome struct {
	row   Row
	split *split // nil if row has a problem
}

// job is a step of a study: a plan, or the churn of one that exists. The zero job loads the source.
type job struct {
	Choice
	churn bool
}

func (j job) String() string {
	switch {
	case j.Algorithm == "":
		return "sorting the topics"
	case j.churn:
		return fmt.Sprintf("following %s day by day, budget %d", j.Algorithm, j.Budget)
	case j.Budget == 0:
		return "planning " + j.Algorithm
	}
	return fmt.Sprintf("planning %s, budget %d", j.Algorithm, j.Budget)
}

// study is the work on one source. Lab.mu guards its fields. volumes, tree and budgets do not
// change after the first job.
type study struct {
	source  Source
	version int
	taken   time.Time
	volumes *compare.Volumes
	tree    *tree // nil until the source is loaded
	budgets []int
	failed  error // why the source cannot be loaded

	queue    []job // Invariant: a job is removed when it is done, not when it begins
	steps    int   // the length that queue had at first
	outcomes map[Choice]outcome
	lenses   []Choice // those in outcomes, the oldest first
}

func newStudy(source Source, version int) *study {
	return &study{source: source, version: version, taken: time.Now(), queue: []job{{}}, steps: 1,
		outcomes: map[Choice]outcome{}}
}

// run does a job. The caller does not hold the lock, and calls the result with the lock held.
func (s *study) run(ctx context.Context, j job, known outcome) (record func(), err error) {
	if j.Algorithm == "" {
		return s.load(ctx)
	}
	if s.volumes.Table.Nodes() > manyNodes {
		runtime.GC() // otherwise the garbage of earlier jobs doubles the memory of the process
	}
	algorithm, o := s.tree.options(j.Choice)
	if j.churn {
		r := compare.Row{Algorithm: algorithm}
		if known.split != nil && s.volumes.FollowDays(ctx, o, &r) == nil {
			known.row.Churn = &r.Churn
		}
		return func() { s.outcomes[j.Choice] = known }, ctx.Err()
	}
	made := outcome{row: Row{Algorithm: j.Algorithm, Budget: j.Budget}}
	if p, err := s.volumes.Plan(ctx, algorithm, o); err != nil {
		made.row.Problem = cmp.Or(errors.Unwrap(err), err).Error()
	} else {
		made.row.Measures, made.row.PlanMS = p.Row.Measures, p.Row.PlanMS
		made.split = s.tree.newSplit(p)
	}
	return func() { s.keep(j.Choice, made) }, ctx.Err()
}

// keep records an outcome. It forgets old lenses, so that there are no more than budgets.
func (s *study) keep(c Choice, made outcome) {
	s.outcomes[c] = made
	if c.Algorithm != Lens {
		return
	}
	if s.lenses = append(s.lenses, c); len(s.lenses) > max(len(s.budgets), len(fewBudgets)) {
		delete(s.outcomes, s.lenses[0])
		s.lenses = s.lenses[1:]
	}
}

func (s *study) load(ctx context.Context) (record func(), err error) {
	v := s.source.Volumes
	if v == nil {
		table := s.source.Live()
		if n := table.Nodes(); n > maxLiveNodes {
			err = fmt.Errorf("%w: the topic tree has %d nodes, and a broker studies at most %d: "+
				`use "cantus lab" with a recording`, ErrTooLarge, n, maxLiveNodes)
		} else {
			v, err = compare.Copy(ctx, table)
		}
	}
	if err != nil {
		return func() { s.failed = err }, ctx.Err()
	}
	t := newTree(v.Table)
	return func() { s.volumes, s.tree = v, t; s.schedule() }, nil
}

// schedule queues all plans, those near the default budget first, and then their churn.
func (s *study) schedule() {
	if s.budgets = s.source.Budgets; s.budgets == nil {
		if s.budgets = allBudgets; s.volumes.Table.Nodes() > manyNodes {
			s.budgets = fewBudgets
		}
	}
	middle := slices.Index(s.budgets, plan.DefaultBudget)
	var plans, churns []job
	for distance := range s.budgets {
		for _, i := range []int{middle - distance, middle + distance} {
			for _, name := range compare.Names() {
				if i < 0 || i >= len(s.budgets) {
					continue
				}
				j := job{Choice: normal(Choice{Algorithm: name, Budget: s.budgets[i]})}
				if !slices.Contains(plans, j) {
					plans, churns = append(plans, j), append(churns, job{j.Choice, true})
				}
			}
		}
	}
	if s.queue = plans; s.volumes.HasPast() {
		s.queue = append(plans, churns...)
	}
	s.steps += len(s.queue)
}

// normal returns the form of a choice in which equal plans have equal choices.
func normal(c Choice) Choice {
	c.Algorithm = cmp.Or(c.Algorithm, compare.Adaptive)
	if c.Budget = cmp.Or(c.Budget, plan.DefaultBudget); !compare.HasBudget(c.Algorithm) {
		c.Budget = 0
	}
	if c.Algorithm != Lens {
		c.Marks = Marks{}
	}
	return c
}

// check returns an error if the study will never have a plan.
func (s *study) check(c Choice) error {
	if c.Algorithm != Lens {
		if err := compare.CheckNames([]string{c.Algorithm}); err != nil {
			return fmt.Errorf("%w: %v, %s", ErrInvalid, err, Lens)
		}
	}
	if c.Budget != 0 && !slices.Contains(s.budgets, c.Budget) {
		return fmt.Errorf("%w: budget %d: want one of %v", ErrInvalid, c.Budget, s.budgets)
	}
	return nil
}

// rows returns the rows that exist, by algorithm and budget.
func (s *study) rows() []Row {
	rows := []Row{}
	for c, made := range s.outcomes {
		if c.Algorithm != Lens {
			rows = append(rows, made.row)
		}
	}
	names := compare.Names()
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(slices.Index(names, a.Algorithm)-slices.Index(names, b.Algorithm),
			a.Budget-b.Budget)
	})
	return rows
}
