package httpapi

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

func seqsOf(events []*Event) (seqs []uint64) {
	for _, e := range events {
		seqs = append(seqs, e.Seq)
	}
	return seqs
}

// numbered serves 12 messages. Those with odd seqs have the topic "n/1", the others "n/0".
func numbered(t *testing.T) (*httptest.Server, []PublishAnswer) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	var acks []PublishAnswer
	for seq := 1; seq <= 12; seq++ {
		acks = append(acks, publishTo(t, ts, "",
			fmt.Sprintf(`{"topic":"n/%d","payload":"{\"n\":%d}"}`, seq%2, seq))...)
	}
	return ts, acks
}

func TestSearch(t *testing.T) {
	ts, acks := numbered(t)
	timeOf := func(seq int) string {
		var e Event
		callJSON(t, "GET", fmt.Sprint(ts.URL, "/v1/messages/", seq), "", 200, &e)
		text, _ := e.Time.MarshalText()
		return string(text)
	}
	for query, want := range map[string]string{
		"filter=n/1":                                       "[11 9 7 5 3 1] in 1 to 12",
		"filter=n/**&topic=/0&order=oldest":                "[2 4 6 8 10 12] in 1 to 12",
		"filter=**&text=:1&from=2&to=11":                   "[11 10] in 2 to 11",
		"filter=**&key=n&value=1&to=99":                    "[1] in 1 to 12",
		"filter=**&key=m":                                  "[] in 1 to 12",
		"filter=**&from=now":                               "[] in 13 to 12",
		"filter=**&from=-2ns&to=-1ns":                      "[11 10] in 10 to 11",
		"filter=**&from=-0s&to=-0s":                        "[12] in 12 to 12",
		"filter=**&to=first":                               "[1] in 1 to 1",
		fmt.Sprint("filter=**&from=", acks[9].Position):    "[12 11 10] in 10 to 12",
		"filter=**&from=" + timeOf(3) + "&to=" + timeOf(5): "[5 4 3] in 3 to 5",
	} {
		var page SearchPage
		var found []*Event
		for more := true; more; more = page.Next != "" {
			next := url.QueryEscape(page.Next)
			page = SearchPage{}
			callJSON(t, "GET", ts.URL+"/v1/search?limit=2&"+query+"&after="+next, "", 200, &page)
			found = append(found, page.Messages...)
		}
		got := fmt.Sprint(seqsOf(found), " in ", page.FirstSeq, " to ", page.LastSeq)
		if got != want || page.Left != 0 {
			t.Errorf("%s: %s with %d left, want %s", query, got, page.Left, want)
		}
	}
	for query, status := range map[string]int{
		"order=up": 400, "value=1": 400, "from=soon": 400, "limit=0": 400, "after=x": 400,
		"after=5~0~0~5~1": 400, "after=5~1~1~6~1": 400, "after=99~1~1~99~1": 503,
		"key=" + strings.Repeat("a.", 16): 400,
	} {
		callJSON(t, "GET", ts.URL+"/v1/search?filter=**&"+query, "", status, &errorBody{})
	}
}

func TestTail(t *testing.T) {
	ts, _ := numbered(t)
	for query, want := range map[string]string{
		"filter=**":           "[11 12] after 0 skipped, up to 12",
		"filter=**&after=3":   "[11 12] after 7 skipped, up to 12",
		"filter=n/1&after=3":  "[9 11] after 2 skipped, up to 12",
		"filter=n/1&after=10": "[11] after 0 skipped, up to 12",
		"filter=none&after=0": "[] after 0 skipped, up to 12",
		"filter=**&after=20":  "[] after 0 skipped, up to 20",
	} {
		var tail Tail
		callJSON(t, "GET", ts.URL+"/v1/tail?limit=2&"+query, "", 200, &tail)
		got := fmt.Sprint(seqsOf(tail.Messages), " after ", tail.Skipped, " skipped, up to ",
			tail.Position.Seq())
		if got != want || tail.SkippedMore && strings.Contains(query, "after") {
			t.Errorf("%s: %s, more: %v; want %s", query, got, tail.SkippedMore, want)
		}
	}
}

// TestPreviewsAndBinaryHeaders checks that no byte of a message is changed on its way to JSON.
func TestPreviewsAndBinaryHeaders(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	publishTo(t, ts, "", `{"topic":"a","payload":"aäb"}`, `{"topic":"a","payload":"ab"}`,
		`{"topic":"a","payload_base64":"YWL/","headers":{"t":"x"},"headers_base64":{"b":"/wA="}}`)
	_, body := call(t, "GET", ts.URL+"/v1/tail?filter=a&preview=2", "")
	for _, want := range []string{
		`"size":4,"payload":"a","truncated":true}`,
		`"size":2,"payload":"ab"}`,
		`"payload_base64":"YWI=","truncated":true,"headers":{"t":"x"},"headers_base64":{"b":"/wA="}}`,
	} {
		if !strings.Contains(body, want) {
			t.Errorf("%s lacks %s", body, want)
		}
	}
	var page SearchPage
	callJSON(t, "GET", ts.URL+"/v1/search?filter=a&text=x", "", 200, &page)
	if got := fmt.Sprint(seqsOf(page.Messages)); got != "[3]" {
		t.Errorf("a search for the value of a header finds %s", got)
	}
	callJSON(t, "POST", ts.URL+"/v1/publish",
		`{"topic":"a","payload":"","headers":{"k":""},"headers_base64":{"k":""}}`, 400, &errorBody{})
}

// TestSearchesTakeTurns checks that searches which use all turns keep out other searches, but no
// tail.
func TestSearchesTakeTurns(t *testing.T) {
	s, ts := serve(t, newFakeNode(t, "a"), func(o *Options) { o.RequestTimeout = time.Second / 2 })
	s.searches.TryAcquire(maxSearches)
	var e errorBody
	if callJSON(t, "GET", ts.URL+"/v1/search?filter=a", "", 503, &e); e.Error.Code != "busy" {
		t.Errorf("%+v", e.Error)
	}
	for range maxSearches + 1 {
		callJSON(t, "GET", ts.URL+"/v1/tail?filter=a", "", 200, &Tail{})
	}
}
