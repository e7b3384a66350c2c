package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/wire"
)

// maxControlBody limits the body of a control request, in bytes.
const maxControlBody = 64 << 10

func (s *Server) getLive(w http.ResponseWriter, _ *http.Request) error {
	return writeJSON(w, map[string]any{
		"live":    true,
		"node_id": s.node.NodeID(),
		"removed": s.removed(),
	})
}

func (s *Server) getReady(w http.ResponseWriter, _ *http.Request) error {
	if err := s.node.Ready(); err != nil {
		return problem(http.StatusServiceUnavailable, "not_ready", "%v", err)
	}
	return writeJSON(w, map[string]any{"ready": true, "node_id": s.node.NodeID()})
}

func (s *Server) getStatus(w http.ResponseWriter, r *http.Request) error {
	return writeJSON(w, s.status(r.Context()))
}

// status returns the status with its texts for people.
func (s *Server) status(ctx context.Context) report.Status {
	status := s.node.Status(ctx)
	status.Describe(time.Now().UTC())
	return status
}

func (s *Server) getNodes(w http.ResponseWriter, r *http.Request) error {
	return writeJSON(w, map[string]any{"nodes": s.status(r.Context()).Nodes})
}

func (s *Server) postNode(w http.ResponseWriter, r *http.Request) error {
	var req struct {
		ID       string `json:"id"`
		RaftAddr string `json:"raft_addr"`
		Voter    bool   `json:"voter"`
	}
	if err := readJSON(r, &req); err != nil {
		return err
	}
	if req.ID == "" || req.RaftAddr == "" {
		return badRequest(
			"id and raft_addr are required: the status of the new node and its identity file name both")
	}
	return s.change(w, r, func(ctx context.Context) error {
		n, err := s.findNode(ctx, req.ID, report.Find)
		if err == nil && n.ID != req.ID && n.IsMember() {
			return fmt.Errorf("%s is already a member, with the id %s: to add another node of "+
				"this name, use its id", req.ID, n.ID)
		}
		if err != nil {
			return err
		}
		return s.node.AddNode(ctx, n.ID, req.RaftAddr, req.Voter)
	})
}

func (s *Server) deleteNode(w http.ResponseWriter, r *http.Request) error {
	return s.change(w, r, func(ctx context.Context) error {
		n, err := s.findNode(ctx, r.PathValue("id"), report.FindToRemove)
		if err != nil {
			return err
		}
		return s.node.RemoveNode(ctx, n.ID)
	})
}

func (s *Server) postTransfer(w http.ResponseWriter, r *http.Request) error {
	var req struct {
		To string `json:"to"`
	}
	if err := readJSON(r, &req); err != nil {
		return err
	}
	return s.change(w, r, func(ctx context.Context) error {
		n, err := s.findNode(ctx, req.To, report.Find)
		if err != nil {
			return err
		}
		return s.node.TransferLeader(ctx, n.ID)
	})
}

// findNode returns the node that a request names: by its id, its name or one of its addresses. If
// this node does not know it, findNode takes the text for an id, and the cluster decides.
func (s *Server) findNode(ctx context.Context, text string,
	find func([]report.NodeStatus, string) (report.NodeStatus, error)) (report.NodeStatus, error) {
	asID := report.NodeStatus{ID: text}
	isID := func(n wire.NodeInfo) bool { return n.ID == text }
	if text == "" || slices.ContainsFunc(s.node.Topology().Nodes, isID) {
		return asID, nil // the status takes longer
	}
	n, err := find(s.node.Status(ctx).Nodes, text)
	if errors.Is(err, report.ErrNoNode) {
		return asID, nil
	}
	return n, err
}

// change calls do, which changes the membership or the leader, with the time limit. It answers with
// the leader and the term afterwards.
func (s *Server) change(w http.ResponseWriter, r *http.Request,
	do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
	defer cancel()
	if err := do(ctx); err != nil {
		p := asProblem(err)
		if p.status == http.StatusInternalServerError {
			// The cluster refused the change. This is not a fault of the server.
			p = problem(http.StatusConflict, "refused", "%v", err)
		}
		return p
	}
	t := s.node.Topology()
	return writeJSON(w, map[string]any{"ok": true, "leader": t.LeaderID, "term": t.Term})
}

// readJSON decodes a small body. It refuses unknown fields. An empty body does not change v.
func readJSON(r *http.Request, v any) error {
	dec := json.NewDecoder(io.LimitReader(r.Body, maxControlBody))
	dec.DisallowUnknownFields()
	err := dec.Decode(v)
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err == nil {
		if _, more := dec.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("text follows the object")
		}
	}
	if err != nil {
		return badRequest("body of %s: %v: see /v1/openapi.yaml", r.URL.Path, err)
	}
	return nil
}

// noBody returns a handler that refuses a body with fields, which would be ignored.
func noBody(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := readJSON(r, &struct{}{}); err != nil {
			return err
		}
		return handle(w, r)
	}
}
