package compare

import (
	"context"
	"fmt"
	"time"
)

// Row is the result of one algorithm.
type Row struct {
	Algorithm string `json:"algorithm"`
	Measures
	// PlanMS is the time to plan all partitions without previous plans, in milliseconds.
	PlanMS float64 `json:"plan_ms"`
	// Churn is the share of bytes whose store changes from one day's plan to the next. It is the
	// mean over the last 7 days of the stream. If the stream has fewer than 8 days, an eighth of
	// the stream counts as a day.
	Churn float64 `json:"churn"`
	// ChurnEighths is like Churn, with an eighth of the stream's time instead of a day.
	ChurnEighths float64 `json:"churn_eighths"`
	// FollowedAmplification is the amplification at the end of the stream if plans were made day by
	// day. It may be higher than Amplification, because previous plans may have been kept.
	FollowedAmplification float64 `json:"followed_amplification"`
	// Rules is the number of rules in all plans; 0 if the algorithm has no rules.
	Rules int `json:"rules"`
	// PlanBytes is the size of all encoded plans.
	PlanBytes int `json:"plan_bytes"`
}

// Split is the outcome of one algorithm for all volumes.
type Split struct {
	// Row lacks the figures that need several plans; see FollowDays.
	Row Row
	// Store has the store of each node of Volumes.Table, from 0 to Row.Stores-1, or -1 if the node
	// is not a topic.
	Store []int32
}

// Run splits the topics of a recording with each of the named algorithms. It calls progress as
// often as Steps returns. Cancelling ctx ends it between two plans.
func Run(ctx context.Context, v *Volumes, names []string, o Options,
	progress func()) ([]Row, error) {
	var results []Row
	for _, name := range names {
		split, err := v.Plan(ctx, name, o)
		if err != nil {
			return nil, err
		}
		progress()
		r := split.Row
		if err := v.FollowDays(ctx, o, &r); err != nil {
			return nil, err
		}
		progress()
		if r.ChurnEighths, _, err = v.replan(ctx, o, r, v.eighth); err != nil {
			return nil, fmt.Errorf("split by %s: %w", name, err)
		}
		progress()
		results = append(results, r)
	}
	return results, nil
}

// Steps returns how often Run calls progress for the given number of algorithms.
func Steps(algorithms int) int { return 3 * algorithms }

// Plan splits all topics with the named algorithm, without previous plans.
func (v *Volumes) Plan(ctx context.Context, name string, o Options) (*Split, error) {
	if err := o.Validate(); err != nil {
		return nil, fmt.Errorf("split by %s: %w", name, err)
	}
	a, err := newAlgorithm(name, o)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if err := a.plan(ctx, v.Table); err != nil {
		return nil, fmt.Errorf("split by %s: %w", name, err)
	}
	r := Row{Algorithm: name, PlanMS: float64(time.Since(began).Microseconds()) / 1000}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	g := a.group(v.Table)
	r.Measures = measure(v.Table, g)
	if p, ok := a.(*planner); ok {
		r.Rules, r.PlanBytes = p.size()
	}
	return &Split{r, g.store}, nil
}

// FollowDays plans day by day, and adds Churn and FollowedAmplification to a row of Plan. The
// volumes must have a past.
func (v *Volumes) FollowDays(ctx context.Context, o Options, r *Row) (err error) {
	if r.Churn, r.FollowedAmplification, err = v.replan(ctx, o, *r, v.day); err != nil {
		return fmt.Errorf("split by %s: %w", r.Algorithm, err)
	}
	return nil
}

// replan plans at churnSteps times before the end of the stream, step seconds apart, and then at
// its end. Each plan knows the previous one. replan returns the mean churn and the amplification at
// the end.
func (v *Volumes) replan(
	ctx context.Context, o Options, r Row, step int64,
) (mean, amplification float64, err error) {
	a, err := newAlgorithm(r.Algorithm, o)
	if err != nil {
		return 0, 0, err
	}
	if _, fixed := a.(byKey); fixed { // a topic never moves
		return 0, r.Amplification, nil
	}
	past := v.rewind()
	var previous *grouping
	for i := int64(churnSteps); i >= 0; i-- {
		if err := ctx.Err(); err != nil {
			return 0, 0, err
		}
		if err := past.addUpTo(v.last - i*step); err != nil {
			return 0, 0, err
		}
		if err := a.plan(ctx, past.table); err != nil {
			return 0, 0, err
		}
		current := a.group(past.table)
		if previous != nil {
			mean += churn(past.table, previous, current) / churnSteps
		}
		previous = current
	}
	return mean, measure(past.table, previous).Amplification, nil
}
