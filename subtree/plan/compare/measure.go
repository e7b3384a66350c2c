package compare

import (
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Measures are the measurements of a grouping. A subtree here is a node of a partition that has
// nodes below it.
type Measures struct {
	// Stores is the number of stores of all partitions.
	Stores int `json:"stores"`
	// ReadCost is how many bytes are read if every topic is read once. It may exceed 64 bits.
	ReadCost float64 `json:"read_cost"`
	// Amplification is ReadCost divided by the bytes of all topics.
	Amplification float64 `json:"amplification"`
	// SubtreeReads is the amplification if every subtree is read once.
	SubtreeReads float64 `json:"subtree_amplification"`
	// AllReads is the amplification if every topic and every subtree is read once.
	AllReads float64 `json:"all_amplification"`
	// MaxStoreBytes is the size of the largest store.
	MaxStoreBytes uint64 `json:"max_store_bytes"`
	// FanInMean and FanInMax say how many stores the read of a subtree merges.
	FanInMean float64 `json:"fan_in_mean"`
	FanInMax  int     `json:"fan_in_max"`
}

// measure measures a grouping by reading every topic and every subtree once.
func measure(t *topic.Table, g *grouping) (m Measures) {
	bytes := make([]uint64, len(g.names))
	topics := make([]uint64, len(g.names))
	total := uint64(0)
	for id, s := range g.store {
		if s >= 0 {
			_, b, _ := t.Stats(topic.ID(id))
			bytes[s], topics[s], total = bytes[s]+b, topics[s]+1, total+b
		}
	}
	m.Stores = len(g.names)
	for s, b := range bytes {
		m.ReadCost += float64(topics[s]) * float64(b)
		m.MaxStoreBytes = max(m.MaxStoreBytes, b)
	}
	subtrees, wanted := innerNodes(t, len(g.store))
	touched := touches(t, g, subtrees)
	read, fan, last := uint64(0), 0, -1
	for i, pair := range touched {
		if node := int(pair >> 32); node != last {
			fan, last = 0, node
		}
		fan++
		m.FanInMax = max(m.FanInMax, fan)
		read += bytes[uint32(touched[i])]
	}
	inner := 0
	for _, is := range subtrees {
		if is {
			inner++
		}
	}
	m.Amplification = m.ReadCost / float64(max(1, total))
	m.SubtreeReads = ratio(read, wanted)
	m.AllReads = (m.ReadCost + float64(read)) / float64(max(1, total+wanted))
	m.FanInMean = float64(len(touched)) / float64(max(1, inner))
	return m
}

func ratio(a, b uint64) float64 { return float64(a) / float64(max(1, b)) }

// innerNodes marks the nodes that are subtrees and returns the sum of their bytes.
func innerNodes(t *topic.Table, nodes int) (inner []bool, bytes uint64) {
	inner = make([]bool, nodes)
	below := make([]uint64, nodes)
	for id := nodes - 1; id > 0; id-- { // a child has a greater id than its parent
		node := topic.ID(id)
		_, b, _ := t.Stats(node)
		below[id] += b
		if t.Depth(node) > 2 {
			up := t.Parent(node)
			inner[up] = true
			below[up] += below[id]
		}
		if inner[id] {
			bytes += below[id]
		}
	}
	return inner, bytes
}

// touches returns a sorted list of pairs node<<32 | store: each subtree with each store that holds
// a topic of it.
func touches(t *topic.Table, g *grouping, inner []bool) (pairs []uint64) {
	for id, s := range g.store {
		if s < 0 {
			continue
		}
		for v := topic.ID(id); t.Depth(v) >= 2; v = t.Parent(v) {
			if inner[v] {
				pairs = append(pairs, uint64(v)<<32|uint64(s))
			}
		}
	}
	slices.Sort(pairs)
	return slices.Compact(pairs)
}
