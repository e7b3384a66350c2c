package stream

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// maxPagePrefixes is the number of prefixes after which a page of plans ends. A row is never cut:
// the planner makes a few rules for each of at most 1024 pieces, however many topics there are.
const maxPagePrefixes = 10_000

// PlanQuery asks for a page of plans. A row is one partition in one generation.
type PlanQuery struct {
	// Topic selects its partition in all generations, oldest first. "" selects the partitions with
	// more than one store in the newest generation, sorted by name.
	Topic string
	After string // next of the page before, "" for the first page
	Limit int    // largest number of rows, at least 1
}

// planRow is a row that a query selects.
type planRow struct {
	g         *fsm.Generation
	partition topic.ID
	key       string // After for the rows that follow
}

// Plans returns how history is split into stores. next is "" on the last page. Plans reads only the
// directories of the partitions on the page. It is safe for concurrent use.
func (s *Stream) Plans(q PlanQuery) (list []report.PartitionStores, next string, err error) {
	if s.history == nil {
		return nil, "", Refuse(fsm.Invalid,
			"this node keeps no history, so nothing is split: ask another node")
	}
	var rows []planRow
	if q.Topic == "" {
		rows = s.splitRows(q.After)
	} else if rows, err = s.generationRows(q.Topic, q.After); err != nil {
		return nil, "", err
	}
	list, prefixes := []report.PartitionStores{}, 0
	for _, row := range rows {
		if len(list) >= q.Limit || prefixes >= maxPagePrefixes {
			return list, next, nil
		}
		err := s.history.store.Volumes(row.g.FirstWindow, row.g.LastWindow,
			[]topic.ID{row.partition}, func(_ topic.ID, topics []subtree.TopicVolume) error {
				p, err := s.storesOf(row, topics)
				for _, store := range p.Stores {
					prefixes += len(store.Prefixes)
				}
				list, next = append(list, p), row.key
				return err
			})
		// After ErrOutOfOrder, the windows are not archived here yet, or a merge is replacing the
		// generation. A later call has the row.
		if err != nil && !errors.Is(err, subtree.ErrOutOfOrder) {
			return nil, "", fmt.Errorf("cluster: list the stores of generation %d: %w",
				row.g.Number, err)
		}
	}
	return list, "", nil
}

// splitRows returns the partitions that have a plan in the newest generation. Their keys are their
// names.
func (s *Stream) splitRows(after string) (rows []planRow) {
	gs := s.machine.Generations()
	if len(gs) == 0 {
		return nil
	}
	g := &gs[len(gs)-1]
	for _, p := range g.Plans {
		if name := s.table.Name(p.Partition); name > after {
			rows = append(rows, planRow{g, p.Partition, name})
		}
	}
	slices.SortFunc(rows, func(a, b planRow) int { return strings.Compare(a.key, b.key) })
	return rows
}

// generationRows returns a topic's partition in each generation. The keys are the last windows,
// which keep their order when generations are merged.
func (s *Stream) generationRows(name, after string) (rows []planRow, err error) {
	if err := topic.Validate(name); err != nil {
		return nil, err
	}
	window, err := strconv.ParseUint(cmp.Or(after, "0"), 10, 64)
	if err != nil {
		return nil, Refuse(fsm.Invalid, "after is %.64q: use next of the page before", after)
	}
	partition, ok := s.table.Lookup(topic.PartitionOf(name))
	for _, g := range s.machine.Generations() {
		if ok && g.LastWindow > window {
			rows = append(rows, planRow{&g, partition, strconv.FormatUint(g.LastWindow, 10)})
		}
	}
	return rows, nil
}

// storesOf returns the stores of a row, with the sums of their topics' volumes.
func (s *Stream) storesOf(row planRow,
	topics []subtree.TopicVolume) (report.PartitionStores, error) {
	g := *row.g
	pl, err := planOf(g, row.partition, s.table)
	if err != nil {
		return report.PartitionStores{}, err
	}
	p := report.PartitionStores{
		Partition:   pl.Partition(),
		Generation:  g.Number,
		FirstWindow: g.FirstWindow,
		LastWindow:  g.LastWindow,
		FirstSeq:    g.FirstSeq,
		LastSeq:     g.LastSeq,
		Written:     s.history.written(g),
		Stores:      make([]report.StoreVolume, pl.Len()),
	}
	for i := range p.Stores {
		p.Stores[i].Store, p.Stores[i].Prefixes = pl.ID(i), pl.RulesOf(i)
	}
	for _, v := range topics {
		store := &p.Stores[pl.StoreOf(s.table.Name(v.Topic))]
		store.Messages += v.Messages
		store.Bytes += v.Bytes
	}
	return p, nil
}

// planOf returns the plan of a partition in a generation. If the generation has none, the partition
// has one store.
func planOf(g fsm.Generation, partition topic.ID, t *topic.Table) (*plan.Plan, error) {
	i, ok := slices.BinarySearchFunc(g.Plans, partition,
		func(p fsm.PartitionPlan, id topic.ID) int { return cmp.Compare(p.Partition, id) })
	if !ok {
		return plan.Default(t.Name(partition)), nil
	}
	return decodePlan(g.Plans[i], t)
}
