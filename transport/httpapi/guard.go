package httpapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Guard returns a handler that keeps foreign web pages away from next. A browser lets every page
// send requests to every address, also on loopback.
//
// Guard refuses requests below /v1/ that a page of another origin has made. It also refuses all
// requests for a name that is not in hosts, because a page has the same origin as the server if its
// owner makes its name point there. IP addresses and localhost cannot be made to point anywhere, so
// they are always allowed. The name "*" allows all names, and checks of health may use any.
func Guard(hosts []string, next http.Handler) http.Handler {
	origins := http.NewCrossOriginProtection()
	return handler(func(w http.ResponseWriter, r *http.Request) error {
		if name := (&url.URL{Host: r.Host}).Hostname(); !knownHost(hosts, name) &&
			!strings.HasPrefix(r.URL.Path, "/v1/health/") {
			return problem(http.StatusForbidden, "unknown_host",
				"not executed: this server does not know the name %.100q: use its IP address, or add the name to http.hosts",
				name)
		}
		// The check would let every GET pass.
		asPost := &http.Request{Method: http.MethodPost, Host: r.Host, Header: r.Header, URL: r.URL}
		if strings.HasPrefix(r.URL.Path, "/v1/") && origins.Check(asPost) != nil {
			return problem(http.StatusForbidden, "cross_origin",
				"not executed: the request comes from a web page of another origin: put the page and the node behind one proxy, which must pass the Host header on")
		}
		if changesWithGet(r) && r.Header.Get("Sec-Fetch-Site") == "" &&
			strings.HasPrefix(r.UserAgent(), "Mozilla/") {
			return problem(http.StatusForbidden, "cross_origin",
				"not executed: this browser does not say which page has made the request: verify with POST, or use another client")
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		next.ServeHTTP(w, r)
		return nil
	})
}

// changesWithGet reports whether r commits a checkpoint or takes a snapshot although its method is
// a safe one. Without TLS, browsers name the origin of such a request only on loopback.
func changesWithGet(r *http.Request) bool {
	return r.Method != http.MethodPost && (r.URL.Path == "/v1/verify" || r.URL.Query().Has("past"))
}

func knownHost(hosts []string, name string) bool {
	if _, err := netip.ParseAddr(name); err == nil || name == "" { // browsers always send a name
		return true
	}
	name = strings.TrimSuffix(name, ".")
	return strings.EqualFold(name, "localhost") || slices.ContainsFunc(hosts, func(h string) bool {
		return h == "*" || strings.EqualFold(strings.TrimSuffix(h, "."), name)
	})
}
