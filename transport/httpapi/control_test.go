package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/internal/wire"
)

// send sends a request, with the id of the last event unless that is "". The caller must close the
// body of the answer.
func send(t *testing.T, ctx context.Context, method, url, lastID, body string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if lastID != "" {
		req.Header.Set("Last-Event-ID", lastID)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func call(t *testing.T, method, url, body string) (int, string) {
	t.Helper()
	resp := send(t, t.Context(), method, url, "", body)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

func callJSON(t *testing.T, method, url, body string, want int, v any) {
	t.Helper()
	status, text := call(t, method, url, body)
	if status != want {
		t.Fatalf("%s %s: status %d, want %d: %s", method, url, status, want, text)
	}
	if err := json.Unmarshal([]byte(text), v); err != nil {
		t.Fatalf("%s %s: %v in %s", method, url, err, text)
	}
}

// TestOpenAPIHasTheRoutes checks that openapi.yaml has exactly the routes of the server, with their
// parameters.
func TestOpenAPIHasTheRoutes(t *testing.T) {
	var doc struct {
		Paths map[string]map[string]struct {
			Summary    string         `yaml:"summary"`
			Responses  map[string]any `yaml:"responses"`
			Parameters []struct {
				Ref      string `yaml:"$ref"`
				Name, In string
				Schema   struct{ Type string }
			} `yaml:"parameters"`
		} `yaml:"paths"`
	}
	if err := yaml.Unmarshal(openAPI, &doc); err != nil {
		t.Fatal(err)
	}
	var described, served []string
	for path, methods := range doc.Paths {
		for method, op := range methods {
			route := strings.ToUpper(method) + " " + path
			for _, p := range op.Parameters {
				switch {
				case p.In == "query" && p.Schema.Type == "array":
					route += " " + p.Name + "..."
				case p.In == "query":
					route += " " + p.Name
				case p.In == "":
					route += " " + theDocument().find("components", "parameters",
						filepath.Base(p.Ref), "name").(string)
				}
			}
			described = append(described, route)
			if op.Summary == "" || len(op.Responses) == 0 {
				t.Errorf("%s %s: the document has no summary or no responses", method, path)
			}
		}
	}
	for _, r := range (&Server{}).routes() {
		served = append(served, strings.TrimSpace(r.method+" "+r.pattern+" "+r.params))
	}
	slices.Sort(described)
	slices.Sort(served)
	if !slices.Equal(described, served) {
		t.Errorf("openapi.yaml and the routes differ:\n%s\n\n%s", strings.Join(described, "\n"),
			strings.Join(served, "\n"))
	}
}

// TestEveryRouteAnswers checks that no route answers 404 or an internal error.
func TestEveryRouteAnswers(t *testing.T) {
	n := newFakeNode(t, "a")
	s, ts := serve(t, n, func(o *Options) {
		o.Gatherer = prometheus.NewRegistry()
		o.RequestTimeout = 50 * time.Millisecond
	})
	publishTo(t, ts, "", `{"topic":"a","payload":"x"}`)
	for _, r := range s.routes() {
		path := strings.NewReplacer("{id}", "1", "{seq}", "1", "{name}", "p").Replace(r.pattern)
		if strings.Contains(r.pattern, "{name}") { // again each time, because one route removes it
			sum := n.saveState(t, n.openProcessor(t, "p"), 0, []byte("state"))
			path = strings.Replace(path, "{sha256}", sum, 1)
			n.createGroup(t, "p")
		}
		switch r.pattern {
		case "/v1/subscribe":
			path += "?filter=a&from=first&to=caught-up"
		case "/v1/last", "/v1/tail", "/v1/search":
			path += "?filter=a"
		case "/v1/watch":
			r.method = http.MethodHead // it never ends
		}
		status, body := call(t, r.method, ts.URL+path, "")
		if status == http.StatusNotFound || status >= 500 &&
			status != http.StatusServiceUnavailable {
			t.Errorf("%s %s: status %d: %s", r.method, path, status, body)
		}
	}
}

// TestWrongRequests checks that requests with a mistake are refused, and that the error names it.
func TestWrongRequests(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	for _, c := range []struct {
		method, path, body string
		status             int
		code, names        string
	}{
		{"GET", "/v2/status", "", 404, "not_found", "openapi.yaml"},
		{"GET", "/debug/pprof/", "", 404, "not_found", "openapi.yaml"},
		{"GET", "/metrics", "", 404, "not_found", "openapi.yaml"},
		{"GET", "/v1/status/", "", 404, "not_found", "without the slash"},
		{"PUT", "/v1/status", "", 405, "method_not_allowed", "only GET"},
		{"GET", "/v1/nodes/x", "", 405, "method_not_allowed", "only DELETE"},
		{"PUT", "/v1/nodes", "", 405, "method_not_allowed", "only GET, POST"},
		{"GET", "/v1/subscribe?filters=a", "", 400, "bad_request", `"filters": want filter, from`},
		{"GET", "/v1/status?x=1", "", 400, "bad_request", "has none"},
		{"GET", "/v1/topics?filter=a&filter=b", "", 400, "bad_request", "2 times"},
		{"GET", "/v1/topics?filter=%zz", "", 400, "bad_request", "%zz"},
		{"GET", "/v1/last?filter=a&linearizable", "", 400, "bad_request", "true or false"},
		{"GET", "/v1/files/abc", "", 400, "bad_request", "SHA-256"},
		{"GET", "/v1/files?past=x", "", 400, "bad_request", "past"},
		{"POST", "/v1/snapshot", `{"allow_stale":true}`, 400, "bad_request", "allow_stale"},
		{"POST", "/v1/leader/transfer", `{"to":"a"}{"to":"b"}`, 400, "bad_request", "follows"},
		{"POST", "/v1/publish", "\n", 400, "bad_request", "no message"},
		{"POST", "/v1/publish", "[]", 400, "bad_request", "one JSON object per line"},
	} {
		var body errorBody
		callJSON(t, c.method, ts.URL+c.path, c.body, c.status, &body)
		if body.Error.Code != c.code || !strings.Contains(body.Error.Message, c.names) {
			t.Errorf("%s %s: %+v; want %s with %q", c.method, c.path, body.Error, c.code, c.names)
		}
	}
	if status, _ := call(t, "HEAD", ts.URL+"/v1/subscribe?filter=a", ""); status != 200 {
		t.Errorf("HEAD of a subscription: status %d", status)
	}
}

// TestFlags checks that all parameters that are true or false accept the same values.
func TestFlags(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	for _, path := range []string{"POST publish?atomic=", "GET last?filter=a&linearizable=",
		"GET files?allow_stale=", "GET subscribe?filter=a&to=caught-up&future="} {
		for value, want := range map[string]int{"true": 200, "false": 200, "1": 200, "yes": 400} {
			method, path, _ := strings.Cut(path, " ")
			status, body := call(t, method, ts.URL+"/v1/"+path+value, `{"topic":"a","payload":""}`)
			if status != want {
				t.Errorf("%s%s: status %d, want %d: %s", path, value, status, want, body)
			}
		}
	}
}

func TestPprof(t *testing.T) {
	_, open := serve(t, newFakeNode(t, "b"), func(o *Options) { o.Pprof = true })
	if status, _ := call(t, "GET", open.URL+"/debug/pprof/", ""); status != 200 {
		t.Errorf("with Options.Pprof: status %d", status)
	}
}

func TestHealth(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	var ready struct{ Ready bool }
	callJSON(t, "GET", ts.URL+"/v1/health/ready", "", 200, &ready)
	if !ready.Ready {
		t.Error("ready is false")
	}
	n.notReady = errors.New("applied 3 of 9")
	var body errorBody
	callJSON(t, "GET", ts.URL+"/v1/health/ready", "", 503, &body)
	if body.Error.Code != "not_ready" || body.Error.Message != "applied 3 of 9" {
		t.Errorf("%+v", body.Error)
	}
	if status, _ := call(t, "GET", ts.URL+"/v1/health/live", ""); status != 200 {
		t.Errorf("live: status %d", status)
	}
}

func TestMembershipIsForwardedToLeader(t *testing.T) {
	leader, follower := newFakeNode(t, "lead"), newFakeNode(t, "follow")
	_, lts := serve(t, leader, nil)
	follower.leader = "lead"
	follower.nodes = []wire.NodeInfo{{ID: "lead", HTTPAddr: strings.TrimPrefix(lts.URL, "http://")},
		{ID: "follow"}}
	_, fts := serve(t, follower, nil)

	var ok struct{ Ok bool }
	callJSON(t, "POST", fts.URL+"/v1/nodes", `{"id":"n4","raft_addr":"127.0.0.1:1","voter":true}`,
		200, &ok)
	callJSON(t, "POST", fts.URL+"/v1/nodes", `{"id":"n5","raft_addr":"127.0.0.1:2"}`, 200, &ok)
	callJSON(t, "DELETE", fts.URL+"/v1/nodes/n4", "", 200, &ok)
	callJSON(t, "POST", fts.URL+"/v1/leader/transfer", `{"to":"follow"}`, 200, &ok)
	want := []string{"add voter n4 127.0.0.1:1", "add replica n5 127.0.0.1:2", "remove n4",
		"transfer follow"}
	if !slices.Equal(leader.done, want) || len(follower.done) > 0 {
		t.Errorf("leader did %q, follower %q; want all of %q on the leader", leader.done,
			follower.done, want)
	}

	var body errorBody
	callJSON(t, "POST", fts.URL+"/v1/nodes", `{"id":"n4"}`, 400, &body)
	callJSON(t, "POST", fts.URL+"/v1/nodes", `{"id":"n4","raftaddr":"x"}`, 400, &body)
	if !strings.Contains(body.Error.Message, "raftaddr") {
		t.Errorf("the error %q does not name the unknown field", body.Error.Message)
	}
	callJSON(t, "DELETE", fts.URL+"/v1/nodes/nobody", "", 404, &body)
	callJSON(t, "POST", fts.URL+"/v1/leader/transfer", `{"to":"itself"}`, 409, &body)
	if body.Error.Code != "refused" || !strings.Contains(body.Error.Message, "cannot find peer") {
		t.Errorf("%+v", body.Error)
	}
}

// TestForwardedOnce checks that two nodes that take each other for the leader do not forward a
// request back and forth.
func TestForwardedOnce(t *testing.T) {
	a, b := newFakeNode(t, "a"), newFakeNode(t, "b")
	_, ats := serve(t, a, nil)
	_, bts := serve(t, b, nil)
	addr := func(s string) string { return strings.TrimPrefix(s, "http://") }
	a.leader, a.nodes = "b", []wire.NodeInfo{{ID: "b", HTTPAddr: addr(bts.URL)}}
	b.leader, b.nodes = "a", []wire.NodeInfo{{ID: "a", HTTPAddr: addr(ats.URL)}}
	var body errorBody
	callJSON(t, "POST", ats.URL+"/v1/leader/transfer", "{}", 503, &body)
	if body.Error.Code != "not_leader" {
		t.Errorf("%+v", body.Error)
	}
}

func TestNoLeader(t *testing.T) {
	n := newFakeNode(t, "a")
	n.leader = ""
	_, ts := serve(t, n, func(o *Options) { o.RequestTimeout = 20 * time.Millisecond })
	var body errorBody
	callJSON(t, "POST", ts.URL+"/v1/leader/transfer", "{}", 503, &body)
	if body.Error.Code != "no_leader" {
		t.Errorf("%+v", body.Error)
	}
}

// TestVerify checks that missing answers and additional messages are reported as differences.
func TestVerify(t *testing.T) {
	a, b := newFakeNode(t, "a"), newFakeNode(t, "b")
	_, ats := serve(t, a, func(o *Options) { o.RequestTimeout = 500 * time.Millisecond })
	_, bts := serve(t, b, func(o *Options) { o.RequestTimeout = 100 * time.Millisecond })
	a.nodes = []wire.NodeInfo{{ID: "a"},
		{ID: "b", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")}}

	var v Verification
	callJSON(t, "GET", ats.URL+"/v1/verify", "", 200, &v)
	if v.Equal || len(v.Differences) != 1 ||
		!strings.Contains(v.Differences[0], "node b: no digest") {
		t.Errorf("b has no checkpoint: %+v", v)
	}
	b.checkpoint() // the one that a has committed
	b.checkpoint()
	publishTo(t, ats, "", `{"topic":"x/y","payload":"1"}`)
	v = Verification{}
	callJSON(t, "GET", ats.URL+"/v1/verify", "", 200, &v)
	if v.Equal || !slices.ContainsFunc(v.Differences, func(d string) bool {
		return strings.HasPrefix(d, "node b: stream is ")
	}) {
		t.Errorf("a has an additional message: %+v", v)
	}
}

func TestVerifyEqual(t *testing.T) {
	a, b := newFakeNode(t, "a"), newFakeNode(t, "b")
	_, ats := serve(t, a, nil)
	_, bts := serve(t, b, nil)
	a.nodes = []wire.NodeInfo{{ID: "a"},
		{ID: "b", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")}}
	publishTo(t, ats, "", `{"topic":"x/y","payload":"1"}`)
	publishTo(t, bts, "", `{"topic":"x/y","payload":"1"}`)
	b.checkpoint()
	var v Verification
	callJSON(t, "GET", ats.URL+"/v1/verify", "", 200, &v)
	if !v.Equal || v.Seq != 1 || len(v.Nodes) != 2 || v.Differences == nil {
		t.Errorf("%+v", v)
	}
}

func TestTopics(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	var lines []string
	for i := range 30 {
		for range i + 1 {
			lines = append(lines, fmt.Sprintf(`{"topic":"app/t%02d","payload":"abcd"}`, i))
		}
	}
	publishTo(t, ts, "", lines...)
	var page TopicPage
	callJSON(t, "GET", ts.URL+"/v1/topics?filter=app/**&sort=messages&limit=10", "", 200, &page)
	if page.Total != 30 || len(page.Topics) != 10 || page.Next == "" {
		t.Fatalf("%+v", page)
	}
	if top := page.Topics[0]; top.Topic != "app/t29" || top.Messages != 30 || top.Bytes != 120 ||
		top.LastSeq != uint64(len(lines)) {
		t.Errorf("first of the page: %+v", top)
	}
	page = TopicPage{}
	callJSON(t, "GET", ts.URL+"/v1/topics?contains=t2&sort=rate&limit=10", "", 200, &page)
	if len(page.Topics) != 10 || page.Total != 10 || page.Next != "" {
		t.Errorf("last page: %+v", page)
	}
	callJSON(t, "GET", ts.URL+"/v1/topics?depth=1", "", 200, &page)
	if page.Total != 1 || page.Topics[0].Topic != "app" ||
		page.Topics[0].Messages != uint64(len(lines)) {
		t.Errorf("depth 1: %+v", page)
	}
	for _, q := range []string{"filter=a/*/b", "sort=size", "limit=0", "limit=10001", "depth=-1",
		"offset=1"} {
		var body errorBody
		callJSON(t, "GET", ts.URL+"/v1/topics?"+q, "", 400, &body)
	}
}

func TestRatesOfTopicsAndSubtrees(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	publishTo(t, ts, "", `{"topic":"a/b","payload":""}`, `{"topic":"a/c","payload":""}`)
	r := newRateSampler(n.stream.Table())
	t.Cleanup(r.close)
	r.get()
	start := r.mu.at
	for range 10 {
		publishTo(t, ts, "", `{"topic":"a/b","payload":""}`, `{"topic":"a/new","payload":""}`)
	}
	r.sample(start.Add(2 * time.Second))
	now := r.get()
	rate := func(path string, subtree bool) float64 {
		id, _ := n.stream.Table().Lookup(path)
		return now.of(id, subtree)
	}
	if b, c, fresh, a := rate("a/b", false), rate("a/c", false), rate("a/new", false),
		rate("a", true); b != 5 || c != 0 || fresh != 5 || a != 10 {
		t.Errorf("rates of a/b %v, a/c %v, a/new %v, a/** %v; want 5, 0, 5, 10", b, c, fresh, a)
	}
	if !r.sample(start.Add(sampleIdle+time.Hour)) || r.mu.counts != nil {
		t.Error("sampling has not stopped although get was not called")
	}
}
