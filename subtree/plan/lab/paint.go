package lab

import (
	"cmp"
	"slices"

	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

// largestStores is the number of stores that a Paint lists for their size alone.
const largestStores = 400

// split is the outcome of an algorithm, with the volumes of its stores.
type split struct {
	of     []int32 // the store of each node, or -1
	stores []Store
}

// Store is a store of a plan.
type Store struct {
	// Rank names the store by its largest topic: 0 if that is the largest of all, and so on. So a
	// store keeps its name, and its colour, in all plans in which this topic is its largest.
	Rank   int32  `json:"rank"`
	Bytes  uint64 `json:"bytes"`
	Topics int32  `json:"topics"`
}

func (t *tree) newSplit(from *compare.Split) *split {
	s := &split{of: from.Store, stores: make([]Store, from.Row.Stores)}
	for i, e := range t.entries {
		if !t.isTopic(int32(i)) {
			continue
		}
		store := &s.stores[s.of[e.node]]
		if store.Topics == 0 || t.rank[e.node] < store.Rank {
			store.Rank = t.rank[e.node]
		}
		store.Bytes += t.bytesOf(t.subtree(int32(i)))
		store.Topics++
	}
	return s
}

// Paint says in which stores the topics of each cell are. All lists but Stores have an item for
// each cell.
type Paint struct {
	Version int `json:"version"` // see Overview
	// Stores has those that Main refers to, and the largest of the first cell.
	Stores []Store `json:"stores"`
	// Main is the index in Stores of the store that has most bytes of the cell, or -1 if there are
	// no topics.
	Main []int32 `json:"main"`
	// Counts are the numbers of stores, and ReadBytes their sizes: what a reader of the cell reads.
	Counts    []int    `json:"counts"`
	ReadBytes []uint64 `json:"read_bytes"`
}

// reader finds the stores that spans of a tree touch.
type reader struct {
	*tree
	*split
	touched []int32
	share   []uint64 // by store: 1 + the bytes of the span in it, or 0 if it is not touched
}

func (t *tree) newReader(s *split) *reader {
	return &reader{tree: t, split: s, share: make([]uint64, len(s.stores))}
}

// read sets touched and share for a span, and returns the bytes of all touched stores.
func (r *reader) read(s span) (bytes uint64) {
	for _, store := range r.touched {
		r.share[store] = 0
	}
	r.touched = r.touched[:0]
	for i := s.lo; i < s.hi; i++ {
		if !r.isTopic(i) {
			continue
		}
		store := r.of[r.entries[i].node]
		if r.share[store] == 0 {
			r.touched, r.share[store] = append(r.touched, store), 1
			bytes += r.stores[store].Bytes
		}
		r.share[store] += r.bytesOf(span{i, i + 1})
	}
	return bytes
}

// main returns the touched store with the greatest share, or -1.
func (r *reader) main() int32 {
	main := int32(-1)
	for _, store := range r.touched {
		if main < 0 || r.share[store] > r.share[main] {
			main = store
		}
	}
	return main
}

// largest returns the largest of the touched stores.
func (r *reader) largest() []int32 {
	list := slices.Clone(r.touched)
	slices.SortFunc(list, func(a, b int32) int {
		return cmp.Or(cmp.Compare(r.stores[b].Bytes, r.stores[a].Bytes), cmp.Compare(a, b))
	})
	return list[:min(len(list), largestStores)]
}

func (t *tree) paint(cells []Cell, s *split) Paint {
	p, r := Paint{Stores: []Store{}}, t.newReader(s)
	places := map[int32]int32{-1: -1}
	list := func(store int32) int32 {
		if _, ok := places[store]; !ok {
			places[store] = int32(len(p.Stores))
			p.Stores = append(p.Stores, s.stores[store])
		}
		return places[store]
	}
	for i, c := range cells {
		p.ReadBytes = append(p.ReadBytes, r.read(c.span))
		p.Counts = append(p.Counts, len(r.touched))
		if i == 0 {
			for _, store := range r.largest() {
				list(store)
			}
		}
		p.Main = append(p.Main, list(r.main()))
	}
	return p
}
