package stream

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// Plans returns how history is split into stores. If name is a topic, it returns the stores of the
// topic's partition in all generations. If name is "", it returns all partitions with more than one
// store in the newest generation, sorted by name. It is safe for concurrent use.
func (s *Stream) Plans(name string) ([]report.PartitionStores, error) {
	if s.history == nil {
		return nil, Refuse(fsm.Invalid,
			"this node keeps no history, so nothing is split: ask another node")
	}
	list, gs := []report.PartitionStores{}, s.machine.Generations()
	if name == "" {
		if len(gs) == 0 {
			return list, nil
		}
		var split []topic.ID
		for _, p := range gs[len(gs)-1].Plans {
			split = append(split, p.Partition)
		}
		return s.storesOf(gs[len(gs)-1], split)
	}
	if err := topic.Validate(name); err != nil {
		return nil, err
	}
	partition, ok := s.table.Lookup(topic.PartitionOf(name))
	if !ok {
		return list, nil
	}
	for _, g := range gs {
		found, err := s.storesOf(g, []topic.ID{partition})
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}

// storesOf returns the stores of a generation and their volumes, for some partitions.
func (s *Stream) storesOf(g fsm.Generation,
	partitions []topic.ID) ([]report.PartitionStores, error) {
	list := []report.PartitionStores{}
	err := s.history.store.Volumes(g.FirstWindow, g.LastWindow, partitions,
		func(id topic.ID, topics []subtree.TopicVolume) error {
			pl, err := planOf(g, id, s.table)
			if err != nil {
				return err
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
			list = append(list, p)
			return nil
		})
	if errors.Is(err, subtree.ErrOutOfOrder) {
		// The windows are not archived here yet, or a merge is replacing the generation. A later
		// call returns the rest.
		return list, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cluster: list the stores of generation %d: %w", g.Number, err)
	}
	slices.SortFunc(list, func(a, b report.PartitionStores) int {
		return strings.Compare(a.Partition, b.Partition)
	})
	return list, nil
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
