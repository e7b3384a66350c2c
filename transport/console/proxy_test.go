package console_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// proxy serves a node under the path prefix /ops/cantus, and nothing else.
type proxy struct {
	url     string                 // of the console
	hold    atomic.Pointer[string] // answers to paths with this prefix stand still
	streams atomic.Int32           // requests for the event stream so far
}

func startProxy(t testing.TB, n *node) *proxy {
	p := &proxy{}
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: n.http})
		},
		ModifyResponse: func(r *http.Response) error {
			r.Body = heldBody{r.Body, p, r.Request}
			p.wait(r.Request)
			return nil
		},
		Transport: &http.Transport{DisableKeepAlives: true},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
	server := httptest.NewServer(http.StripPrefix("/ops/cantus",
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/watch" {
				p.streams.Add(1)
			}
			forward.ServeHTTP(w, r)
		})))
	t.Cleanup(func() {
		server.Config.Close() // so that the shared worker cannot connect again
		server.Close()
	})
	p.url = server.URL + "/ops/cantus/"
	return p
}

// wait returns when the answer to r is not held, or nobody wants it any more.
func (p *proxy) wait(r *http.Request) {
	for r.Context().Err() == nil {
		if prefix := p.hold.Load(); prefix == nil || !strings.HasPrefix(r.URL.Path, *prefix) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

type heldBody struct {
	io.ReadCloser
	proxy   *proxy
	request *http.Request
}

func (b heldBody) Read(p []byte) (int, error) {
	defer b.proxy.wait(b.request)
	return b.ReadCloser.Read(p)
}
