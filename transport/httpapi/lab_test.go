package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
)

// askLab asks until the lab has the answer.
func askLab[T any](t *testing.T, ts *httptest.Server, path string) (answer T) {
	t.Helper()
	must.Eventually(t, path, func() bool {
		status, _ := call(t, "GET", ts.URL+"/v1/lab"+path, "")
		return status != http.StatusAccepted
	})
	callJSON(t, "GET", ts.URL+"/v1/lab"+path, "", http.StatusOK, &answer)
	return answer
}

func serveLabTopics(t *testing.T) *httptest.Server {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	publishTo(t, ts, "", `{"topic":"a/b/c/big","payload":"123456789"}
{"topic":"a/b/c/small","payload":"1"}`)
	return ts
}

func TestLabOfNode(t *testing.T) {
	ts := serveLabTopics(t)
	first := askLab[lab.Overview](t, ts, "")
	cut := askLab[lab.Cut](t, ts, "/cells?filter=a/b/c/**")
	paint := askLab[lab.Paint](t, ts, "/stores?filter=a/b/c/**&algorithm=three-segments")
	if first.Topics != 2 || len(cut.Cells) != 3 || cut.Cells[2].Filter != "a/b/c/small" ||
		len(paint.Stores) != 1 || paint.ReadBytes[2] != first.Bytes {
		t.Fatalf("%+v\n%+v\n%+v", first, cut, paint)
	}
	small := cut.Cells[2].Bytes
	r := askLab[lab.Reading](t, ts, "/reading?filter=a/b/c/small&mark=5:a/b/c/small")
	if last := r.Costs[len(r.Costs)-1]; r.WantedBytes != small || last.Algorithm != lab.Lens {
		t.Errorf("reading: %+v", r)
	}
	if w := askLab[lab.Weighed](t, ts, "/lens?mark=5:a/b/c/small"); w.WantedBytes !=
		float64(first.Bytes+4*small) {
		t.Errorf("lens: %+v", w)
	}
	if m := askLab[lab.Matches](t, ts, "/search?contains=c/"); m.Total != 2 ||
		m.Matches[0].Filter != "a/b/c/big" {
		t.Errorf("search: %+v", m)
	}

	publishTo(t, ts, "", `{"topic":"new","payload":"1"}`)
	if o := askLab[lab.Overview](t, ts, ""); o.Topics != 2 {
		t.Errorf("the copy has changed: %+v", o)
	}
	callJSON(t, "POST", ts.URL+"/v1/lab/refresh", "", http.StatusOK, &struct{}{})
	if o := askLab[lab.Overview](t, ts, ""); o.Topics != 3 || o.Version == first.Version {
		t.Errorf("after a refresh: %+v", o)
	}
}

func TestLabRefuses(t *testing.T) {
	ts := serveLabTopics(t)
	askLab[lab.Paint](t, ts, "/stores")
	for path, code := range map[string]string{
		"?source=1":                                "not_found",
		"/cells?filter=b/**":                       "not_found",
		"/cells?filter=a/b":                        "not_found",
		"/cells?filter=a//b":                       "bad_filter",
		"/cells?skip=1":                            "bad_request",
		"/stores?filter=a/b/c/**&count=3":          "not_found",
		"/stores?algorithm=magic":                  "bad_request",
		"/stores?budget=17":                        "bad_request",
		"/reading?filter=none":                     "not_found",
		"/lens?mark=a/**":                          "bad_request",
		"/lens?mark=0:a/**":                        "bad_request",
		"/lens?mark=2:a/*":                         "bad_filter",
		"/lens?" + strings.Repeat("mark=2:a&", 33): "bad_request",
	} {
		status, body := call(t, "GET", ts.URL+"/v1/lab"+path, "")
		if status/100 != 4 || !strings.Contains(body, `"`+code+`"`) {
			t.Errorf("%s: status %d: %s; want %s", path, status, body, code)
		}
	}
}

// TestLabHandler checks the server of "cantus lab" while its source is not loaded.
func TestLabHandler(t *testing.T) {
	l := lab.New(lab.Source{Live: func() *topic.Table {
		<-t.Context().Done()
		return topic.NewTable(0)
	}})
	t.Cleanup(l.Close)
	h := documented(t, LabHandler(l, nil))
	for _, c := range []struct {
		url, site string
		status    int
	}{
		{"http://127.0.0.1/", "none", http.StatusOK},
		{"http://127.0.0.1/v1/lab", "same-origin", http.StatusAccepted},
		{"http://127.0.0.1/v1/lab", "cross-site", http.StatusForbidden},
		{"http://evil.example/v1/lab", "same-origin", http.StatusForbidden},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", c.url, nil)
		r.Header.Set("Sec-Fetch-Site", c.site)
		h.ServeHTTP(w, r)
		if w.Code != c.status || w.Code == 200 && w.Header().Get("Content-Security-Policy") == "" {
			t.Errorf("%+v: status %d, %v, %.200s", c, w.Code, w.Header(), w.Body)
		}
	}
}
