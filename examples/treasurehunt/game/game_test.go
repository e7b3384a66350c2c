package game

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
)

var good = Event{ID: 17, Time: 1767225600000, Player: 4711, Kind: Item, Points: 25, X: 310, Y: 42}

const goodJSON = `{"id":17,"time":1767225600000,"player":4711,"kind":"item","points":25,` +
	`"x":310,"y":42}`

func parseJSON(text []byte) (Event, error) { return new(JSONParser).Parse(text) }

// with returns goodJSON with more fields.
func with(fields string) string { return strings.TrimSuffix(goodJSON, "}") + "," + fields + "}" }

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := rapid.Make[Event]().Draw(t, "event")
		if got, err := ParseBytes(e.AppendBytes(nil)); got != e || err != nil {
			t.Fatalf("binary: %+v, %v", got, err)
		}
		e.Kind, e.Time = Position+e.Kind%3, e.Time&math.MaxInt64
		if got, err := parseJSON(e.AppendJSON(nil)); got != e || err != nil {
			t.Fatalf("JSON: %+v, %v", got, err)
		}
	})
}

func TestFormsAreAsDocumented(t *testing.T) {
	e := Event{ID: 0x0706050403020100, Time: 0x0f0e0d0c0b0a0908, Player: 0x13121110,
		Points: 0x1514, X: 0x1716, Y: 0x1918, Kind: 0x1a} // each byte is its offset
	const want = "000102030405060708090a0b0c0d0e0f101112131415161718191a"
	if got := hex.EncodeToString(e.AppendBytes(nil)); got != want {
		t.Errorf("binary: %s", got)
	}
	if Position != 1 || Item != 2 || Scan != 3 {
		t.Error("the numbers of the kinds have changed")
	}
	if got := string(good.AppendJSON(nil)); got != goodJSON {
		t.Errorf("JSON: %s", got)
	}
}

func TestValidate(t *testing.T) {
	for fields, want := range map[string]error{
		`"id":1,"time":1,"points":1000,"x":999,"y":999`: nil,

		`"kind":"scan","points":1`:     nil,
		`"kind":"position","points":0`: nil,
		`"kind":"position","points":1`: ErrPoints,
		`"points":0`:                   ErrPoints,
		`"points":1001`:                ErrPoints,
		`"id":0`:                       ErrIncomplete,
		`"time":0`:                     ErrIncomplete,
		`"kind":""`:                    ErrKind,
		`"kind":"Item"`:                ErrKind,
		`"x":1000`:                     ErrOffMap,
		`"y":1000`:                     ErrOffMap,
	} {
		e, err := parseJSON([]byte(with(fields)))
		if got := e.Validate(); got != want || err != nil {
			t.Errorf("%s: %v, %v; want %v", fields, got, err, want)
		}
	}
	for e, want := range map[Event]error{ // only the binary form can have these
		{ID: 1, Time: 1, Points: 1, Kind: Scan + 1}: ErrKind,
		{ID: 1, Time: -1, Kind: Position}:           ErrIncomplete,
	} {
		if got := e.Validate(); got != want {
			t.Errorf("%+v: %v, want %v", e, got, want)
		}
	}
}

// oddJSON has texts that are refused, or else mean the event good.
var oddJSON = map[string]error{
	" " + goodJSON + "\r\n":                        nil,
	with(`"x" : 1 , "\u0078" :	310 , "X":1`):       nil, // the last one counts
	with(`"kind":"\u0069tem"`):                     nil,
	with(`"a":[{"id":1},null,-1.5e3,"\"}"],"b":0`): nil,

	with(`"a":` + strings.Repeat("[", 400) + strings.Repeat("]", 400)): nil,
	with(`"a":` + strings.Repeat("[", 20_000)):                         ErrSyntax,

	// The integer methods of jx let the first four wrap around.
	with(`"points":65561,"a":0`):        ErrSyntax,
	with(`"player":10000000000`):        ErrSyntax,
	with(`"id":30000000000000000000`):   ErrSyntax,
	with(`"time":21000000000000000000`): ErrSyntax,
	with(`"time":9223372036854775808`):  ErrSyntax,
	with(`"y":65536`):                   ErrSyntax,
	with(`"x":01`):                      ErrSyntax,
	with(`"x":1.0`):                     ErrSyntax,
	with(`"x":1e2`):                     ErrSyntax,
	with(`"x":-1`):                      ErrSyntax,
	with(`"time":-1`):                   ErrSyntax,
	with(`"time":+1`):                   ErrSyntax,
	with(`"x":"1"`):                     ErrSyntax,
	with(`"x":null`):                    ErrSyntax,
	with(`"kind":null`):                 ErrSyntax,
	with(`"a":[1,]`):                    ErrSyntax,
	with(``):                            ErrSyntax,
	goodJSON + goodJSON:                 ErrSyntax,
	goodJSON + "\x00":                   ErrSyntax,
	goodJSON + `"`:                      ErrSyntax,
	"\ufeff" + goodJSON:                 ErrSyntax,
	"null":                              ErrSyntax,
	"\r":                                ErrCutShort,
}

func TestOddJSON(t *testing.T) {
	var p JSONParser // an error must leave nothing behind in it
	for text, want := range oddJSON {
		if e, err := p.Parse([]byte(text)); err != want || (err == nil && e != good) {
			t.Errorf("%.150q: %+v, %v; want %v", text, e, err, want)
		}
	}
}

func TestEveryPrefixIsCutShort(t *testing.T) {
	for whole, parse := range map[string]func([]byte) (Event, error){
		goodJSON: parseJSON, string(good.AppendBytes(nil)): ParseBytes} {
		for n := range len(whole) {
			if _, err := parse([]byte(whole[:n])); err != ErrCutShort {
				t.Errorf("%q: %v", whole[:n], err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(good.AppendBytes(nil))
	f.Add(append(good.AppendBytes(nil), 0))
	f.Add([]byte("{}"))
	for text := range oddJSON {
		f.Add([]byte(text[:min(len(text), 1024)]))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := ParseBytes(b)
		if (err == nil) != (len(b) == BinarySize) ||
			err == nil && !bytes.Equal(e.AppendBytes(nil), b) {
			t.Fatalf("binary: %+v, %v", e, err)
		}
		if e, err = parseJSON(b); err != nil {
			return
		}
		var fields map[string]json.RawMessage // a struct would match keys in any case
		must.Do(t, json.Unmarshal(b, &fields))
		want, kind := Event{Player: math.MaxUint32}, ""
		for key, to := range map[string]any{"id": &want.ID, "time": &want.Time, "kind": &kind,
			"player": &want.Player, "points": &want.Points, "x": &want.X, "y": &want.Y} {
			if value, ok := fields[key]; ok {
				must.Do(t, json.Unmarshal(value, to))
			}
		}
		want.Kind = Kind(slices.Index([]string{"position", "item", "scan"}, kind) + 1)
		if e != want {
			t.Fatalf("JSON: %+v, want %+v", e, want)
		}
	})
}

func TestNothingAllocates(t *testing.T) {
	var p JSONParser
	text, b := []byte(with(`"id":18446744073709551615,"a":[{"b":"c"}]`)), make([]byte, 0, 200)
	must.NotAllocate(t, "parsing and encoding", func() {
		e, err := p.Parse(text)
		must.Do(t, err)
		e, err = ParseBytes(e.AppendBytes(b))
		must.Do(t, err)
		e.AppendJSON(AppendTopic(b, e.Player))
	})
}

func TestTopicsAndScopesAgree(t *testing.T) {
	if got := string(AppendTopic(nil, 304_700)); got != "hunt/europe/berlin/player-4700" {
		t.Errorf("the topic is %s", got)
	}
	if _, err := ScopeNamed("berlin"); err == nil {
		t.Error("a city has a board")
	}
	for _, s := range Scopes {
		filter, err := topic.ParseFilter(s.Filter)
		must.Do(t, err)
		named, _ := ScopeNamed(s.Name)
		if _, ok := s.Slot(s.Player(MaxPlayers)); ok || named != s {
			t.Errorf("%s has a player beyond the last (%v), or its name gives %v", s.Name, ok, named)
		}
		if slices.ContainsFunc([]string{DeadTopic, TickTopics + s.Name, FrameTopics + s.Name},
			filter.Match) {
			t.Errorf("%s matches more than events", s.Filter)
		}
		for _, from := range []uint32{0, playerTopics - 50, MaxPlayers - 100} {
			for p := from; p < from+100; p++ {
				name := string(AppendTopic(nil, p))
				must.Do(t, topic.Validate(name))
				slot, ok := s.Slot(p)
				if ok != filter.Match(name) || ok && s.Player(slot) != p {
					t.Fatalf("%s: player %d with topic %s has slot %d, %v", s.Name, p, name, slot, ok)
				}
			}
		}
	}
}
