package httpapi

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
	"github.com/cantus-bus/cantus/transport/console"
)

// LabHandler serves a lab without a node: its page at "/", and the routes below /v1/lab. Like a
// node's handler, it is protected by Guard.
func LabHandler(l *lab.Lab, hosts []string) http.Handler {
	mux := http.NewServeMux()
	for _, r := range labRoutes(l, func(h handler) handler { return h }) {
		mux.Handle(r.method+" "+r.pattern, checkParams(r.params, r.handle))
	}
	mux.HandleFunc("GET /{$}", console.ServeLab)
	mux.Handle("GET /console/", console.Handler())
	mux.Handle("/", notFound(mux))
	return Guard(hosts, mux)
}

// newNodeLab returns the lab for the topics of a node.
func newNodeLab(n Node) *lab.Lab {
	return lab.New(lab.Source{
		Name: "this cluster", Live: func() *topic.Table { return n.Stream().Table() },
	})
}

// labRoutes returns the routes of a lab. Each handler passes through wrap.
func labRoutes(l *lab.Lab, wrap func(handler) handler) []route {
	get := func(path, params string, ask func(context.Context, labQuery) (any, error)) route {
		return route{"GET", "/v1/lab" + path, wrap(labAnswer(l, ask)), "source " + params}
	}
	return []route{
		get("", "", func(ctx context.Context, q labQuery) (any, error) {
			return l.Overview(ctx, q.source)
		}),
		get("/cells", "filter skip count", func(ctx context.Context, q labQuery) (any, error) {
			return l.Cut(ctx, q.source, q.Zoom)
		}),
		get("/stores", "filter skip count algorithm budget mark...",
			func(ctx context.Context, q labQuery) (any, error) {
				return l.Paint(ctx, q.source, q.Zoom, q.Choice)
			}),
		get("/reading", "filter budget mark...", func(ctx context.Context, q labQuery) (any, error) {
			return l.Read(ctx, q.source, q.Filter, q.Budget, q.Marks)
		}),
		get("/lens", "budget mark...", func(ctx context.Context, q labQuery) (any, error) {
			return l.Weigh(ctx, q.source, q.Budget, q.Marks)
		}),
		get("/search", "contains", func(ctx context.Context, q labQuery) (any, error) {
			return l.Search(ctx, q.source, q.contains)
		}),
		{"POST", "/v1/lab/refresh", wrap(noBody(func(w http.ResponseWriter, _ *http.Request) error {
			l.Refresh()
			return writeJSON(w, struct{}{})
		})), ""},
	}
}

// labQuery has the parameters of all routes of the lab.
type labQuery struct {
	source int
	lab.Zoom
	lab.Choice
	contains string
}

func parseLabQuery(v url.Values) (q labQuery, err error) {
	var source, skip, count, budget uint64
	if q.Marks, err = lab.ParseMarks(v["mark"]); err != nil {
		return q, err
	}
	err = errors.Join(
		number("source", v.Get("source"), 0, math.MaxInt16, &source),
		number("skip", v.Get("skip"), 0, topic.LimitMaxTopics, &skip),
		number("count", v.Get("count"), 1, topic.LimitMaxTopics, &count),
		number("budget", v.Get("budget"), 1, plan.MaxStores, &budget))
	if err == nil && skip > 0 && count == 0 {
		err = badRequest("skip=%d: want count, too", skip)
	}
	q.source, q.contains = int(source), v.Get("contains")
	q.Zoom = lab.Zoom{Filter: cmp.Or(v.Get("filter"), "**"), Skip: int(skip), Count: int(count)}
	q.Algorithm, q.Budget = v.Get("algorithm"), int(budget)
	return q, err
}

// labPending is the answer while the lab computes what was asked for.
type labPending struct {
	Pending lab.Progress `json:"pending"`
}

// labAnswer returns a handler that answers with the result of ask, or with the progress.
func labAnswer(l *lab.Lab, ask func(context.Context, labQuery) (any, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		q, err := parseLabQuery(r.URL.Query())
		if err != nil {
			return labProblem(err)
		}
		answer, err := ask(r.Context(), q)
		if errors.Is(err, lab.ErrPending) {
			writeStatus(w, http.StatusAccepted, labPending{l.Progress(q.source)})
			return nil
		} else if err != nil {
			return labProblem(err)
		}
		return writeJSON(w, answer)
	}
}

func labProblem(err error) error {
	var filter *topic.Error
	switch {
	case errors.As(err, &filter):
		return problem(http.StatusBadRequest, "bad_filter", "%v", err)
	case errors.Is(err, lab.ErrInvalid):
		return badRequest("%v", err)
	case errors.Is(err, lab.ErrNotFound):
		return problem(http.StatusNotFound, "not_found", "%v", err)
	case errors.Is(err, lab.ErrTooLarge):
		return problem(http.StatusUnprocessableEntity, "too_large", "%v", err)
	case errors.Is(err, lab.ErrClosed):
		return problem(http.StatusServiceUnavailable, "shutting_down", "%v", err)
	}
	return err
}
