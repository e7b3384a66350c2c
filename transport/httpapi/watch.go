package httpapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/pause"
)

const (
	statusEvery = time.Second
	headEvery   = 100 * time.Millisecond
)

// head is the data of a "head" event.
type head struct {
	Seq uint64 `json:"seq"`
}

// getWatch sends the status and the newest seq as events. It has no parameters, so that all tabs of
// a browser can share one stream. They ask for the messages that they show.
func (s *Server) getWatch(w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodHead {
		return eventHeaders(w)
	}
	release, err := s.takeStream()
	if err != nil {
		return err
	}
	defer release()
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	statuses := make(chan report.Status)
	asking.Go(func() { s.sendStatuses(ctx, statuses) })
	_ = eventHeaders(w)
	s.watch(ctx, statuses, func(event string, data any) {
		_, err := w.Write(appendData([]byte("event: "+event+"\n"), data))
		if err != nil || http.NewResponseController(w).Flush() != nil {
			cancel()
		}
	})
	return nil
}

// watch sends events until ctx ends or the server stops.
func (s *Server) watch(ctx context.Context, statuses <-chan report.Status, send func(string, any)) {
	tick := time.NewTicker(headEvery)
	defer tick.Stop()
	_, sent := s.node.Stream().Bounds()
	for send("head", head{sent}); ; {
		select {
		case status := <-statuses:
			send("status", status)
		case <-tick.C:
			if _, seq := s.node.Stream().Bounds(); seq != sent {
				sent = seq
				send("head", head{seq})
			}
		case <-s.stopped.Done():
			send("error", errorBody{asProblem(s.refusal())})
			return
		case <-ctx.Done():
			return
		}
	}
}

// sendStatuses runs beside watch, because a status waits for nodes that hang.
func (s *Server) sendStatuses(ctx context.Context, to chan<- report.Status) {
	for {
		select {
		case to <- s.status(ctx):
		case <-ctx.Done():
		}
		if !pause.For(ctx, statusEvery) {
			return
		}
	}
}
