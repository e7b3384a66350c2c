package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/wire"
)

// fromBrowser sends a request with the headers of a browser to a server, and returns the answer.
func fromBrowser(s *Server, request, host, origin, site string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	r.Host = host
	r.Header.Set("User-Agent", "Mozilla/5.0")
	r.Header.Set("Origin", origin)
	r.Header.Set("Sec-Fetch-Site", site)
	s.Handler().ServeHTTP(w, r)
	return w
}

func TestGuard(t *testing.T) {
	const own, post = "127.0.0.1:4791", "POST /v1/plan"
	for _, c := range []struct{ request, host, origin, site, refusal string }{
		{post, own, "", "", ""},
		{post, own, "http://" + own, "same-origin", ""},
		{post, "[::1]:4791", "", "", ""},
		{post, "LocalHost.:1", "", "", ""},
		{post, "Broker.example", "http://Broker.example", "", ""},
		{"GET /", own, "", "cross-site", ""}, // a link to the console
		{"GET /v1/health/live", "service.example", "", "", ""},
		{"POST /v1/verify", "10.0.0.1", "http://10.0.0.1", "", ""},
		{"GET /v1/verify", "10.0.0.1", "", "", "cross_origin"}, // an image, without TLS
		{"GET /v1/files?past=1", "10.0.0.1", "", "", "cross_origin"},
		{post, own, "https://evil.example", "cross-site", "cross_origin"},
		{post, own, "http://127.0.0.1:8080", "same-site", "cross_origin"},
		{post, own, "http://evil.example", "", "cross_origin"},
		{post, own, "null", "", "cross_origin"},
		{"GET /v1/verify", own, "", "cross-site", "cross_origin"}, // an image
		{"GET /%761/verify", own, "", "cross-site", "cross_origin"},
		{post, "evil.example:4791", "http://evil.example:4791", "", "unknown_host"},
		{"GET /v1/status", "localhost.evil.example", "", "", "unknown_host"},
		{"GET /metrics", "evil.example", "", "", "unknown_host"},
	} {
		n := newFakeNode(t, "a")
		s, _ := serve(t, n, func(o *Options) { o.Hosts = []string{"", "broker.example"} })
		w := fromBrowser(s, c.request, c.host, c.origin, c.site)
		refused := w.Code == http.StatusForbidden && strings.Contains(w.Body.String(), c.refusal) &&
			len(n.done) == 0 && n.lastCheckpoint == 0
		if c.refusal == "" && w.Code != http.StatusOK || c.refusal != "" && !refused {
			t.Errorf("%+v: status %d: %.200s", c, w.Code, w.Body)
		}
	}
	if !knownHost([]string{"*"}, "any.example") {
		t.Error("* does not allow every name")
	}
}

// TestForwardingFromBrowser checks that a node accepts what another node has accepted from a page
// that it serves, although the page's origin and name are foreign to it.
func TestForwardingFromBrowser(t *testing.T) {
	a, b := newFakeNode(t, "a"), newFakeNode(t, "b")
	s, _ := serve(t, a, func(o *Options) { o.Hosts = []string{"a.example"} })
	_, bts := serve(t, b, nil)
	a.leader, a.nodes = "b", []wire.NodeInfo{{ID: "a"}, {ID: "down", HTTPAddr: "127.0.0.1:1"},
		{ID: "b", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")},
		{ID: "moved", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")}}
	for request, want := range map[string]string{
		"POST /v1/plan":               `"generation":3`,
		"GET /v1/readers":             `"node_id":"a"`,
		"GET /v1/readers?node=b":      `"node_id":"b"`,
		"GET /v1/charts?node=b":       `"node_id":"b"`,
		"GET /v1/snapshots?node=b":    `"node_id":"b"`,
		"GET /v1/config?node=down":    "node_unreachable",
		"GET /v1/config?node=moved":   "no_node",
		"GET /v1/config?node=unknown": "no_node",
	} {
		w := fromBrowser(s, request, "a.example", "http://a.example", "")
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %.200s lacks %s", request, w.Body, want)
		}
	}
}
