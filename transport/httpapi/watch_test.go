package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
)

func TestWatch(t *testing.T) {
	s, ts := serve(t, newFakeNode(t, "a"), func(o *Options) { o.MaxSubscriptions = 1 })
	published := false
	got := events(t, ts.URL+"/v1/watch", "", func(e sse) bool {
		switch {
		case e.event == "status" && !published:
			if published = true; !strings.Contains(e.data, `{"name":"health","text":"healthy"}`) {
				t.Errorf("the status lacks the summary: %s", e.data)
			}
			callJSON(t, "GET", ts.URL+"/v1/watch", "", 503, &errorBody{})
			publishTo(t, ts, "", `{"topic":"a","payload":""}`)
		case e.data == `{"seq":1}`:
			s.Leave()
		}
		return false
	})
	first, last := got[0], got[len(got)-1]
	if first.data != `{"seq":0}` || last.event != "error" ||
		!strings.Contains(last.data, "shutting_down") {
		t.Errorf("%+v", got)
	}
}

func TestReaders(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	for range 20 {
		publishTo(t, ts, "", `{"topic":"a","payload":""}`)
	}
	filters, err := topic.ParseFilters(strings.Fields("a b c d e f g h i"))
	must.Do(t, err)
	for _, next := range []uint64{15, 9, 20, 12, 3, 17, 11, 6, 14} {
		r, err := n.stream.OpenReader(stream.ReaderOptions{Filters: filters, Start: wire.StartSeq,
			Value: next, Wake: func() {}, Client: &stream.Client{Protocol: "binary"}})
		must.Do(t, err)
		defer r.Close()
	}
	events(t, ts.URL+"/v1/subscribe?filter=z", "", func(sse) bool {
		var list ReaderList
		callJSON(t, "GET", ts.URL+"/v1/readers?limit=2", "", 200, &list)
		a, b := list.Readers[0], list.Readers[1]
		got := fmt.Sprint(list.Total, len(list.Readers), a.Seq, a.Lag, b.Lag, len(a.Filters),
			a.FilterCount)
		if got != "10 2 2 18 15 8 9" {
			t.Errorf("%+v", list)
		}
		callJSON(t, "GET", ts.URL+"/v1/readers", "", 200, &list)
		if r := list.Readers[9]; r.Protocol != "http" || r.Client == "" || r.Lag != 0 {
			t.Errorf("the subscription over HTTP: %+v", r)
		}
		return true
	})
}

func TestVerifyWithProgress(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	_, body := call(t, "GET", ts.URL+"/v1/verify?progress=true", "")
	lines := values("application/x-ndjson", body)
	for i, text := range lines {
		var line verifyLine
		must.Do(t, json.Unmarshal([]byte(text), &line))
		if i < len(lines)-1 && (*line.Done != i || line.Steps != len(lines)-1) ||
			i == len(lines)-1 && (i == 0 || !line.Result.Equal) {
			t.Errorf("line %d: %s", i, text)
		}
	}
}
