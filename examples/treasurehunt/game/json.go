package game

import (
	"errors"
	"io"
	"math"
	"strconv"

	"github.com/go-faster/jx"
)

// AppendJSON appends the JSON form of an event, whose kind must be valid:
//
//	{"id":17,"time":1767225600000,"player":4711,"kind":"item","points":25,"x":310,"y":42}
func (e *Event) AppendJSON(b []byte) []byte {
	b = strconv.AppendUint(append(b, `{"id":`...), e.ID, 10)
	b = strconv.AppendInt(append(b, `,"time":`...), e.Time, 10)
	b = strconv.AppendUint(append(b, `,"player":`...), uint64(e.Player), 10)
	b = append(append(b, `,"kind":"`...), kindNames[e.Kind]...)
	b = strconv.AppendUint(append(b, `","points":`...), uint64(e.Points), 10)
	b = strconv.AppendUint(append(b, `,"x":`...), uint64(e.X), 10)
	b = strconv.AppendUint(append(b, `,"y":`...), uint64(e.Y), 10)
	return append(b, '}')
}

// JSONParser parses events without allocating. The zero value is ready to use.
type JSONParser struct{ d jx.Decoder }

// Parse parses the JSON form. Fields may come in any order, and unknown ones are ignored. It does
// not validate the event.
func (p *JSONParser) Parse(text []byte) (Event, error) {
	e := Event{Player: math.MaxUint32} // a missing player is not player 0
	p.d.ResetBytes(text)
	err := p.d.ObjBytes(func(d *jx.Decoder, key []byte) error { return e.parseField(d, key) })
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return Event{}, ErrCutShort
	case err != nil || p.d.Skip() != io.EOF:
		return Event{}, ErrSyntax
	}
	return e, nil
}

func (e *Event) parseField(d *jx.Decoder, key []byte) (err error) {
	switch string(key) {
	case "id":
		e.ID, err = number[uint64](d)
	case "time":
		e.Time, err = number[int64](d)
	case "player":
		e.Player, err = number[uint32](d)
	case "points":
		e.Points, err = number[uint16](d)
	case "x":
		e.X, err = number[uint16](d)
	case "y":
		e.Y, err = number[uint16](d)
	case "kind":
		var name []byte
		name, err = d.StrBytes()
		e.Kind = kindNamed(name)
	default:
		err = d.Skip()
	}
	return err
}

// number parses a whole number that is not negative. The methods of jx for this miss overflows:
// for UInt16, 65561 is 25.
func number[T uint16 | uint32 | uint64 | int64](d *jx.Decoder) (T, error) {
	raw, err := d.Raw()
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(string(raw), 10, 64)
	if err != nil || T(n) < 0 || uint64(T(n)) != n {
		return 0, ErrSyntax
	}
	return T(n), nil
}

// kindNamed returns 0 for an unknown name.
func kindNamed(name []byte) Kind {
	for kind, known := range kindNames {
		if string(name) == known {
			return Kind(kind)
		}
	}
	return 0
}
