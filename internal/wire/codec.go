package wire

import (
	"fmt"
	"math"
	"unicode/utf8"
)

// appendString appends {u16 length, bytes}. If s is longer than the length field can express, it is
// shortened to the largest length. That is over every limit, so the receiver returns an error that
// names the field.
func appendString[S string | []byte](dst []byte, s S) []byte {
	n := min(len(s), math.MaxUint16)
	dst = le.AppendUint16(dst, uint16(n))
	return append(dst, s[:n]...)
}

// decoder reads the fields of a body. It keeps the first error; after it, all fields read as zero.
type decoder struct {
	b    []byte // whole body
	text string // if not empty, a copy of b that all decoded strings share
	off  int    // offset of the next field
	err  *Error // without the frame's name, which finish adds
}

// fail records an error unless there is one already.
func (d *decoder) fail(code Code, what string) {
	if d.err == nil {
		d.err = &Error{Code: code, Message: what}
	}
}

// take returns the next n bytes, or nil after an error.
func (d *decoder) take(n int) []byte {
	if d.err != nil {
		return nil
	}
	if n > len(d.b)-d.off {
		d.fail(CodeProtocol, "body is too short")
		return nil
	}
	d.off += n
	return d.b[d.off-n : d.off]
}

func (d *decoder) u8() uint8 {
	if b := d.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (d *decoder) u16() uint16 {
	if b := d.take(2); b != nil {
		return le.Uint16(b)
	}
	return 0
}

func (d *decoder) u32() uint32 {
	if b := d.take(4); b != nil {
		return le.Uint32(b)
	}
	return 0
}

func (d *decoder) u64() uint64 {
	if b := d.take(8); b != nil {
		return le.Uint64(b)
	}
	return 0
}

// zero reads n reserved bytes, which must be 0.
func (d *decoder) zero(n int) {
	for _, c := range d.take(n) {
		if c != 0 {
			d.fail(CodeProtocol, "reserved bytes are not zero")
		}
	}
}

// bytes reads {u16 length, bytes} and returns a view.
func (d *decoder) bytes(limit int, code Code, what string) []byte {
	n := int(d.u16())
	if d.err == nil && n > limit {
		d.fail(code, what+" too long")
	}
	return d.take(n)
}

// str reads a string of at most limit bytes. Errors have the given code and name the field what.
func (d *decoder) str(limit int, code Code, what string) string {
	b := d.bytes(limit, code, what)
	if !utf8.Valid(b) {
		d.fail(code, what+" is not UTF-8")
		return ""
	}
	if d.text != "" && len(b) > 0 {
		return d.text[d.off-len(b) : d.off]
	}
	return string(b)
}

// name is like str, for strings that must not be empty.
func (d *decoder) name(limit int, code Code, what string) string {
	s := d.str(limit, code, what)
	if s == "" {
		d.fail(code, what+" is empty")
	}
	return s
}

// count reads a u16 number of items of at least size bytes each. It checks that the body has room
// for them, so that the caller can allocate the list.
func (d *decoder) count(limit, size int, code Code, what string) int {
	n := int(d.u16())
	switch {
	case d.err != nil:
	case n > limit:
		d.fail(code, "too many "+what)
		d.err.Detail = uint64(limit)
	case n*size > len(d.b)-d.off:
		d.fail(CodeProtocol, "more "+what+" than the body can hold")
	default:
		return n
	}
	return 0
}

// rest returns the remaining bytes.
func (d *decoder) rest() []byte { return d.take(len(d.b) - d.off) }

// finish returns v, the decoded body of a frame, or the decoder's error.
func finish[T any](d *decoder, frame string, v T) (T, error) {
	if err := d.finish(frame); err != nil {
		var zero T
		return zero, err
	}
	return v, nil
}

// finish returns the first error. It is an error if there are bytes after the last field.
func (d *decoder) finish(frame string) error {
	if d.err == nil && d.off < len(d.b) {
		d.fail(CodeProtocol, "bytes after the last field")
	}
	if d.err == nil {
		return nil
	}
	e := *d.err
	e.Message = fmt.Sprintf("%s: %s at byte %d of the body", frame, e.Message, d.off)
	return &e
}
