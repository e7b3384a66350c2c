package rank

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// oracle ranks by sorting.
type oracle struct {
	scores  []uint32 // by player
	reached []int    // by player: the number of the change that gave the score
	changes int
}

func (o *oracle) add(player, points uint32) {
	o.changes++
	score := uint32(min(uint64(o.scores[player])+uint64(points), math.MaxUint32))
	if score != o.scores[player] {
		o.scores[player], o.reached[player] = score, o.changes
	}
}

func (o *oracle) ranking() (list []Entry) {
	for player, score := range o.scores {
		if score > 0 {
			list = append(list, Entry{uint32(player), score})
		}
	}
	slices.SortFunc(list, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(b.Score, a.Score), o.reached[a.Player]-o.reached[b.Player])
	})
	return list
}

type failer interface{ Fatalf(string, ...any) }

// compare checks all answers of the tree, and its invariants.
func (o *oracle) compare(t failer, tree *Tree) {
	want := o.ranking()
	if got := slices.Collect(tree.From(1)); !slices.Equal(got, want) || tree.Len() != len(want) {
		t.Fatalf("the %d players are not the %d that sorting gives", len(got), len(want))
	}
	for i, e := range want {
		if got := tree.Rank(e.Player); got != i+1 {
			t.Fatalf("player %d has rank %d, want %d", e.Player, got, i+1)
		}
		for first := range tree.From(i + 1) {
			if first != e {
				t.Fatalf("rank %d is %v, want %v", i+1, first, e)
			}
			break
		}
	}
	if player := slices.Index(o.scores, 0); player >= 0 && tree.Rank(uint32(player)) != 0 ||
		tree.Rank(math.MaxUint32) != 0 || slices.Collect(tree.From(len(want)+1)) != nil {
		t.Fatalf("somebody without a score has a rank")
	}
	above := uint32(math.MaxUint32)
	for place, id := range tree.ids {
		scores := tree.leaf(place).scores[:]
		if tree.places[id] != uint32(place) || tree.floors[place] > above ||
			!slices.IsSortedFunc(scores, func(a, b uint32) int { return cmp.Compare(b, a) }) {
			t.Fatalf("the leaf at %d breaks an invariant", place)
		}
		above = tree.floors[place]
	}
	// This bounds the memory: on average, a leaf is at least a third full.
	if most := 3*len(want)/leafSize + 2; len(tree.ids) > most {
		t.Fatalf("%d players take %d leaves, want at most %d", len(want), len(tree.ids), most)
	}
}

func newOracle(players int) *oracle {
	return &oracle{scores: make([]uint32, players), reached: make([]int, players)}
}

// TestAgainstSorting plays rounds with many or few ties, among all players or a few, in turn or at
// random. So leaves split and merge at their ends and in their middle.
func TestAgainstSorting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		players := rapid.SampledFrom([]int{3, leafSize + 1, 5 * leafSize}).Draw(t, "players")
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		tree, o := new(Tree), newOracle(players)
		for range rapid.IntRange(0, 5).Draw(t, "rounds") {
			most := rapid.SampledFrom([]uint32{1, 3, 50, 1e6, math.MaxUint32}).Draw(t, "points")
			among := rapid.SampledFrom([]int{players, players/4 + 1}).Draw(t, "among")
			inTurn := rapid.Bool().Draw(t, "in turn")
			for i := range 2 * players {
				player, points := uint32(r.IntN(among)), r.Uint32N(most)+uint32(min(1, i%100))
				if inTurn {
					player = uint32(i % among)
				}
				tree.Add(player, points)
				o.add(player, points)
			}
			o.compare(t, tree)
		}
	})
}

// TestManyLeaves has several groups in the root.
func TestManyLeaves(t *testing.T) {
	const players = 2 * groupSize * leafSize
	tree, o, r := new(Tree), newOracle(players), rand.New(rand.NewPCG(1, 2))
	for range 3 * players {
		player, points := r.Uint32N(players), 1+r.Uint32N(50)
		tree.Preload([]uint32{player, math.MaxUint32})
		tree.Add(player, points)
		o.add(player, points)
	}
	if o.compare(t, tree); len(tree.sums) < 3 {
		t.Errorf("the root has only %d groups", len(tree.sums))
	}
}
