package plan

import (
	"cmp"
	"slices"
)

// volume is the content of one store of a plan.
type volume struct {
	reads  uint32
	weight uint64
}

// eachTopic calls visit for every topic at or below v, with the topic's own weight.
func (f *forest) eachTopic(v uint32, visit func(v uint32, weight uint64)) {
	if own := f.own(v); own.reads > 0 {
		visit(v, own.weight)
	}
	for _, k := range f.childNodes[f.first[v]:f.first[v+1]] {
		f.eachTopic(k.node, visit)
	}
}

// volumes returns what each store of a plan holds now. It visits the nodes of the rules, and
// children only where a rule spreads them.
func (f *forest) volumes(root uint32, p *Plan) []volume {
	list := make([]volume, p.Len())
	for _, r := range p.rules {
		id, ok := f.names.Lookup(r.Path)
		if !ok || int(id) >= len(f.reads) {
			continue
		}
		v := uint32(id)
		all := volume{f.reads[v], f.weight[v]}
		own := f.own(v)
		switch {
		case r.Kind == Exact:
			list[p.lookup(r.Path, len(r.Path), false)].sub(own)
			list[r.Stores[0]].add(own)
			continue
		case v != root:
			list[p.inherited(r.Path)].sub(all)
		}
		if r.Kind == Subtree {
			list[r.Stores[0]].add(all)
			continue
		}
		list[r.Stores[0]].add(own)
		for _, k := range f.childNodes[f.first[v]:f.first[v+1]] {
			part := jumpHash(f.hash(k.node, len(r.Path)), len(r.Stores))
			list[r.Stores[part]].add(volume{k.reads, k.weight})
		}
	}
	return list
}

// own returns the volume of v's own topic.
func (f *forest) own(v uint32) volume {
	own := volume{f.reads[v], f.weight[v]}
	for _, k := range f.childNodes[f.first[v]:f.first[v+1]] {
		own.sub(volume{k.reads, k.weight})
	}
	return own
}

func (s *volume) add(v volume) { s.reads, s.weight = s.reads+v.reads, s.weight+v.weight }

// sub may wrap around if the matching add comes later; the final sum is right.
func (s *volume) sub(v volume) { s.reads, s.weight = s.reads-v.reads, s.weight-v.weight }

// inheritIDs returns ids for the stores of a new plan, so that most bytes stay in a store with the
// same id. It matches the pairs of stores that share most bytes first. New stores without a match
// get the least ids that the old plan does not use.
func (f *forest) inheritIDs(root uint32, old, p *Plan) []uint32 {
	shared := make([]uint64, p.Len()*old.Len())
	f.eachTopic(root, func(v uint32, weight uint64) {
		name := f.name(v)
		shared[p.StoreOf(name)*old.Len()+old.StoreOf(name)] += weight
	})
	var pairs []int
	for i, weight := range shared {
		if weight > 0 {
			pairs = append(pairs, i)
		}
	}
	slices.SortFunc(pairs, func(a, b int) int {
		return cmp.Or(cmp.Compare(shared[b], shared[a]), cmp.Compare(a, b))
	})
	return match(pairs, old, p.Len())
}

// match gives the n new stores the ids of old ones in the order of pairs, using each id once. A
// pair is the new store's index times old.Len() plus the old store's index.
func match(pairs []int, old *Plan, n int) []uint32 {
	const none = MaxID + 1
	ids := make([]uint32, n)
	for i := range ids {
		ids[i] = none
	}
	taken := make([]bool, old.Len())
	for _, pair := range pairs {
		if to, from := pair/old.Len(), pair%old.Len(); ids[to] == none && !taken[from] {
			ids[to], taken[from] = old.ID(from), true
		}
	}
	next, used := uint32(0), old.ids
	for i := range ids {
		if ids[i] != none {
			continue
		}
		for len(used) > 0 && used[0] <= next {
			if used[0] == next {
				next++
			}
			used = used[1:]
		}
		ids[i] = next
		next++
	}
	return ids
}
