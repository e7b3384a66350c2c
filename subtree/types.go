package subtree

import (
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// Meta describes one file of history.
type Meta = histfile.Meta

// Kind says whether a file holds a window or a generation.
type Kind = histfile.Kind

// KindWindow is one window. KindGeneration is several windows.
const (
	KindWindow     = histfile.KindWindow
	KindGeneration = histfile.KindGeneration
)

// Format is a set of rules for the blocks of a file.
type Format = histfile.Format

// Rewrite can copy blocks from a file of Format2 to another.
const (
	Format1 = histfile.Format1
	Format2 = histfile.Format2
)

// Window says what Seal writes. There are no gaps: Number and FirstSeq are one above the last
// window's Number and LastSeq.
type Window struct {
	Number            uint64 // from 1
	FirstSeq, LastSeq uint64
	Format            Format
	Plans             []PartitionPlan // used for partitions with 64 KiB or more for each store
	Uncached          bool            // write the file past the system's cache
	// Pace is called between steps of the work, and may wait. The bytes of all calls add up to
	// about those of the records. Its error ends the Seal. It may be nil.
	Pace func(bytes int) error
}

// Generation says what Rewrite writes. The range of windows must cover whole files.
type Generation struct {
	Number                  uint64 // ascending
	FirstWindow, LastWindow uint64
	Plans                   []PartitionPlan // a partition without a plan gets one store
	Format                  Format
	WindowEnds              []uint64 // the last seq of each window; only Format2 needs them
	Uncached                bool     // write the file past the system's cache
}

// PartitionPlan says how one partition is split into stores.
type PartitionPlan struct {
	Partition topic.ID // the partition's node
	Plan      Splitter
}

func plansByNode(plans []PartitionPlan) map[topic.ID]Splitter {
	byNode := make(map[topic.ID]Splitter, len(plans))
	for _, p := range plans {
		byNode[p.Partition] = p.Plan
	}
	return byNode
}

// Splitter assigns the topics of a partition to stores.
type Splitter = histfile.Splitter
