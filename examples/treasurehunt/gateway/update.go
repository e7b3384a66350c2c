package gateway

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/gobwas/ws"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// message is what a browser gets at a tick. To apply it, the browser removes the players of the
// rows from its list, inserts each row at its index, and cuts the list to game.TopSize.
type message struct {
	game.Status
	Base string      `json:"base"` // the version that it changes; empty for a keyframe
	Rows [][3]uint32 `json:"rows"` // index, player, score
}

// apply returns the list that a browser makes of the one that it has.
func (m *message) apply(top [][2]uint32) [][2]uint32 {
	top = slices.DeleteFunc(slices.Clone(top), func(old [2]uint32) bool {
		return slices.ContainsFunc(m.Rows, func(row [3]uint32) bool { return row[1] == old[0] })
	})
	for _, row := range m.Rows {
		top = slices.Insert(top, min(int(row[0]), len(top)), [2]uint32{row[1], row[2]})
	}
	return top[:min(len(top), game.TopSize)]
}

// remembered is the number of earlier frames from which a viewer can get a delta.
const remembered = 40

// update is a frame with its encodings. Each is made when the first viewer needs it, and then
// serves all. Usually that is one delta for each tick, and the keyframe if somebody is new.
type update struct {
	version  string
	frames   []*game.Frame // the newest one, and those before it
	keyframe func() encoded
	deltas   map[string]func() encoded // by the version that a viewer has
}

// encoded is a message in both protocols.
type encoded struct{ event, socket []byte }

// newUpdate returns the update for a frame. before may be nil.
func newUpdate(f *game.Frame, before *update) *update {
	from := func(base *game.Frame) func() encoded {
		return sync.OnceValue(func() encoded { return encode(f, base) })
	}
	u := &update{version: f.Version, frames: []*game.Frame{f}, keyframe: from(&game.Frame{}),
		deltas: map[string]func() encoded{}}
	if before != nil {
		u.frames = append(u.frames, before.frames[:min(len(before.frames), remembered)]...)
	}
	for _, base := range u.frames[1:] {
		u.deltas[base.Version] = from(base)
	}
	return u
}

// encode encodes the difference between two frames. Players whose score is the same keep their
// order among each other. So only the others are sent, however far they have pushed the rest.
func encode(f, base *game.Frame) encoded {
	m := message{Status: f.Status, Base: base.Version, Rows: [][3]uint32{}}
	known := make(map[[2]uint32]bool, len(base.Top))
	for _, row := range base.Top {
		known[row] = true
	}
	for i, row := range f.Top {
		if !known[row] {
			m.Rows = append(m.Rows, [3]uint32{uint32(i), row[0], row[1]})
		}
	}
	if base.Version != "" && !slices.Equal(m.apply(base.Top), f.Top) {
		return encode(f, &game.Frame{}) // the board went back, and a delta cannot say who has left
	}
	if m.Finds == nil {
		m.Finds = [][4]uint32{} // the page expects a list
	}
	text, _ := json.Marshal(m) // has only numbers and text
	return encoded{
		event:  fmt.Appendf(nil, "id: %s\ndata: %s\n\n", f.Version, text),
		socket: ws.MustCompileFrame(ws.NewTextFrame(text)),
	}
}

// since returns what a viewer needs who has a version: nothing, a delta or the keyframe.
func (u *update) since(version string) encoded {
	if version == u.version {
		return encoded{}
	}
	if delta := u.deltas[version]; delta != nil {
		return delta()
	}
	return u.keyframe()
}
