package httpapi

import (
	"context"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/transport"
)

// Processor describes a processor.
type Processor struct {
	Name    string   `json:"name"`
	Filters []string `json:"filters"`
	// Position says up to where all matching messages are processed. Seq is its seq.
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	// Lag is the number of messages after the position, also of those that do not match.
	Lag     uint64 `json:"lag"`
	Epoch   uint64 `json:"epoch"`
	Changed Time   `json:"changed"`
	// HoldsRetention is true if messages beyond retention are kept for the processor.
	HoldsRetention bool `json:"holds_retention"`
	// Keep is the largest number of checkpoints. They are sorted, oldest first.
	Keep        int          `json:"keep"`
	Checkpoints []SavedState `json:"checkpoints"`
}

// SavedState describes a checkpoint of a processor.
type SavedState struct {
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	Epoch    uint64          `json:"epoch"`
	Time     Time            `json:"time"`
	SHA256   string          `json:"sha256"`
	Size     uint64          `json:"size"`    // in bytes
	Version  string          `json:"version"` // of the application
}

// ProcessorList lists all processors, sorted by name.
type ProcessorList struct {
	Processors []Processor `json:"processors"`
}

func (v view) describe(p *processor.Info) Processor {
	return Processor{
		Name:           p.Name,
		Filters:        p.Filters,
		Position:       v.stream.Position(p.Position),
		Seq:            p.Position,
		Lag:            p.Lag(v.head),
		Epoch:          p.Epoch,
		Changed:        Time(p.Time),
		HoldsRetention: v.holds("processor", p.Name),
		Keep:           p.Keep,
		Checkpoints:    v.checkpointsFrom(p, 0),
	}
}

// checkpointsFrom describes the checkpoints of p at or above seq.
func (v view) checkpointsFrom(p *processor.Info, seq uint64) []SavedState {
	list := []SavedState{}
	for _, c := range p.Checkpoints {
		if c.Position >= seq {
			list = append(list, SavedState{Position: v.stream.Position(c.Position), Seq: c.Position,
				Epoch: c.Epoch, Time: Time(c.Time), SHA256: c.Sum.String(), Size: c.Size,
				Version: c.Version})
		}
	}
	return list
}

func (s *Server) getProcessors(w http.ResponseWriter, r *http.Request) error {
	v, err := s.listView(r, "processors")
	if err != nil {
		return err
	}
	list := ProcessorList{Processors: []Processor{}}
	for _, p := range s.node.Stream().Machine().Processors() {
		list.Processors = append(list.Processors, v.describe(&p.Info))
	}
	return writeJSON(w, list)
}

// findProcessor returns the processor that the path names, with everything that was committed
// before the request.
func (s *Server) findProcessor(r *http.Request) (p *processor.Info, v view, err error) {
	name := r.PathValue("name")
	if err := processor.ValidateName(name); err != nil {
		return nil, v, problem(http.StatusBadRequest, "bad_name", "%v", err)
	}
	found, err := transport.Describe(r.Context(), s.node, name)
	if err != nil {
		return nil, v, withListHint(err, "processor")
	}
	v, err = s.view()
	return &found.Info, v, err
}

func (s *Server) getProcessor(w http.ResponseWriter, r *http.Request) error {
	p, v, err := s.findProcessor(r)
	if err != nil {
		return err
	}
	return writeJSON(w, v.describe(p))
}

// getState answers with the state of a checkpoint. If a read fails after the first, the answer ends
// before its Content-Length.
func (s *Server) getState(w http.ResponseWriter, r *http.Request) error {
	p, _, err := s.findProcessor(r)
	if err != nil {
		return err
	}
	sum := r.PathValue("sha256")
	i := slices.IndexFunc(p.Checkpoints, func(c processor.Checkpoint) bool {
		return c.Sum.String() == sum
	})
	if i < 0 {
		return problem(http.StatusNotFound, "not_found",
			"processor %s has no checkpoint with the SHA-256 %.80q: a newer one may have replaced it: see /v1/processors/%s",
			p.Name, sum, p.Name)
	}
	c := &p.Checkpoints[i]
	state := &stateReader{ctx: r.Context(), node: s.node, name: p.Name, sum: c.Sum,
		part: make([]byte, 0, min(c.Size, statePart))}
	if err := state.load(0); err != nil { // while the status can tell it
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("ETag", `"`+sum+`"`)
	http.ServeContent(w, r, "", time.Time{}, io.NewSectionReader(state, 0, int64(c.Size)))
	return nil
}

// statePart is how much of a state is read at once. The node checks a whole block of this size for
// each read, however short it is.
const statePart = 256 << 10

// stateReader reads the state of a checkpoint in parts. It is not safe for concurrent use.
type stateReader struct {
	ctx  context.Context
	node Node
	name string
	sum  processor.Sum

	part  []byte // Invariant: the bytes of the state from start on
	start int64
}

// ReadAt implements io.ReaderAt. The range must be within the state.
func (r *stateReader) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < r.start || at >= r.start+int64(len(r.part)) {
			if err := r.load(at - at%statePart); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], r.part[at-r.start:])
	}
	return n, nil
}

func (r *stateReader) load(start int64) error {
	n, err := transport.ReadState(r.ctx, r.node, r.name, r.sum, uint64(start), r.part[:cap(r.part)])
	r.part, r.start = r.part[:n], start
	return err
}
