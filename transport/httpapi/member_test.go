package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/wire"
)

// states are the states in which a node refuses requests, with the code of the error.
var states = []struct {
	name, code string
	enter      func(*Server, *fakeNode)
	// readers is true if the node refuses only requests that read the stream.
	readers bool
}{
	{"removed", "removed", func(_ *Server, n *fakeNode) { close(n.removed) }, false},
	{"leaving", "shutting_down", func(s *Server, _ *fakeNode) { s.Leave() }, false},
	{"starting", "not_ready", func(_ *Server, n *fakeNode) { n.starting = true }, true},
}

var (
	readRoutes = []string{"/v1/subscribe?filter=**&from=first&to=caught-up", "/v1/messages/1",
		"/v1/last?filter=**", "/v1/topics", "/v1/plan", "/v1/tail?filter=**",
		"/v1/search?filter=**", "/v1/readers", "/v1/retention"}
	infoRoutes = []string{"/v1/health/live", "/v1/status", "/v1/nodes",
		"/v1/config", "/v1/snapshots", "/v1/openapi.yaml", "/v1/charts", "/"}
)

// TestRefusingNode checks that a node that was removed, leaves or has not caught up refuses
// requests for the stream, and that it still describes itself.
func TestRefusingNode(t *testing.T) {
	for _, state := range states {
		t.Run(state.name, func(t *testing.T) {
			n := newFakeNode(t, "a")
			n.nodes = []wire.NodeInfo{{ID: "a", HTTPAddr: "here:1", Alive: true},
				{ID: "b", HTTPAddr: "b:1", Alive: true}, {ID: "c", HTTPAddr: "c:1"}}
			s, ts := serve(t, n, nil)
			publishTo(t, ts, "", `{"topic":"a","payload":""}`)
			state.enter(s, n)
			refused := func(method, path, body string) {
				t.Helper()
				var e errorBody
				callJSON(t, method, ts.URL+path, body, http.StatusServiceUnavailable, &e)
				advised := strings.Contains(e.Error.Message, "use another") &&
					slices.Equal(e.Error.Nodes, []string{"b:1"})
				if e.Error.Code != state.code || !state.readers && !advised {
					t.Errorf("%s %s: %+v", method, path, e.Error)
				}
			}
			for _, path := range readRoutes {
				refused("GET", path, "")
			}
			for _, path := range infoRoutes {
				if status, body := call(t, "GET", ts.URL+path, ""); status != http.StatusOK {
					t.Errorf("%s: status %d: %s", path, status, body)
				}
			}
			if state.readers {
				publishTo(t, ts, "", `{"topic":"a","payload":""}`)
				return
			}
			refused("POST", "/v1/publish", `{"topic":"a","payload":""}`)
			refused("POST", "/v1/producers", `{"id":"`+producer+`"}`)
			refused("POST", "/v1/snapshot", "")
			refused("GET", "/v1/files", "")
			status, body := call(t, "GET", ts.URL+"/v1/files?allow_stale=true", "")
			if status != http.StatusOK {
				t.Errorf("files with allow_stale: status %d: %s", status, body)
			}
			if seq := n.stream.Machine().LastSeq(); seq != 1 {
				t.Errorf("the node has %d messages, want 1: a refused publish was executed", seq)
			}
		})
	}
}

// TestOpenStreamsEndWithReason checks that open event streams end with the reason, and do not delay
// a graceful shutdown.
func TestOpenStreamsEndWithReason(t *testing.T) {
	for _, state := range states[:2] {
		n := newFakeNode(t, "a")
		s, ts := serve(t, n, nil)
		got := events(t, ts.URL+"/v1/subscribe?filter=a&from=first", "", func(e sse) bool {
			if e.event == "caught-up" {
				state.enter(s, n)
			}
			return false
		})
		if last := got[len(got)-1]; len(got) != 2 || last.event != "error" || last.id != "" ||
			!strings.Contains(last.data, state.code) {
			t.Errorf("%s: %+v", state.name, got)
		}
	}
}

// TestPublishDuringRemoval checks that a batch before the removal of the node is published and
// answered, and that the batch after it is refused.
func TestPublishDuringRemoval(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	n.applied = func(int) { close(n.removed) }
	line := fmt.Sprintf(`{"topic":"a","payload":"%s"}`, strings.Repeat("x", batchBytes))
	_, f := publishFails(t, ts, "", line, line)
	if codes(f) != "1 removed " || !strings.Contains(f.Results[1].Error.Message, "not executed") {
		t.Errorf("%s, %+v", codes(f), f.Error)
	}
	if seq := n.stream.Machine().LastSeq(); seq != 1 {
		t.Errorf("%d messages were published, want 1", seq)
	}
}

// TestSnapshotIsFreshOrStale checks that a node without a leader takes a snapshot only with
// allow_stale, and says what may be missing.
func TestSnapshotIsFreshOrStale(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	publishTo(t, ts, "", `{"topic":"a","payload":""}`)
	var taken TakenSnapshot
	callJSON(t, "POST", ts.URL+"/v1/snapshot", "", http.StatusOK, &taken)
	if want := []string{"barrier", "snapshot"}; taken.Stale != "" || !slices.Equal(n.done, want) {
		t.Errorf("%+v after %q, want %q", taken, n.done, want)
	}
	n.behind = errors.New("no leader")
	var e errorBody
	callJSON(t, "POST", ts.URL+"/v1/snapshot", "", http.StatusServiceUnavailable, &e)
	if e.Error.Code != "stale" || e.Error.Detail != 1 ||
		!strings.Contains(e.Error.Message, "allow_stale") {
		t.Errorf("%+v", e.Error)
	}
	callJSON(t, "POST", ts.URL+"/v1/snapshot?allow_stale=true", "", http.StatusOK, &taken)
	if !strings.Contains(taken.Stale, "no leader") || strings.Contains(taken.Stale, "majority") {
		t.Errorf("%+v", taken)
	}
	n.starting = true
	callJSON(t, "POST", ts.URL+"/v1/snapshot?allow_stale=true", "", http.StatusOK, &taken)
	if !strings.Contains(taken.Stale, "majority") {
		t.Errorf("%+v", taken)
	}
	n.older = []report.SnapshotInfo{{ID: "s-1-1", Seq: 1}, {ID: "s-0-1"}}
	callJSON(t, "POST", ts.URL+"/v1/snapshot?allow_stale=true", "", http.StatusOK, &taken)
	if taken.ID != "s-1-1" || !strings.Contains(taken.Stale, "after seq 1 ") {
		t.Errorf("no new snapshot possible: %+v", taken)
	}
	callJSON(t, "POST", ts.URL+"/v1/snapshot?allow_stale=perhaps", "", http.StatusBadRequest, &e)
}
