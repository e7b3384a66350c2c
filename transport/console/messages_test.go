package console_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/must"
)

const markup = `<img src=x onerror="alert('x')"><script>alert(1)<`

func unhex(digits string) string {
	b, _ := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
	return string(b)
}

// payloads have how the console shows them.
var payloads = []struct {
	payload, shown string
}{
	{`{"id":18446744073709551615,"p":1.10,"s":"a,{\"","e":[]}`,
		"{\n  \"id\": 18446744073709551615,\n  \"p\": 1.10,\n" +
			"  \"s\": \"a,{\\\"\",\n  \"e\": []\n}"},
	{unhex("9b cfffffffffffffffff d38000000000000001 cd0100 cb3ff0000000000000 ca3fc00000 c0 ff" +
		"c4020a00 d505abcd de0001 d90161 c3 dc0000"),
		"[\n  18446744073709551615,\n  -9223372036854775807,\n  256,\n  1.0,\n  1.5,\n  null,\n" +
			"  -1,\n  bin(0a00),\n  ext5(abcd),\n  {\n    \"a\": true\n  },\n  []\n]"},
	{markup + "\r\n\u202e!%s", markup + "‹U+000D›\n‹U+202E›!%s"},
	{unhex("ddffffffff 00 25 27 41"), "000000  dd ff ff ff ff 00 25 27  ······%'\n000008  41"},
	{"-", "-"},
	{strings.Repeat("\x91", 1<<20-1) + "\n", "000000  91 91"},
}

// Payloads are shown truly, and each way to publish one again gives the same message.
func (s stage) testPayloads(t *testing.T) {
	n := startNode(t)
	producer, err := n.connect().Producer(t.Context(), client.ProducerOptions{})
	must.Do(t, err)
	p := s.open(t, n.url("/"))
	p.settled()
	for _, c := range payloads {
		ack, err := producer.PublishSync(t.Context(), "=1+1/\u202e"+markup, []byte(c.payload),
			client.Header{Key: "<b>", Value: markup + "\n"},
			client.Header{Key: "bin", Value: "\xff'"})
		must.Do(t, err)
		seq := ack.Seq
		same := func(way string) {
			t.Helper()
			seq++
			equal(t, "the message from "+way, n.content(seq), n.content(ack.Seq))
		}
		p.visit(fmt.Sprint("#/messages?seq=", ack.Seq))
		p.Await(js("text('.payload').slice(0, %v.length)", c.shown), c.shown)
		p.sees(".inspector", "=1+1/‹U+202E›"+markup)
		p.counts("#page :is(img, script, b)", 0)
		equal(t, "a bounded text", p.Eval("text('.payload').length < 30000"), "true")
		equal(t, "the copy is JSON", json.Valid([]byte(p.copies(".joined", "JSON"))), true)
		line := p.copies(".inspector", "cantus pub")
		equal(t, "a line of cantus pub", !strings.Contains(line, "curl "), true)
		s.shell(t, line)
		same("cantus pub")
		s.shell(t, p.copies(".inspector", "cURL"))
		same("cURL")
		if len(c.payload) == 1<<20 {
			p.click(".inspector", "Last")
			p.sees(".payload", "0ffff8  91 91 91 91 91 91 91 0a")
		}
		p.click(".inspector", "Edit and publish again")
		p.click("form", "Publish")
		p.sees("form [role=status]", "Published")
		same("the form")
	}
	p.visit("#/topics")
	p.click("#page", "CSV")
	p.Await(`saved.text().then(t => t.split('\r\n')[1].slice(0, 7))`, `"'=1+1"`)
}

// content returns the message at a seq, without its place and time.
func (n *node) content(seq uint64) string {
	var m map[string]any
	_, text := n.call(fmt.Sprint("/v1/messages/", seq), "")
	must.Do(n.t, json.Unmarshal([]byte(text), &m))
	for _, key := range []string{"seq", "position", "time"} {
		delete(m, key)
	}
	return fmt.Sprint(m)
}

func (s stage) testTailAndSearch(t *testing.T) {
	n := startNode(t)
	n.fill(2, order)
	front := startProxy(t, n)
	p := s.open(t, front.url+"#/messages?cap=25&filter=shop/paris/**")
	p.counts("tbody tr", 1)
	p.press("p")
	n.fill(600, order)
	p.sees("#page header", "paused, stream is 600 ahead")
	p.counts("tbody tr", 1)
	p.click("#page", "Resume")
	p.sees("#page header", "275 skipped")
	p.counts("tbody tr", 26)
	p.sees("tbody tr:first-child", "number 599.")

	// The gap leads to a search for what was skipped, of which a page has 100.
	p.click("tbody", "275 messages skipped")
	p.sees(".progress", "Stopped · shop/paris/**, seq 3 to 553, newest first")
	p.counts("tbody tr", 100)
	front.hold.Store(new("/v1/search"))
	p.click(".progress", "Next 100")
	p.click(".progress", "Stop")
	front.hold.Store(nil)
	p.click(".progress", "Continue")
	p.click(".progress", "Next 100")
	p.sees(".progress", "275 found in 100%")
	p.counts("tbody tr", 75)

	p.enter("key", "order.id")
	p.enter("value", fmt.Sprint(1<<53+5)) // a float cannot tell it from its neighbours
	p.click("form", "Search")
	p.counts("tbody tr", 1)
	p.click("tbody", "8")
	p.sees(".payload", "number 5.")
	p.Call("Page.reload", nil) // all of that is in the URL
	p.sees(".progress", "1 found in 100%")
	p.sees(".payload", "number 5.")
}
