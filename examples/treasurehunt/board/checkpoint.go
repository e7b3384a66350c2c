package board

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// stateVersion names the encoding of a checkpoint. Numbers are little-endian.
//
//	header   the totals, u32 slots, u32 ranked players
//	IDs      u64 for each slot: the last ID
//	ranking  u32 slot, u32 score for each player, best first
//
// It has no trace of the tree's shape, so equal boards have equal bytes.
const stateVersion = "1"

type header struct {
	Totals        totals
	Slots, Ranked uint32
}

var le = binary.LittleEndian

// Encode writes the state of the board.
func (b *Board) Encode(w io.Writer) error {
	buffer, err := binary.Append(make([]byte, 0, 256<<10), le,
		header{b.totals, b.lastID.Len(), uint32(b.tree.Len())})
	flush := func() {
		if err == nil {
			_, err = w.Write(buffer)
		}
		buffer = buffer[:0]
	}
	put := func(word uint64) {
		if buffer = le.AppendUint64(buffer, word); len(buffer)+8 > cap(buffer) {
			flush()
		}
	}
	for slot := range b.lastID.Len() {
		put(*b.lastID.At(slot))
	}
	for e := range b.tree.From(1) {
		put(uint64(e.Score)<<32 | uint64(e.Player))
	}
	flush()
	return err
}

// decode reads a state into an empty board.
func (b *Board) decode(r io.Reader) error {
	var h header
	if err := binary.Read(r, le, &h); err != nil {
		return err
	}
	if h.Slots > game.MaxPlayers {
		return fmt.Errorf("the checkpoint has %d players, the limit is %d", h.Slots, game.MaxPlayers)
	}
	b.totals = h.Totals
	err := readWords(r, h.Slots, func(slot uint32, id uint64) { *b.lastID.At(slot) = id })
	if err != nil {
		return err
	}
	above := uint32(math.MaxUint32)
	err = readWords(r, h.Ranked, func(_ uint32, word uint64) {
		if slot, score := uint32(word), uint32(word>>32); slot < h.Slots && score <= above {
			b.tree.Add(slot, score)
			above = score
		}
	})
	if err == nil && b.tree.Len() != int(h.Ranked) {
		err = errors.New("the checkpoint does not have a ranking of different players")
	}
	return err
}

// readWords calls use for each of the next n numbers of 8 bytes.
func readWords(r io.Reader, n uint32, use func(index uint32, word uint64)) error {
	buffer := make([]byte, 64<<10)
	for i := uint32(0); i < n; {
		part := buffer[:8*min(n-i, uint32(len(buffer)/8))]
		if _, err := io.ReadFull(r, part); err != nil {
			return err
		}
		for ; len(part) > 0; part, i = part[8:], i+1 {
			use(i, le.Uint64(part))
		}
	}
	return nil
}

// Restorer returns what brings an empty board to the state at a position.
func (b *Board) Restorer() client.Restorer {
	return client.Restorer{
		Usable: func(c client.Checkpoint) bool { return c.Version == stateVersion },
		Load:   func(_ client.Checkpoint, state io.Reader) error { return b.decode(state) },
		Apply: func(m client.Message) error {
			b.apply(&m) // its frame is in the stream already
			return nil
		},
	}
}
