package httpapi

import (
	"encoding/base64"
	"unicode/utf8"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// Event is the data of a "message" event.
type Event struct {
	Seq uint64 `json:"seq"`
	// Position is what clients should store instead of Seq. It stays valid if the stream is
	// restored from a backup.
	Position branch.Position `json:"position"`

	Time  Time   `json:"time"`
	Topic string `json:"topic"`
	Size  int    `json:"size"` // of the payload, in bytes
	// Payload is set if the payload is UTF-8. Otherwise PayloadBase64 is set.
	Payload       *string `json:"payload,omitempty"`
	PayloadBase64 *string `json:"payload_base64,omitempty"`
	// Truncated is true if only the beginning of the payload was requested.
	Truncated bool `json:"truncated,omitempty"`
	MessageHeaders
}

func newEvent(table *topic.Table, l branch.Lineage, rec record.Record) *Event {
	return newPreview(table, l, rec, len(rec))
}

// newPreview returns an event with at most so many bytes of the payload.
func newPreview(table *topic.Table, l branch.Lineage, rec record.Record, bytes int) *Event {
	payload := rec.Payload()
	ev := &Event{
		Seq:       rec.Seq(),
		Position:  l.Position(rec.Seq()),
		Time:      Time(rec.Time()),
		Topic:     table.Name(topic.ID(rec.Topic())),
		Size:      len(payload),
		Truncated: len(payload) > bytes,
	}
	if bytes = min(bytes, len(payload)); utf8.Valid(payload) {
		for ev.Truncated && !utf8.RuneStart(payload[bytes]) {
			bytes--
		}
		ev.Payload = new(string(payload[:bytes]))
	} else {
		ev.PayloadBase64 = new(base64.StdEncoding.EncodeToString(payload[:bytes]))
	}
	for _, h := range rec.Headers() {
		ev.AddHeader(h.Key, h.Value)
	}
	return ev
}

// MessageHeaders are the headers of a message in JSON, whose strings must be UTF-8.
type MessageHeaders struct {
	Headers       map[string]string `json:"headers,omitempty"`
	HeadersBase64 map[string][]byte `json:"headers_base64,omitempty"` // the other values
}

// AddHeader adds a header. It replaces an earlier one with the same key.
func (m *MessageHeaders) AddHeader(key, value string) {
	if m.Headers == nil {
		m.Headers, m.HeadersBase64 = map[string]string{}, map[string][]byte{}
	}
	if utf8.ValidString(value) {
		m.Headers[key] = value
		delete(m.HeadersBase64, key)
	} else {
		m.HeadersBase64[key] = []byte(value)
		delete(m.Headers, key)
	}
}
