package game

import (
	"encoding/binary"
	"errors"
)

// Kind says what a player has done.
type Kind uint8

// The kinds of events.
const (
	Position Kind = iota + 1 // has walked; gives no points
	Item                     // has picked up a treasure
	Scan                     // has scanned a code on a wall
)

var kindNames = [...]string{Position: "position", Item: "item", Scan: "scan"}

// Limits of an event.
const (
	MaxPoints = 1000
	CitySize  = 1000 // X and Y are less
)

// Event is something that a player has done.
type Event struct {
	// ID is higher than the ID of every earlier event of this player. An event that is sent again
	// keeps its ID, which is how a board recognizes it.
	ID     uint64
	Time   int64 // Unix time in milliseconds
	Player uint32
	Points uint16
	X, Y   uint16 // the place in the player's city
	Kind   Kind
}

// The reasons why an event is bad.
var (
	ErrCutShort   = errors.New("cut short")
	ErrTooLong    = errors.New("too long")
	ErrSyntax     = errors.New("not a JSON object with the fields of an event")
	ErrIncomplete = errors.New("id or time is missing or 0")
	ErrKind       = errors.New("the kind is not position, item or scan")
	ErrPoints     = errors.New("the points are not 0 for a position, or else 1 to 1000")
	ErrOffMap     = errors.New("x or y is not below 1000")
)

// Validate checks what can be checked without a clock and without knowing the players.
func (e *Event) Validate() error {
	switch {
	case e.ID == 0 || e.Time <= 0:
		return ErrIncomplete
	case e.Kind < Position || e.Kind > Scan:
		return ErrKind
	case e.Points > MaxPoints || (e.Kind == Position) != (e.Points == 0):
		return ErrPoints
	case e.X >= CitySize || e.Y >= CitySize:
		return ErrOffMap
	}
	return nil
}

// BinarySize is the size of an event's binary form. Messages in the stream have this form. Numbers
// are little-endian.
//
//	0        8        16       20       22   24   26     27
//	| ID     | Time   | Player | Points | X  | Y  | Kind |
const BinarySize = 27

var le = binary.LittleEndian

// AppendBytes appends the binary form.
func (e *Event) AppendBytes(b []byte) []byte {
	b = le.AppendUint64(b, e.ID)
	b = le.AppendUint64(b, uint64(e.Time))
	b = le.AppendUint32(b, e.Player)
	b = le.AppendUint16(b, e.Points)
	b = le.AppendUint16(b, e.X)
	b = le.AppendUint16(b, e.Y)
	return append(b, byte(e.Kind))
}

// ParseBytes parses the binary form. It does not validate the event.
func ParseBytes(b []byte) (Event, error) {
	switch {
	case len(b) < BinarySize:
		return Event{}, ErrCutShort
	case len(b) > BinarySize:
		return Event{}, ErrTooLong
	}
	return Event{ID: le.Uint64(b), Time: int64(le.Uint64(b[8:])), Player: le.Uint32(b[16:]),
		Points: le.Uint16(b[20:]), X: le.Uint16(b[22:]), Y: le.Uint16(b[24:]),
		Kind: Kind(b[26])}, nil
}
