package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/wire"
)

// forwardedHeader marks a request that a node has forwarded. Such a request is not forwarded again.
const forwardedHeader = "Cantus-Forwarded-By"

// onLeader returns a handler that runs handle on the leader. On other nodes it forwards the
// request.
func (s *Server) onLeader(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.removed() { // the leader that it remembers is not its leader any more
			return s.refusal()
		}
		leader, err := s.waitLeader(r.Context())
		switch {
		case err != nil:
			return err
		case leader.ID == s.node.NodeID():
			return handle(w, r)
		case r.Header.Get(forwardedHeader) != "":
			return problem(http.StatusServiceUnavailable, "not_leader",
				"the leader changed while the request was forwarded: try again")
		case leader.HTTPAddr == "":
			return problem(http.StatusServiceUnavailable, "not_leader",
				"node %s leads, but its HTTP address is not known here: send the request to it",
				leader.ID)
		}
		s.proxy("leader", leader.HTTPAddr).ServeHTTP(w, r)
		return nil
	}
}

// waitLeader returns the leader. If there is none, it waits for one, at most RequestTimeout.
func (s *Server) waitLeader(ctx context.Context) (wire.NodeInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout)
	defer cancel()
	for {
		changed := s.node.TopologyChanged()
		t := s.node.Topology()
		for _, n := range t.Nodes {
			if n.ID == t.LeaderID && t.LeaderID != "" {
				return n, nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return wire.NodeInfo{}, problem(http.StatusServiceUnavailable, "no_leader",
				"no leader within %v", s.opts.RequestTimeout)
		}
	}
}

// onNode returns a handler that runs handle on the node in the parameter "node", or else here.
func (s *Server) onNode(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		q := r.URL.Query()
		id, nodes := cmp.Or(q.Get("node"), s.node.NodeID()), s.node.Topology().Nodes
		if id == s.node.NodeID() {
			return handle(w, r)
		}
		i := slices.IndexFunc(nodes, func(n wire.NodeInfo) bool { return n.ID == id })
		if i < 0 || r.Header.Get(forwardedHeader) != "" { // another node may have its address now
			return fmt.Errorf("node %.100s: %w", id, report.ErrNoNode)
		}
		if r.Method == http.MethodGet { // a snapshot may take long
			ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
			defer cancel()
			r = r.WithContext(ctx)
		}
		s.proxy("node", nodes[i].HTTPAddr).ServeHTTP(w, r)
		return nil
	}
}

// proxy returns a handler that forwards requests to the "leader" or the "node" at addr.
func (s *Server) proxy(who, addr string) http.Handler {
	return &httputil.ReverseProxy{
		Transport: s.peers.Transport,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(&url.URL{Scheme: "http", Host: addr})
			p.Out.Header.Set(forwardedHeader, s.node.NodeID())
			p.Out.Header.Del("Origin") // Guard has compared it with the name of this node
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			writeError(w, problem(http.StatusBadGateway, who+"_unreachable",
				"the %s at %s does not answer: %v", who, addr, err))
		},
		FlushInterval: 100 * time.Millisecond,
	}
}
