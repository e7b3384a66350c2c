package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gobwas/ws"
	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// feed does what page/feed.js does.
type feed struct {
	last  message
	rows  [][2]uint32
	place string
}

func (f *feed) receive(t rapid.TB, text []byte) {
	t.Helper()
	if bytes.HasPrefix(text, []byte(`{"rank":`)) {
		f.place = string(text)
		return
	}
	var m message
	if err := json.Unmarshal(text, &m); err != nil || m.Rows == nil || m.Finds == nil ||
		m.Base != "" && m.Base != f.last.Version {
		t.Fatalf("a page at version %q cannot use %q: %v", f.last.Version, text, err)
	}
	moved := map[uint32]bool{}
	for _, row := range m.Rows {
		moved[row[1]] = true
	}
	next := slices.DeleteFunc(slices.Clone(f.rows),
		func(row [2]uint32) bool { return m.Base == "" || moved[row[0]] })
	for _, row := range m.Rows {
		next = slices.Insert(next, min(int(row[0]), len(next)), [2]uint32{row[1], row[2]})
	}
	f.last, f.rows = m, next[:min(len(next), game.TopSize)]
}

// sorted returns the top after some finds of one point each.
func sorted(finds []uint32) (top [][2]uint32) {
	var score, reached [256]uint32
	for i, player := range finds {
		score[player]++
		reached[player] = uint32(i)
	}
	for player, points := range score {
		if points > 0 {
			top = append(top, [2]uint32{uint32(player), points})
		}
	}
	slices.SortFunc(top, func(a, b [2]uint32) int {
		return cmp.Or(cmp.Compare(b[1], a[1]), cmp.Compare(reached[a[0]], reached[b[0]]))
	})
	return top[:min(len(top), game.TopSize)]
}

func TestEveryVersionLeadsToTheNewestTop(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		players := rapid.SampledFrom([]uint32{200, 110, 4}).Draw(t, "players")
		var finds []uint32
		var u *update
		frames, rewound := []*game.Frame{{}}, 0 // the first is what a new viewer has
		for i, n := range rapid.SliceOfN(rapid.IntRange(-20, 300), 1, 8).Draw(t, "finds") {
			if n < 0 { // the board goes back, and then takes another way
				finds, rewound, n = finds[:max(0, len(finds)+n)], len(frames), random.IntN(-n)
			}
			for range n {
				finds = append(finds, random.Uint32N(players))
			}
			f := &game.Frame{Status: game.Status{Version: fmt.Sprint(i)}, Top: sorted(finds)}
			if frames, u = append(frames, f), newUpdate(f, u); random.IntN(4) == 0 {
				u = newUpdate(f, u)
			}
		}
		newest := frames[len(frames)-1]
		for i, had := range frames[:len(frames)-1] {
			e, page := u.since(had.Version), feed{last: message{Status: had.Status}, rows: had.Top}
			text := payloadOf(e.socket)
			if want := fmt.Sprintf("id: %s\ndata: %s\n\n", u.version, text); string(e.event) != want {
				t.Fatalf("the event is %q, want %q", e.event, want)
			}
			if page.receive(t, text); !slices.Equal(page.rows, newest.Top) {
				t.Fatalf("from frame %d: %v, want %v", i, page.rows, newest.Top)
			}
			if i >= rewound && page.last.Base != had.Version {
				t.Fatalf("from frame %d: a keyframe, although the board only went forward", i)
			}
		}
		if e := u.since(newest.Version); len(e.event)+len(e.socket) > 0 {
			t.Fatalf("a viewer who is up to date gets %q", e.event)
		}
	})
}

// Anybody can publish a frame: with a player twice, or in any order.
func TestListsThatNoBoardMakes(t *testing.T) {
	row := rapid.SampledFrom([][2]uint32{{0, 1}, {0, 2}, {1, 1}, {1, 2}, {2, 1}})
	rapid.Check(t, func(t *rapid.T) {
		var u *update
		var page feed
		for i, top := range rapid.SliceOf(rapid.SliceOfN(row, 0, 5)).Draw(t, "tops") {
			u = newUpdate(&game.Frame{Status: game.Status{Version: fmt.Sprint(i)}, Top: top}, u)
			e := u.since(page.last.Version)
			page.receive(t, payloadOf(e.socket))
			if !slices.Equal(page.rows, top) {
				t.Fatalf("the page has %v, want %v", page.rows, top)
			}
		}
	})
}

func readFrame(r io.Reader) (f ws.Frame, err error) {
	if f.Header, err = ws.ReadHeader(r); err == nil {
		f.Payload = make([]byte, f.Header.Length)
		_, err = io.ReadFull(r, f.Payload)
	}
	return f, err
}

// payloadOf returns the payload of a frame of WebSocket, or nil if it is not valid.
func payloadOf(frame []byte) []byte {
	if f, err := readFrame(bytes.NewReader(frame)); err == nil {
		return f.Payload
	}
	return nil
}
