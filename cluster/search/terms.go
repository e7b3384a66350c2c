package search

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// MaxKey is the greatest length of Terms.Key. A payload is parsed once for each element.
const MaxKey = 16

// Terms are what a message must have to match. An empty term matches every message.
type Terms struct {
	Topic string   // a part of the topic
	Text  string   // a part of the payload, or of the key or value of a header
	Key   []string // a path in the payload, which is JSON. Elements of arrays have numbers
	// Value is the value at Key: a string without its quotes, or other JSON as it is written there.
	// So numbers of any size are compared exactly.
	Value *string
}

func (t *Terms) match(table *topic.Table, rec record.Record) bool {
	return (t.Topic == "" || strings.Contains(table.Name(topic.ID(rec.Topic())), t.Topic)) &&
		(t.Text == "" || t.hasText(rec)) && (len(t.Key) == 0 || t.hasKey(rec.Payload()))
}

func (t *Terms) hasText(rec record.Record) bool {
	return bytes.Contains(rec.Payload(), []byte(t.Text)) ||
		slices.ContainsFunc(rec.Headers(), func(h record.Header) bool {
			return strings.Contains(h.Key, t.Text) || strings.Contains(h.Value, t.Text)
		})
}

func (t *Terms) hasKey(value json.RawMessage) bool {
	// Parsing is slow. Without escapes, a payload that has the value has its very bytes.
	if t.Value != nil && !bytes.Contains(value, []byte(*t.Value)) && !slices.Contains(value, '\\') {
		return false
	}
	for _, key := range t.Key {
		if value = member(value, key); value == nil {
			return false
		}
	}
	text := string(value)
	if value[0] == '"' {
		_ = json.Unmarshal(value, &text) // member has checked it
	}
	return t.Value == nil || text == *t.Value
}

// member returns a member of an object or an element of an array, or nil if there is none.
func member(value json.RawMessage, key string) json.RawMessage {
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) == nil {
		return object[key]
	}
	var array []json.RawMessage
	i, err := strconv.ParseUint(key, 10, 31)
	if err != nil || json.Unmarshal(value, &array) != nil || int(i) >= len(array) {
		return nil
	}
	return array[i]
}
