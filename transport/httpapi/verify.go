package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/wire"
)

// NodeDigest is the digest of one node's state at a checkpoint.
type NodeDigest struct {
	ID    string            `json:"id"`
	Index uint64            `json:"index,omitempty"` // log entry of the checkpoint
	Seq   uint64            `json:"seq"`             // newest message at the checkpoint
	Parts map[string]string `json:"parts,omitempty"` // digest of each part of the state
	// KeepsHistory is true if the node has files of history to compare.
	KeepsHistory bool   `json:"keeps_history"`
	Error        string `json:"error,omitempty"` // why there is no digest
}

// Verification compares the state of all nodes at one entry of the log, and their files of history.
type Verification struct {
	Seq uint64 `json:"seq"`
	// Equal is true if every node answered and there are no differences.
	Equal       bool         `json:"equal"`
	Differences []string     `json:"differences"`
	Nodes       []NodeDigest `json:"nodes"`
	// Files is the number of files of history that more than one node has. Their hashes were
	// compared.
	Files int `json:"files"`
	// CheckpointFiles is the number of files of processors' checkpoints. Every node must have them.
	CheckpointFiles int `json:"checkpoint_files"`
	// Behind lists the generations that nodes have not written yet. These nodes have the messages
	// in other files, which cannot be compared.
	Behind []string `json:"behind,omitempty"`
}

func (s *Server) postCheckpoint(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
	defer cancel()
	id, err := s.node.Checkpoint(ctx)
	if err != nil {
		return err
	}
	return writeJSON(w, map[string]string{"id": strconv.FormatUint(id, 10)})
}

// getCheckpoint answers with the digest of this node at a checkpoint. It waits until the checkpoint
// is applied, at most RequestTimeout.
func (s *Server) getCheckpoint(w http.ResponseWriter, r *http.Request) error {
	id, err := strconv.ParseUint(r.PathValue("id"), 10, 64)
	if err != nil {
		return badRequest("checkpoint id %q is not a number", r.PathValue("id"))
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
	defer cancel()
	d, err := s.node.CheckpointDigest(ctx, id)
	if err != nil {
		return err
	}
	return writeJSON(w, s.ownDigest(d))
}

// verifyLine is a line of the answer to a verification with progress: a step that begins, or else
// the result or an error.
type verifyLine struct {
	Step   string        `json:"step,omitempty"`
	Done   *int          `json:"done,omitempty"` // steps before this one
	Steps  int           `json:"steps,omitempty"`
	Result *Verification `json:"result,omitempty"`
	Error  *Problem      `json:"error,omitempty"`
}

var verifySteps = []string{
	"committing a checkpoint",
	"comparing the state of the nodes",
	"comparing their files, and waiting for those that are being written",
}

func (s *Server) serveVerify(w http.ResponseWriter, r *http.Request) error {
	progress, err := flag(r.URL.Query(), "progress")
	if err != nil {
		return err
	}
	if !progress {
		v, err := s.verify(r.Context(), func(int) {})
		if err != nil {
			return err
		}
		return writeJSON(w, v)
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	send := func(line verifyLine) { // if that fails, the request's context ends
		_, _ = w.Write(append(appendJSON(nil, line), '\n'))
		_ = http.NewResponseController(w).Flush()
	}
	var last verifyLine
	last.Result, err = s.verify(r.Context(), func(step int) {
		send(verifyLine{Step: verifySteps[step], Done: &step, Steps: len(verifySteps)})
	})
	if err != nil {
		last.Error = s.withReason(err)
	}
	send(last)
	return nil
}

// verify compares all nodes. It calls begin with the index of each of verifySteps.
func (s *Server) verify(request context.Context, begin func(step int)) (*Verification, error) {
	ctx, cancel := context.WithTimeout(request, s.opts.RequestTimeout)
	defer cancel()
	begin(0)
	id, err := s.node.Checkpoint(ctx)
	if err != nil {
		return nil, err
	}
	begin(1)
	own, err := s.node.CheckpointDigest(ctx, id)
	if err != nil {
		return nil, err
	}
	v := compare(s.ownDigest(own), s.otherDigests(ctx, id))
	begin(2)
	s.verifyFiles(request, &v, wantedHistory(s.node.Stream().Machine()))
	return &v, nil
}

func (s *Server) ownDigest(d fsm.Digest) NodeDigest {
	return NodeDigest{
		ID:           s.node.NodeID(),
		Index:        d.Index,
		Seq:          d.Seq,
		Parts:        d.Parts,
		KeepsHistory: s.node.Stream().HistoryStatus() != nil,
	}
}

// otherDigests requests the digests of all other nodes at checkpoint id, in parallel.
func (s *Server) otherDigests(ctx context.Context, id uint64) []NodeDigest {
	var others []wire.NodeInfo
	for _, n := range s.node.Topology().Nodes {
		if n.ID != s.node.NodeID() {
			others = append(others, n)
		}
	}
	var wg sync.WaitGroup
	digests := make([]NodeDigest, len(others))
	for i, n := range others {
		wg.Go(func() {
			d := &digests[i]
			if err := s.getFrom(ctx, n, fmt.Sprintf("/v1/checkpoint/%d", id), d); err != nil {
				*d = NodeDigest{Error: err.Error()}
			}
			d.ID = n.ID
		})
	}
	wg.Wait()
	return digests
}

// getFrom sends a GET request to another node and decodes the answer into v.
func (s *Server) getFrom(ctx context.Context, n wire.NodeInfo, path string, v any) error {
	if n.HTTPAddr == "" {
		return errors.New("its HTTP address is not known: is it up?")
	}
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.HTTPAddr+path, nil)
	if err != nil {
		return err
	}
	resp, err := s.peers.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		var body errorBody
		if json.NewDecoder(resp.Body).Decode(&body) == nil && body.Error != nil {
			return body.Error
		}
		return fmt.Errorf("answered %s", resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(v)
}

// compare compares the digests of the other nodes with that of this node.
func compare(own NodeDigest, others []NodeDigest) Verification {
	v := Verification{
		Seq:         own.Seq,
		Differences: []string{},
		Nodes:       append([]NodeDigest{own}, others...),
	}
	for _, o := range others {
		v.Differences = append(v.Differences, differences(own, o)...)
	}
	slices.Sort(v.Differences)
	v.Equal = len(v.Differences) == 0
	return v
}

// differences describes how the digest of another node differs from that of this node.
func differences(own, o NodeDigest) []string {
	if o.Error != "" {
		return []string{fmt.Sprintf("node %s: no digest: %s", o.ID, o.Error)}
	}
	var out []string
	if o.Seq != own.Seq || o.Index != own.Index {
		out = append(out, fmt.Sprintf("node %s: seq %d at index %d, but %d at %d on %s", o.ID,
			o.Seq, o.Index, own.Seq, own.Index, own.ID))
	}
	for part, digest := range own.Parts {
		if o.Parts[part] != digest {
			out = append(out, fmt.Sprintf("node %s: %s is %s, but %s on %s", o.ID, part,
				o.Parts[part], digest, own.ID))
		}
	}
	for part := range o.Parts {
		if _, ok := own.Parts[part]; !ok {
			out = append(out, fmt.Sprintf("node %s: has a part %q, which %s lacks", o.ID, part,
				own.ID))
		}
	}
	return out
}
