package ingest

import (
	"bufio"
	"bytes"
	"io"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// Binary is the first byte of a connection with binary events. Each of them follows a byte with its
// length. Any other connection has an event in JSON on each line.
const Binary = 0

const (
	bufferBytes = 32 << 10
	maxLine     = 1 << 10 // of a longer line, only the beginning is kept
)

// reader cuts the bytes of a connection into events. A bad event does not affect the next one.
type reader struct {
	in     *bufio.Reader
	binary bool
	json   game.JSONParser
	frame  [255]byte
	cut    bool // the connection has ended within the last frame
}

func newReader(r io.Reader) *reader {
	in := bufio.NewReaderSize(r, bufferBytes)
	first, err := in.Peek(1)
	binary := err == nil && first[0] == Binary
	if binary {
		_, _ = in.Discard(1)
	}
	return &reader{in: in, binary: binary}
}

// next returns the bytes of the next event, which are valid until the next call. The last event of
// a connection may be incomplete.
func (r *reader) next() ([]byte, error) {
	if r.binary {
		return r.nextFrame()
	}
	return r.nextLine()
}

func (r *reader) nextFrame() ([]byte, error) {
	length, err := r.in.ReadByte()
	if err != nil {
		return nil, err
	}
	n, err := io.ReadFull(r.in, r.frame[:length])
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		r.cut, err = true, nil
	}
	return r.frame[:n], err
}

func (r *reader) nextLine() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if err == bufio.ErrBufferFull {
		line = bytes.Clone(line[:maxLine+1])
	}
	for err == bufio.ErrBufferFull {
		_, err = r.in.ReadSlice('\n')
	}
	if err == io.EOF && len(line) > 0 {
		err = nil
	}
	if n := len(line); n > 0 && line[n-1] == '\n' && n <= maxLine+1 {
		line = line[:n-1]
	}
	return line[:min(len(line), maxLine+1)], err
}

// parse parses what next has returned.
func (r *reader) parse(raw []byte) (game.Event, error) {
	switch {
	case r.cut:
		return game.Event{}, game.ErrCutShort
	case r.binary:
		return game.ParseBytes(raw)
	case len(raw) > maxLine:
		return game.Event{}, game.ErrTooLong
	}
	return r.json.Parse(raw)
}
