package httpapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/cantus-bus/cantus/internal/record"
)

// PublishLine is one message of the body of POST /v1/publish. It has either Payload or
// PayloadBase64.
type PublishLine struct {
	Topic         string            `json:"topic"`
	Payload       *string           `json:"payload,omitempty"`
	PayloadBase64 *string           `json:"payload_base64,omitempty"`
	Headers       map[string]string `json:"headers,omitempty"`
	HeadersBase64 map[string][]byte `json:"headers_base64,omitempty"`

	payload []byte // decoded
}

// parseLine decodes a line that has exactly one JSON object. It refuses text after the object,
// which would be lost, and bytes that are not UTF-8, which the decoder would replace.
func parseLine(line []byte) (l PublishLine, err error) {
	if !utf8.Valid(line) {
		return l, badRequest("not UTF-8: send binary payloads as payload_base64")
	}
	dec := json.NewDecoder(bytes.NewReader(line))
	dec.DisallowUnknownFields()
	err = dec.Decode(&l)
	var wrong *json.UnmarshalTypeError
	switch {
	case errors.As(err, &wrong) && wrong.Field == "payload":
		return l, badRequest(
			"payload is not a string but %s: write JSON as a string, or as payload_base64",
			wrong.Value)
	case errors.As(err, &wrong):
		return l, badRequest("unexpected %s%s: want one JSON object per line, as in %s",
			wrong.Value, in(wrong.Field), exampleLine)
	case err != nil:
		return l, badRequest("%v: want one JSON object per line, as in %s", err, exampleLine)
	}
	if rest := bytes.TrimSpace(line[dec.InputOffset():]); len(rest) > 0 {
		return l, badRequest("%.20q follows the object: want one message per line", rest)
	}
	return l, cmp.Or(l.decodePayload(), l.mergeHeaders())
}

// mergeHeaders adds HeadersBase64 to Headers.
func (l *PublishLine) mergeHeaders() error {
	for key, value := range l.HeadersBase64 {
		if _, twice := l.Headers[key]; twice {
			return badRequest("header %q is in headers and in headers_base64: want it once", key)
		}
		if l.Headers == nil {
			l.Headers = map[string]string{}
		}
		l.Headers[key] = string(value)
	}
	return nil
}

const exampleLine = `{"topic":"a/b","payload":"text"}`

func in(field string) string {
	if field == "" {
		return ""
	}
	return " in " + field
}

func (l *PublishLine) decodePayload() (err error) {
	switch {
	case l.Payload != nil && l.PayloadBase64 != nil:
		return badRequest("both payload and payload_base64 are set: want one of them")
	case l.PayloadBase64 != nil:
		if l.payload, err = base64.StdEncoding.DecodeString(*l.PayloadBase64); err != nil {
			return badRequest("payload_base64: %v", err)
		}
	case l.Payload != nil:
		l.payload = []byte(*l.Payload)
	default:
		return badRequest(`payload is missing: for an empty message, set "payload":""`)
	}
	return nil
}

// headers returns the headers sorted by key, so that equal lines are encoded to equal bytes.
func (l *PublishLine) headers() []record.Header {
	out := make([]record.Header, 0, len(l.Headers))
	for _, k := range slices.Sorted(maps.Keys(l.Headers)) {
		out = append(out, record.Header{Key: k, Value: l.Headers[k]})
	}
	return out
}

// inLine returns the error of a message with the number of its line.
func (p *Problem) inLine(line int) *Problem {
	q := *p
	q.Line, q.Message = line, fmt.Sprintf("line %d: %s", line, p.Message)
	return &q
}
