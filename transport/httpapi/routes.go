package httpapi

import (
	_ "embed"
	"net/http"
	"net/http/pprof"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cantus-bus/cantus/transport/console"
)

//go:embed openapi.yaml
var openAPI []byte

// handler handles a request. If it returns an error, it has written nothing, and the client gets
// the error as a Problem.
type handler func(w http.ResponseWriter, r *http.Request) error

// ServeHTTP implements http.Handler.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		discardBody(w, r)
		writeError(w, err)
	}
}

type route struct {
	method, pattern string
	handle          handler
	params          string // of the query. "..." marks those that may be repeated
}

// routes returns the table of routes. It must agree with openapi.yaml.
func (s *Server) routes() []route {
	return append(labRoutes(s.lab, s.ifCaughtUp), []route{
		{"GET", "/v1/health/live", s.getLive, ""},
		{"GET", "/v1/health/ready", s.getReady, ""},
		{"GET", "/v1/status", s.getStatus, ""},
		{"GET", "/v1/watch", s.getWatch, ""},
		{"GET", "/v1/charts", s.onNode(s.getCharts), "after node"},
		{"GET", "/v1/nodes", s.getNodes, ""},
		{"POST", "/v1/nodes", s.onLeader(s.postNode), ""},
		{"DELETE", "/v1/nodes/{id}", s.onLeader(s.deleteNode), ""},
		{"POST", "/v1/leader/transfer", s.onLeader(s.postTransfer), ""},
		{"GET", "/v1/topics", s.ifCaughtUp(s.getTopics), "filter depth sort contains limit after"},
		{"GET", "/v1/plan", s.ifCaughtUp(s.getPlan), "partition limit after"},
		{"POST", "/v1/plan", s.onLeader(noBody(s.postPlan)), ""},
		{"POST", "/v1/snapshot", s.onNode(s.ifMemberOrStale(noBody(s.postSnapshot))),
			"allow_stale node"},
		{"GET", "/v1/snapshots", s.onNode(s.getSnapshots), "node"},
		{"GET", "/v1/files", s.ifMemberOrStale(s.getFiles), "allow_stale past"},
		{"GET", "/v1/files/{sha256}", s.ifMemberOrStale(s.getFiles), "allow_stale"},
		{"GET", "/v1/config", s.onNode(s.getConfig), "node"},
		{"GET", "/v1/retention", s.ifCaughtUp(s.getRetention), ""},
		{"POST", "/v1/checkpoint", s.onLeader(noBody(s.postCheckpoint)), ""},
		{"GET", "/v1/checkpoint/{id}", s.ifMember(s.getCheckpoint), ""},
		{"GET", "/v1/verify", s.onLeader(s.serveVerify), "progress"},
		{"POST", "/v1/verify", s.onLeader(noBody(s.serveVerify)), "progress"},
		{"POST", "/v1/producers", s.ifMember(s.postProducer), ""},
		{"POST", "/v1/publish", s.ifMember(s.postPublish), "producer epoch branch number atomic if_last..."},
		{"GET", "/v1/subscribe", s.ifCaughtUp(s.getSubscribe), "filter... from to count future on_fork min_seq"},
		{"GET", "/v1/messages/{seq}", s.ifCaughtUp(s.getMessage), "wait_ms"},
		{"GET", "/v1/last", s.ifCaughtUp(s.getLast),
			"filter... seq min_seq linearizable limit after by_seq"},
		{"GET", "/v1/tail", s.ifCaughtUp(s.inTurns(s.tails, s.getTail)),
			"filter... after limit preview"},
		{"GET", "/v1/search", s.ifCaughtUp(s.inTurns(s.searches, s.getSearch)),
			"filter... from to order topic text key value limit preview after"},
		{"GET", "/v1/readers", s.onNode(s.ifCaughtUp(s.getReaders)), "limit node"},
		{"GET", "/v1/processors", s.ifMemberOrStale(s.getProcessors), "allow_stale"},
		{"GET", "/v1/processors/{name}", s.ifCaughtUp(s.getProcessor), ""},
		{"DELETE", "/v1/processors/{name}", s.ifCaughtUp(noBody(s.deleteProcessor)), "epoch"},
		{"POST", "/v1/processors/{name}/rewind", s.ifCaughtUp(s.postRewind), ""},
		{"GET", "/v1/processors/{name}/checkpoints/{sha256}", s.ifCaughtUp(s.getState), ""},
		{"GET", "/v1/groups", s.ifMemberOrStale(s.getGroups), "allow_stale"},
		{"GET", "/v1/groups/{name}", s.ifCaughtUp(s.getGroup), ""},
		{"DELETE", "/v1/groups/{name}", s.ifCaughtUp(noBody(s.deleteGroup)), ""},
		{"POST", "/v1/groups/{name}/redrive", s.ifCaughtUp(s.postRedrive), ""},
		{"POST", "/v1/groups/{name}/rewind", s.ifCaughtUp(s.postGroupRewind), ""},
		{"GET", "/v1/openapi.yaml", s.getOpenAPI, ""},
		{"GET", "/metrics", s.getMetrics, "name[]..."},
	}...)
}

// Handler returns the handler of all routes. It must be mounted at the root.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		mux.Handle(r.method+" "+r.pattern, checkParams(r.params, s.sayWhy(r.handle)))
	}
	if s.opts.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	files := console.Handler()
	mux.Handle("GET /{$}", files)
	mux.Handle("GET /console/", files)
	mux.Handle("/", notFound(mux))
	return s.limitWrites(Guard(s.opts.Hosts, mux))
}

// sayWhy adds the reason to the errors of a handler.
func (s *Server) sayWhy(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := handle(w, r); err != nil {
			return s.withReason(err)
		}
		return nil
	}
}

// withReason translates an error into a Problem. If the cluster is unavailable, the message says
// why, or where to look if this node does not know it.
func (s *Server) withReason(err error) *Problem {
	p := asProblem(err)
	if !slices.Contains([]string{"unavailable", "no_leader", "timeout"}, p.Code) {
		return p
	}
	reason := "see /v1/status"
	if why := s.node.Ready(); why != nil {
		reason = why.Error()
	}
	if !strings.Contains(p.Message, reason) {
		p.Message += ": " + reason
	}
	return p
}

func (s *Server) getOpenAPI(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "application/yaml")
	w.Write(openAPI)
	return nil
}

func (s *Server) getMetrics(w http.ResponseWriter, r *http.Request) error {
	if s.opts.Gatherer == nil {
		return problem(http.StatusNotFound, "not_found",
			"this node exports no metrics: see /v1/openapi.yaml for its routes")
	}
	promhttp.HandlerFor(s.opts.Gatherer, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	return nil
}

func (s *Server) getConfig(w http.ResponseWriter, _ *http.Request) error {
	return writeJSON(w, s.opts.Config)
}

// notFound returns the handler of requests that match no route. If the path has other methods, or
// exists without the slash at its end, the error says so.
func notFound(mux *http.ServeMux) handler {
	matches := func(method, path string) bool {
		_, pattern := mux.Handler(&http.Request{Method: method, URL: &url.URL{Path: path}})
		return pattern != "/" && pattern != ""
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		var methods []string
		short := strings.TrimRight(r.URL.Path, "/")
		for _, m := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
			if matches(m, r.URL.Path) {
				methods = append(methods, m)
			} else if short != "" && short != r.URL.Path && matches(m, short) {
				return problem(http.StatusNotFound, "not_found",
					"no route %s: want %s without the slash at the end: see /v1/openapi.yaml",
					r.URL.Path, short)
			}
		}
		if len(methods) > 0 {
			allowed := strings.Join(methods, ", ")
			w.Header().Set("Allow", allowed)
			return problem(http.StatusMethodNotAllowed, "method_not_allowed",
				"%s does not support %s, only %s: see /v1/openapi.yaml", r.URL.Path, r.Method, allowed)
		}
		return problem(http.StatusNotFound, "not_found", "no route %s %s: see /v1/openapi.yaml",
			r.Method, r.URL.Path)
	}
}
