package console_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/transport/console"
)

func serveFile(path, etag string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", path, nil)
	r.Header.Set("If-None-Match", etag)
	console.Handler().ServeHTTP(w, r)
	return w
}

func TestHandler(t *testing.T) {
	etag := "" // of the file before, which must not match
	for path, kind := range map[string]string{"/": "text/html", "/console/base.css": "text/css",
		"/console/worker.js": "text/javascript", "/console/icon.svg": "image/svg+xml"} {
		w := serveFile(path, etag)
		for name, want := range map[string]string{"Content-Type": kind, "Cache-Control": "no-cache",
			"Content-Security-Policy": "default-src 'none'", "X-Content-Type-Options": "nosniff"} {
			got := w.Header().Get(name)
			if w.Code != http.StatusOK || !strings.HasPrefix(got, want) {
				t.Errorf("%s: status %d with %s %q, want %q", path, w.Code, name, got, want)
			}
		}
		etag = w.Header().Get("ETag")
		if code := serveFile(path, etag).Code; code != http.StatusNotModified {
			t.Errorf("%s with its ETag: status %d", path, code)
		}
	}
	for _, path := range []string{"/console/", "/console/none.js", "/console/..%2fconsole.go"} {
		if code := serveFile(path, "").Code; code != http.StatusNotFound {
			t.Errorf("%s: status %d", path, code)
		}
	}
}
