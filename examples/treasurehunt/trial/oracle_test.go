package trial

import (
	"slices"
	"testing"

	"github.com/cantus-bus/cantus/examples/treasurehunt/board"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
	"github.com/cantus-bus/cantus/internal/leak"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// TestFaultsAreFound checks that the check can fail. Players 0, 5 and 10 have sent an event each.
func TestFaultsAreFound(t *testing.T) {
	sent := players.Result{FirstID: 100, Events: 3, Bad: 1}
	for name, c := range map[string]struct {
		stream, ranking []uint32 // players
		counted, dead   uint64
		lost, doubled   uint64
		equal           bool
	}{
		"no fault":         {[]uint32{5, 0, 5, 10}, []uint32{5, 0, 10}, 3, 2, 0, 0, true},
		"not stored":       {[]uint32{5, 0, 5}, []uint32{5, 0}, 2, 1, 1, 0, true},
		"not counted":      {[]uint32{5, 0, 10}, []uint32{5, 0}, 2, 1, 1, 0, false},
		"counted twice":    {[]uint32{5, 0, 5, 10}, []uint32{5, 0, 10}, 4, 1, 0, 1, true},
		"lost and doubled": {[]uint32{5, 0, 5}, []uint32{5, 0}, 3, 1, 1, 1, true},
		"wrong order":      {[]uint32{5, 0, 10}, []uint32{0, 5, 10}, 3, 1, 0, 0, false},
		"no dead letter":   {[]uint32{5, 0, 10}, []uint32{5, 0, 10}, 3, 0, 1, 0, true},
	} {
		o := &oracle{scores: map[uint32]standing{}, seen: []uint64{0}, dead: c.dead}
		for seq, player := range c.stream {
			e := game.Event{ID: uint64(100 + player/5), Player: player, Points: 7}
			o.add(e, uint64(seq), sent)
		}
		var ranking []rank.Entry
		for _, player := range c.ranking {
			ranking = append(ranking, rank.Entry{Player: player, Score: 7})
		}
		all := board.Summary{Events: c.counted, Ranking: board.Digest(slices.Values(ranking))}
		none := board.Summary{Ranking: board.Digest(slices.Values(ranking[:0]))}
		var r Result
		r.compare(o, sent, []board.Summary{all, all, none, none, none, none})
		if r.Lost != c.lost || r.Doubled != c.doubled || r.BoardEqual != c.equal {
			t.Errorf("%s: %d lost, %d doubled, equal: %t", name, r.Lost, r.Doubled, r.BoardEqual)
		}
	}
}
