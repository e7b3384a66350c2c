package board

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

var world, asia = game.Scopes[0], game.Scopes[2]

// event returns a position for 0 points, and otherwise an item.
func event(id uint64, player uint32, points uint16) game.Event {
	e := game.Event{ID: id, Time: int64(id), Player: player, Points: points, Kind: game.Item}
	if points == 0 {
		e.Kind = game.Position
	}
	return e
}

func message(e game.Event) *client.Message { return &client.Message{Payload: e.AppendBytes(nil)} }

// sorted is the oracle. It returns the ranking after events, and the number of different ones.
func sorted(scope game.Scope, events []game.Event) (ranking []rank.Entry, different int) {
	seen, scores, reached := map[game.Event]bool{}, map[uint32]uint32{}, map[uint32]int{}
	for seq, e := range events {
		if _, ok := scope.Slot(e.Player); !ok || seen[e] {
			continue
		}
		if seen[e] = true; e.Points > 0 {
			scores[e.Player] += uint32(e.Points)
			reached[e.Player] = seq
		}
	}
	for _, player := range slices.SortedFunc(maps.Keys(scores), func(a, b uint32) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), reached[a]-reached[b])
	}) {
		ranking = append(ranking, rank.Entry{Player: player, Score: scores[player]})
	}
	return ranking, len(seen)
}

func encoded(b *Board) []byte {
	var state bytes.Buffer
	_ = b.Encode(&state)
	return state.Bytes()
}

// TestAgainstSorting gives two boards the same events, of which some are sent again. One of them is
// restored from a checkpoint on the way.
func TestAgainstSorting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		scope := rapid.SampledFrom(game.Scopes).Draw(t, "scope")
		a, b, events := New(scope), New(scope), []game.Event(nil)
		for step, n := 1, rapid.IntRange(1, 300).Draw(t, "steps"); step <= n; step++ {
			e := event(uint64(step), rapid.Uint32Range(0, 200).Draw(t, "player"),
				rapid.Uint16Range(0, 3).Draw(t, "points"))
			if step > 1 && rapid.Bool().Draw(t, "again") {
				e = rapid.SampledFrom(events).Draw(t, "repeat")
			}
			events = append(events, e)
			a.preload(slices.Values([]client.Message{*message(e)}))
			a.apply(message(e))
			if b.apply(message(e)); step == n/2 {
				state := encoded(b)
				if b = New(scope); b.decode(bytes.NewReader(state)) != nil {
					t.Fatal("the checkpoint is refused")
				}
			}
		}
		want, different := sorted(scope, events)
		if got := slices.Collect(a.Ranking()); !slices.Equal(got, want) ||
			a.Events() != uint64(different) {
			t.Fatalf("%d events give %v, want %d and %v", a.Events(), got, different, want)
		}
		if !bytes.Equal(encoded(a), encoded(b)) {
			t.Fatal("the restored board differs")
		}
	})
}

func TestForeignMessagesAreIgnored(t *testing.T) {
	b := New(asia)
	for _, m := range []*client.Message{{}, {Payload: []byte("hello")}, message(event(1, 0, 5)),
		message(event(1, 1, game.MaxPoints+1)), message(event(1, game.MaxPlayers+5, 5)),
		{Topic: game.TickTopics + world.Name}} {
		b.preload(slices.Values([]client.Message{*m}))
		if b.apply(m) != nil || !bytes.Equal(encoded(b), encoded(New(asia))) {
			t.Fatalf("%q on %q has changed the board", m.Payload, m.Topic)
		}
	}
}

// ladder returns a board of Asia on which player 1+5*i has 1+i points.
func ladder(players int) *Board {
	b := New(asia)
	for i := range players {
		b.apply(message(event(uint64(1+i), uint32(1+5*i), uint16(1+i))))
	}
	return b
}

func TestFrame(t *testing.T) {
	b := ladder(150)
	f := b.apply(&client.Message{Topic: b.tick, Seq: 151})
	if f.Version != "151" || f.Events != 150 || f.Players != 150 || f.Time != 150 ||
		len(f.Top) != game.TopSize || f.Top[0] != [2]uint32{746, 150} || len(f.Finds) != maxFinds ||
		!slices.Contains(f.Finds, [4]uint32{746, 0, 0, 150}) {
		t.Errorf("the frame is %+v", f)
	}
	if f = b.apply(&client.Message{Topic: b.tick}); len(f.Finds) > 0 {
		t.Errorf("the next frame has the finds %v again", f.Finds)
	}
}

func TestPlaces(t *testing.T) {
	b := ladder(6)
	for request, want := range map[string]string{
		"26": `{"rank":1,"first":1,"near":[[26,6],[21,5],[16,4]]}` + "\n",
		"11": `{"rank":4,"first":2,"near":[[21,5],[16,4],[11,3],[6,2],[1,1]]}` + "\n",
		"31\n0 1 4000000001": `{"rank":0}` + "\n" + `{"rank":0}` + "\n" +
			`{"rank":6,"first":4,"near":[[11,3],[6,2],[1,1]]}` + "\n" + `{"rank":0}` + "\n",
		strings.Repeat("0 ", 9000): strings.Repeat(`{"rank":0}`+"\n", 9000),
		"1 me":                     `"me" is not the number of a player` + "\n",
	} {
		w := httptest.NewRecorder()
		b.servePlaces(w, httptest.NewRequest("POST", "/", strings.NewReader(request)))
		if got := w.Body.String(); got != want {
			t.Errorf("the places of %.40q are %.200s, want %.200s", request, got, want)
		}
	}
	line, m := make([]byte, 0, 256), message(event(7, 11, 1))
	must.NotAllocate(t, "a place", func() { b.appendPlace(line, 11) })
	must.NotAllocate(t, "an event", func() {
		m.Payload[0]++
		b.apply(m)
	})
}

// FuzzDecode checks that a checkpoint is refused, or gives a board whose own checkpoint is valid.
func FuzzDecode(f *testing.F) {
	words := []uint64{9, 9, 9, 7<<32 | 2, 7 << 32, 3<<32 | 1}
	var state bytes.Buffer
	must.Do(f, errors.Join(binary.Write(&state, le, header{Slots: 3, Ranked: 3}),
		binary.Write(&state, le, words)))
	must.Do(f, New(world).decode(bytes.NewReader(state.Bytes())))
	f.Add(state.Bytes())
	f.Fuzz(func(t *testing.T, state []byte) {
		b, again := New(world), New(world)
		if b.decode(bytes.NewReader(state)) != nil {
			return
		}
		must.Do(t, again.decode(bytes.NewReader(encoded(b))))
		if again.Summary(client.Position{}) != b.Summary(client.Position{}) {
			t.Error("the board has changed")
		}
		if New(world).decode(io.LimitReader(bytes.NewReader(encoded(b)), 100)) == nil {
			t.Error("half a checkpoint is accepted")
		}
	})
}
