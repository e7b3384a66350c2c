package board

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
)

const (
	neighbours = 2       // on each side of a player
	maxRequest = 4 << 20 // bytes
	lockStep   = 128     // players who are looked up at once; the processor waits meanwhile
)

// Summary describes a board at a position.
type Summary struct {
	Position client.Position `json:"position"`
	Events   uint64          `json:"events"`
	Ranking  string          `json:"ranking"` // see Digest
	State    string          `json:"state"`   // SHA-256 of what Encode writes
}

// Summary describes the board, which is at a position. It reads the whole board.
func (b *Board) Summary(at client.Position) Summary {
	state := sha256.New()
	_ = b.Encode(state) // a hash returns no error
	return Summary{at, b.totals.Events, Digest(b.Ranking()), hex.EncodeToString(state.Sum(nil))}
}

// Digest returns the SHA-256 of a ranking.
func Digest(ranking iter.Seq[rank.Entry]) string {
	h, word := sha256.New(), make([]byte, 0, 8)
	for e := range ranking {
		h.Write(le.AppendUint32(le.AppendUint32(word, e.Player), e.Score))
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Handle adds the routes of the leaderboard to a mux. They are for gateways and operators.
//
//	POST /world/places    numbers of players, separated by white space; answers a line for each
//	GET  /world/summary   a Summary; it stops the processor while it reads the board
func (l *Leaderboard) Handle(mux *http.ServeMux) {
	mux.HandleFunc("POST /"+l.scope.Name+"/places", l.servePlaces)
	mux.HandleFunc("GET /"+l.scope.Name+"/summary", func(w http.ResponseWriter, _ *http.Request) {
		l.mu.RLock()
		s := l.Summary(l.position)
		l.mu.RUnlock()
		_ = json.NewEncoder(w).Encode(s)
	})
}

func (b *Board) servePlaces(w http.ResponseWriter, r *http.Request) {
	players, err := readPlayers(http.MaxBytesReader(w, r.Body, maxRequest))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var lines []byte
	for some := range slices.Chunk(players, lockStep) {
		b.mu.RLock()
		for _, player := range some {
			lines = append(b.appendPlace(lines, player), '\n')
		}
		b.mu.RUnlock()
		if len(lines) >= 64<<10 {
			_, _ = w.Write(lines)
			lines = lines[:0]
		}
	}
	_, _ = w.Write(lines)
}

func readPlayers(body io.Reader) (players []uint32, err error) {
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	for field := range strings.FieldsSeq(string(text)) {
		player, err := strconv.ParseUint(field, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%.20q is not the number of a player", field)
		}
		players = append(players, uint32(player))
	}
	return players, nil
}

// appendPlace appends the rank of a player, and the players around them from the rank "first" on:
//
//	{"rank":2,"first":1,"near":[[17,90],[4711,85],[3,85],[12,40]]}
//
// A player without points on this board has only the rank 0.
func (b *Board) appendPlace(line []byte, player uint32) []byte {
	own := 0
	if slot, ok := b.scope.Slot(player); ok {
		own = b.tree.Rank(slot)
	}
	line = strconv.AppendInt(append(line, `{"rank":`...), int64(own), 10)
	if own == 0 {
		return append(line, '}')
	}
	first := max(1, own-neighbours)
	line = strconv.AppendInt(append(line, `,"first":`...), int64(first), 10)
	line = append(line, `,"near":[`...)
	var near [2*neighbours + 1][2]uint32
	for _, row := range b.rows(near[:0:own+neighbours-first+1], first) {
		line = strconv.AppendUint(append(line, '['), uint64(row[0]), 10)
		line = append(strconv.AppendUint(append(line, ','), uint64(row[1]), 10), "],"...)
	}
	return append(line[:len(line)-1], "]}"...)
}
