package plan

import (
	"cmp"
	"math/bits"
	"slices"
)

// maxListed is the greatest number of rules for one piece. Many small siblings are spread by a hash
// with a single rule instead, so that the size of a plan depends on its stores and not on its
// topics.
const maxListed = 8

// An item is not spread if it has more than hotFactor times the mean reads of the items, and more
// than 1/hotShare of the reads of a part. hotFactor is at most maxListed.
const (
	hotFactor = 4
	hotShare  = 4
)

// limit says which topics may be together in a piece.
type limit struct {
	cost   uint64 // greatest cost (reads * weight) of a piece
	weight uint64 // a piece up to this weight fits whatever it costs; less is not worth a store
}

func (l limit) fits(n uint32, weight uint64) bool {
	return cost(n, weight) <= l.cost || weight <= l.weight
}

// refKind says which topics a ref stands for.
type refKind uint8

const (
	refTopic refKind = iota // the topic of the node itself
	refTree                 // the node and all nodes below it
	refPart                 // one part of a spread over the node's subtree
)

// ref is one rule of a piece.
type ref struct {
	node  uint32
	part  uint16 // for refPart: which part
	parts uint16 // for refPart: number of parts
	kind  refKind
}

// piece is a set of topics that stay together. A greedy pass makes the pieces, and mergePieces
// makes stores of them.
type piece struct {
	weight uint64
	reads  uint32
	refs   []ref
}

// item is what a node has to put into pieces: its own topic, or what is left of a child's subtree.
type item struct {
	weight uint64
	reads  uint32
	ref    ref
}

// greedy cuts the tree of one partition into pieces that fit a limit, in one walk from the leaves
// up.
//
// A subtree that fits stays whole. Otherwise the node's own topic and the leftovers of its children
// are sorted by weight per read and put into pieces in that order. So heavy topics are separated
// from light ones, as in the best clustering without a tree. All pieces but the last are closed.
// The last and lightest one is the node's leftover and goes up, where it may join its siblings.
// What is left at the root is the partition's default piece.
type greedy struct {
	f         *forest
	limit     limit
	record    bool // collect the pieces, not only their number
	count     int
	pieces    []piece
	items     []item // stack with the items of all nodes that are being walked
	leftovers []item // stack with the leftovers of children that were split
}

// run walks the partition below root and returns the number of its pieces. If record is set, the
// pieces are in g.pieces.
func (g *greedy) run(root uint32, l limit, record bool) int {
	g.limit, g.record, g.count, g.pieces = l, record, 0, nil
	n, weight := g.split(root)
	if n > 0 || g.count == 0 {
		g.close(n, weight, ref{node: root, kind: refTree})
	}
	return g.count
}

// close makes a piece of a single ref.
func (g *greedy) close(n uint32, weight uint64, r ref) {
	g.count++
	if g.record {
		g.pieces = append(g.pieces, piece{weight, n, []ref{r}})
	}
}

// split closes pieces below v until the rest fits, and returns the rest. The rest exceeds the limit
// only if it cannot be cut. It is empty if a spread took everything.
func (g *greedy) split(v uint32) (n uint32, weight uint64) {
	n, weight = g.f.reads[v], g.f.weight[v]
	if g.limit.fits(n, weight) || n == 1 {
		return n, weight
	}
	base := len(g.items)
	g.collectItems(v)
	n, weight = g.fill(v, g.items[base:])
	g.items = g.items[:base]
	return n, weight
}

// collectItems pushes the items of v, sorted by weight per read.
func (g *greedy) collectItems(v uint32) {
	base, leftoverBase := len(g.items), len(g.leftovers)
	ownN, ownWeight := g.f.reads[v], g.f.weight[v]
	for _, k := range g.f.children(v) {
		ownN, ownWeight = ownN-k.reads, ownWeight-k.weight
		r := ref{node: k.node, kind: refTree}
		if g.limit.fits(k.reads, k.weight) || k.reads <= 1 {
			if k.reads > 0 {
				g.items = append(g.items, item{k.weight, k.reads, r})
			}
			continue
		}
		if n, weight := g.split(k.node); n > 0 {
			g.leftovers = append(g.leftovers, item{weight, n, r})
		}
	}
	if ownN > 0 {
		g.leftovers = append(g.leftovers, item{ownWeight, ownN, ref{node: v, kind: refTopic}})
	}
	g.merge(base, leftoverBase)
}

// merge sorts the leftovers of the current node and merges them into items[base:], which are
// sorted.
func (g *greedy) merge(base, leftoverBase int) {
	rest := g.leftovers[leftoverBase:]
	slices.SortFunc(rest, compareItems)
	i := len(g.items) - 1
	g.items = append(g.items, rest...)
	for to, j := len(g.items)-1, len(rest)-1; j >= 0; to-- {
		if i >= base && compareItems(g.items[i], rest[j]) > 0 {
			g.items[to], i = g.items[i], i-1
		} else {
			g.items[to], j = rest[j], j-1
		}
	}
	g.leftovers = g.leftovers[:leftoverBase]
}

func compareItems(a, b item) int {
	return cmp.Or(compareDensity(a.weight, a.reads, b.weight, b.reads),
		cmp.Compare(a.ref.node, b.ref.node))
}

// fill closes pieces of v's items in their order and returns the last piece, which stays open.
func (g *greedy) fill(v uint32, items []item) (n uint32, weight uint64) {
	start := 0
	for i, it := range items {
		if i > start && !g.limit.fits(n+it.reads, weight+it.weight) {
			if i-start > maxListed {
				return g.spread(v, items[start:])
			}
			g.closeItems(n, weight, items[start:i])
			start, n, weight = i, 0, 0
		}
		n, weight = n+it.reads, weight+it.weight
	}
	return n, weight
}

func (g *greedy) closeItems(n uint32, weight uint64, items []item) {
	g.count++
	if !g.record {
		return
	}
	refs := make([]ref, len(items))
	for i, it := range items {
		refs[i] = it.ref
	}
	g.pieces = append(g.pieces, piece{weight, n, refs})
}

// spread closes all remaining items of v as parts of about equal size. If there would be less than
// two parts, it returns the items as the rest.
func (g *greedy) spread(v uint32, items []item) (n uint32, weight uint64) {
	for _, it := range items {
		n, weight = n+it.reads, weight+it.weight
	}
	parts := g.parts(n, weight, len(items))
	if g.f.weighed {
		n, weight, items = g.closeHot(n, weight, items, parts)
		parts = g.parts(n, weight, len(items))
	}
	if parts < 2 {
		return n, weight
	}
	g.count += parts
	if !g.record {
		return 0, 0
	}
	at, pathLen := len(g.pieces), len(g.f.name(v))
	for i := range parts {
		g.pieces = append(g.pieces, piece{refs: []ref{{v, uint16(i), uint16(parts), refPart}}})
	}
	for _, it := range items {
		i := 0
		if it.ref.kind == refTree {
			i = jumpHash(g.f.hash(it.ref.node, pathLen), parts)
		}
		p := &g.pieces[at+i]
		p.reads, p.weight = p.reads+it.reads, p.weight+it.weight
	}
	return 0, 0
}

// closeHot makes a piece of each item that is read far more often than the others, and has a large
// share of the reads of a part. A hash would put it among them. closeHot returns the other items
// with their sums, and overwrites its argument.
func (g *greedy) closeHot(n uint32, weight uint64, items []item,
	parts int) (uint32, uint64, []item) {
	most := n / uint32(min(max(parts, 1)*hotShare, len(items)/hotFactor))
	rest := items[:0]
	for _, it := range items {
		if it.reads > most {
			g.close(it.reads, it.weight, it.ref)
			n, weight = n-it.reads, weight-it.weight
		} else {
			rest = append(rest, it)
		}
	}
	return n, weight, rest
}

// parts returns how many parts bring each part below the limit. Each of m parts costs 1/m² of the
// whole.
func (g *greedy) parts(n uint32, weight uint64, items int) int {
	m := sqrt(cost(n, weight)/max(1, g.limit.cost)) + 1
	if g.limit.weight > 0 {
		m = min(m, weight/g.limit.weight)
	}
	return int(min(m, uint64(items/2), MaxStores))
}

// sqrt returns the integer square root.
func sqrt(x uint64) uint64 {
	r := uint64(0)
	for b := uint64(1) << (bits.Len64(x) / 2); b > 0; b >>= 1 {
		if (r+b)*(r+b) <= x {
			r += b
		}
	}
	return r
}
