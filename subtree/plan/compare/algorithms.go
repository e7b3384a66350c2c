package compare

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// Names of the algorithms, as the command "cantus bench split" takes them.
const (
	// Adaptive is package plan with a shared budget, as the broker uses it.
	Adaptive = "adaptive"
	// AdaptiveEven is package plan with a budget for each partition.
	AdaptiveEven = "adaptive-even"
	// ThreeSegments has a store for each path of three segments. A topic with fewer segments has
	// its own store.
	ThreeSegments = "three-segments"
	// Hash selects one of Options.Budget stores by a hash of the topic.
	Hash = "hash"
	// PerTopic has a store for each topic.
	PerTopic = "per-topic"
	// Optimum has the least amplification of any plan with a budget for each partition.
	Optimum = "optimum"
	// OptimumShared has the least amplification of any plan with a shared budget.
	OptimumShared = "optimum-shared"
)

// Names returns the names of all algorithms, in the order of their rows.
func Names() []string {
	return []string{ThreeSegments, Hash, AdaptiveEven, Adaptive, Optimum, OptimumShared, PerTopic}
}

// Options are the limits for an algorithm; see plan.Options.
type Options struct {
	Budget        int
	MaxStores     int
	MinStoreBytes uint64
	// Reads says how often a topic of Volumes.Table is read. Only the adaptive algorithms of Plan
	// use it.
	Reads func(topic.ID) uint32
	// OptimumBytes limits the memory in which an optimum is searched. 0 means no limit.
	OptimumBytes int
}

// HasBudget reports whether the result of an algorithm depends on Options.Budget.
func HasBudget(name string) bool { return name != ThreeSegments && name != PerTopic }

// Validate returns an error if an option is out of range.
func (o Options) Validate() error {
	if o.Budget < 1 || o.Budget > plan.MaxStores || o.MaxStores < 1 ||
		o.MaxStores > plan.MaxStores {
		return fmt.Errorf("budget %d or store limit %d is not between 1 and %d",
			o.Budget, o.MaxStores, plan.MaxStores)
	}
	return nil
}

// algorithm groups the topics of a table. It is called again as the table grows, and may remember
// its previous result.
type algorithm interface {
	// plan computes a new plan. Its time is measured.
	plan(ctx context.Context, t *topic.Table) error
	// group returns the grouping of the last plan.
	group(t *topic.Table) *grouping
}

// byKey is an algorithm that derives the store of a topic from its name alone.
type byKey func(t *topic.Table, id topic.ID) uint64

func (f byKey) plan(context.Context, *topic.Table) error { return nil }

func (f byKey) group(t *topic.Table) *grouping {
	return newGrouping(t, func(id topic.ID) uint64 { return f(t, id) })
}

// newAlgorithm returns an algorithm without previous results.
func newAlgorithm(name string, o Options) (algorithm, error) {
	switch name {
	case Adaptive, AdaptiveEven:
		return &planner{options: plan.Options{
			Budget: o.Budget, MaxStores: o.MaxStores, MinStoreBytes: o.MinStoreBytes,
			Even: name == AdaptiveEven, Reads: o.Reads,
		}}, nil
	case ThreeSegments:
		return byKey(threeSegments), nil
	case Hash:
		return byKey(func(t *topic.Table, id topic.ID) uint64 {
			h := fnv.New64a()
			h.Write([]byte(t.Name(id)))
			return uint64(t.Partition(id))<<32 | h.Sum64()%uint64(o.Budget)
		}), nil
	case PerTopic:
		return byKey(func(_ *topic.Table, id topic.ID) uint64 { return uint64(id) }), nil
	case Optimum:
		return &optimum{budget: o.Budget, maxStores: o.Budget, maxBytes: o.OptimumBytes}, nil
	case OptimumShared:
		return &optimum{
			budget: o.Budget, maxStores: o.MaxStores, shared: true, maxBytes: o.OptimumBytes,
		}, nil
	}
	return nil, fmt.Errorf("unknown algorithm %.40q; want one of %s", name,
		strings.Join(Names(), ", "))
}

// CheckNames returns an error if a name is not the name of an algorithm.
func CheckNames(names []string) error {
	for _, name := range names {
		if !slices.Contains(Names(), name) {
			_, err := newAlgorithm(name, Options{})
			return err
		}
	}
	return nil
}

// threeSegments returns the node of the topic's first three segments. A topic with fewer segments
// returns its own node, which no other topic returns.
func threeSegments(t *topic.Table, id topic.ID) uint64 {
	for t.Depth(id) > 3 {
		id = t.Parent(id)
	}
	return uint64(id)
}

// planner runs package plan and keeps the current plans.
type planner struct {
	options plan.Options
	plans   []*plan.Plan
}

func (p *planner) plan(_ context.Context, t *topic.Table) error {
	r, err := plan.Compute(t, p.plans, p.options)
	if err != nil {
		return err
	}
	p.plans = r.Plans
	return nil
}

func (p *planner) group(t *topic.Table) *grouping {
	byPartition := make([]*plan.Plan, t.Partitions())
	for _, pl := range p.plans {
		if node, ok := t.Lookup(pl.Partition()); ok {
			byPartition[t.Partition(node)] = pl
		}
	}
	return newGrouping(t, func(id topic.ID) uint64 {
		part := t.Partition(id)
		key := uint64(part) << 32
		if pl := byPartition[part]; pl != nil {
			key |= uint64(pl.ID(pl.StoreOf(t.Name(id))))
		}
		return key
	})
}

// size returns the number of rules in all plans, and the size of the encoded plans.
func (p *planner) size() (rules, bytes int) {
	var buf []byte
	for _, pl := range p.plans {
		rules += len(pl.Rules())
		buf = pl.Append(buf[:0])
		bytes += len(buf)
	}
	return rules, bytes
}
