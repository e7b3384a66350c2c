package load

import (
	"github.com/cantus-bus/cantus/internal/dataset"
)

// events generates payloads like those of game clients: small JSON objects that differ in a few
// fields. So they compress as well as such a stream.
type events struct {
	rng dataset.Rand
	buf []byte
}

var eventTypes = [...]string{"move", "dig", "found", "trade", "chat", "join", "leave", "score"}

// eventFields follows the type of an event. next replaces its zeros.
const eventFields = `","player":"p0000000","team":"t000","x":4000,"y":1000` +
	`,"score":10000,"at":1767225600000,"note":"`

// eventStarts has for each type the event up to its note.
var eventStarts = func() (starts [len(eventTypes)]string) {
	for i, name := range eventTypes {
		starts[i] = `{"type":"` + name + eventFields
	}
	return starts
}()

// digits has the decimal digits of each number below 1000, in reverse order.
var digits = func() (d [1000][3]byte) {
	for i := range d {
		d[i] = [3]byte{'0' + byte(i%10), '0' + byte(i/10%10), '0' + byte(i/100)}
	}
	return d
}()

// next returns an event of exactly size bytes, cut or padded as needed. It is valid until the next
// call.
func (e *events) next(size int) []byte {
	bits := e.rng.Next()
	b := append(e.buf[:0], eventStarts[bits&7]...)
	f := (*[len(eventFields)]byte)(b[len(b)-len(eventFields):])
	player, x, at := e.rng.Next(), e.rng.Next(), e.rng.Next()
	*(*[3]byte)(f[13:]) = digits[player%1000]
	*(*[3]byte)(f[16:]) = digits[player/1000%1000]
	f[19] = '0' + byte(player/1e6%10)
	*(*[3]byte)(f[31:]) = digits[bits>>3%1000]
	*(*[3]byte)(f[41:]) = digits[x%1000]
	*(*[3]byte)(f[50:]) = digits[bits>>24%1000]
	*(*[3]byte)(f[63:]) = digits[bits>>40%1000]
	f[66] = '0' + byte(bits>>40/1000%10)
	*(*[3]byte)(f[81:]) = digits[at%1000]
	copy(f[84:], digits[at/1000%1000][:2])
	if room := size - len(b) - 2; room > 0 {
		b = e.appendWords(b, room)
	}
	b = append(b, `"}`...)
	e.buf = b
	return b[:size:size]
}

var notes = [...]string{"gold ", "under ", "the ", "old ", "oak ", "north ", "of ", "river ",
	"stone ", "map ", "near ", "a ", "key ", "two ", "steps ", "from "}

// appendWords appends n bytes of text that needs no escapes in JSON.
func (e *events) appendWords(b []byte, n int) []byte {
	end := len(b) + n
	for len(b) < end {
		for bits := e.rng.Next(); bits != 0 && len(b) < end; bits >>= 4 {
			b = append(b, notes[bits&15]...)
		}
	}
	return b[:end]
}
