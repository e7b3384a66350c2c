package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
)

func TestRetention(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	c := n.stream.Machine().Config()
	c.RetainAge, c.RetainBytes = int64(time.Hour), 1<<60
	n.apply(record.EncodeEntry(record.EntryHeader{Kind: record.KindConfig, Time: 1},
		fsm.ConfigBody(c)))
	publishTo(t, ts, "", `{"topic":"a","payload":""}`, `{"topic":"a","payload":""}`)
	const want = `{"age_ms":3600000,"bytes":9007199254740991,"count":0,` +
		`"first_seq":1,"last_seq":2,"holders":[]}`
	if _, got := call(t, "GET", ts.URL+"/v1/retention", ""); strings.TrimSpace(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
