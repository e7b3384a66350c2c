package stream

import (
	"sync"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
)

// layouts keeps the layout of each window from the entry that seals it until it is archived. The
// state machine may have other plans by then. A state file needs none of them, because its windows
// are in history.
type layouts struct {
	mu struct {
		sync.Mutex
		list []fsm.Layout // of consecutive windows
	}
}

func (l *layouts) add(layout fsm.Layout) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.list = append(l.mu.list, layout)
}

// advance returns the layout of a window, and forgets those before it. It returns false for a
// window that came with a state file.
func (l *layouts) advance(window uint64) (fsm.Layout, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.mu.list) > 0 && l.mu.list[0].Window < window {
		l.mu.list[0], l.mu.list = fsm.Layout{}, l.mu.list[1:]
	}
	if len(l.mu.list) == 0 || l.mu.list[0].Window != window {
		return fsm.Layout{}, false
	}
	return l.mu.list[0], true
}

// formatOf returns the format of the files of a window or generation.
func formatOf(aligned bool) subtree.Format {
	if aligned {
		return subtree.Format2
	}
	return subtree.Format1
}

// splitters decodes plans for package subtree.
func splitters(plans []fsm.PartitionPlan, t *topic.Table) ([]subtree.PartitionPlan, error) {
	list := make([]subtree.PartitionPlan, len(plans))
	for i, p := range plans {
		pl, err := decodePlan(p, t)
		if err != nil {
			return nil, err
		}
		list[i] = subtree.PartitionPlan{Partition: p.Partition, Plan: splitter{pl}}
	}
	return list, nil
}
