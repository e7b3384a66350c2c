package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/transport"
)

// RewindRequest is the body of a request to rewind a processor.
type RewindRequest struct {
	// To is a position or seq after which the processor continues, a time from which it continues,
	// "first" or "now".
	To string `json:"to"`
	// Epoch is the epoch that the processor must have. 0 means any.
	Epoch  uint64 `json:"epoch,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// Rewound is the answer to a RewindRequest.
type Rewound struct {
	Name string `json:"name"`
	// Executed is false after a dry run, and if an earlier request has made the same rewind.
	Executed bool `json:"executed"`
	// Old and Dropped are as of the moment before the rewind. An instance that was running may have
	// got a little further.
	Old     ProcessorPlace `json:"old"`
	New     ProcessorPlace `json:"new"`
	Dropped []SavedState   `json:"dropped_checkpoints"`
}

// ProcessorPlace is the position and the epoch of a processor.
type ProcessorPlace struct {
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	Epoch    uint64          `json:"epoch"`
}

func (s *Server) postRewind(w http.ResponseWriter, r *http.Request) error {
	var req RewindRequest
	if err := readJSON(r, &req); err != nil {
		return err
	}
	p, v, err := s.findProcessor(r)
	if err != nil {
		return err
	}
	to, err := s.rewindTarget(v.stream, p.Filters, req.To)
	if err != nil {
		return err
	}
	old := ProcessorPlace{v.stream.Position(p.Position), p.Position, p.Epoch}
	answer := Rewound{Name: p.Name, Old: old, New: old, Dropped: v.checkpointsFrom(p, to+1)}
	if isRewound(p, to, req.Epoch) {
		return writeJSON(w, answer)
	}
	if err := checkEpoch(p, req.Epoch); err != nil {
		return err
	}
	answer.New = ProcessorPlace{v.stream.Position(to), to, p.Epoch + 1}
	if answer.Executed = !req.DryRun; answer.Executed {
		rewind := processor.Command{Op: processor.Rewind, Name: p.Name, Epoch: p.Epoch, To: to}
		if err := s.execute(r.Context(), &rewind); err != nil {
			return err
		}
	}
	return writeJSON(w, answer)
}

// isRewound reports whether p is as a rewind to a seq leaves it, with no instance since. epoch is
// the one before that rewind, or 0 for any.
func isRewound(p *processor.Info, to, epoch uint64) bool {
	return p.Instance == 0 && p.Position == to && (epoch == 0 || epoch == p.Epoch-1)
}

// rewindTarget returns the seq after which a processor or group with some filters shall continue.
// It refuses what the state machine would refuse, so that a dry run does too.
func (s *Server) rewindTarget(l branch.Lineage, filters []string, text string) (uint64, error) {
	at, err := branch.Parse(text)
	if err != nil {
		return s.seqBefore(filters, text)
	}
	if err := l.Check(at); err != nil {
		return 0, forked(err)
	}
	m := s.node.Stream().Machine()
	if last := m.LastSeq(); at.Seq() > last {
		refusal := problem(http.StatusConflict, "not_yet",
			"not executed: seq %d does not exist yet: the newest is %d", at.Seq(), last)
		refusal.Detail = last
		return 0, refusal
	}
	if first := m.FirstSeq(); at.Seq()+1 < first {
		return 0, resultProblem(fsm.Result{Code: fsm.NotRetained, Detail: first})
	}
	return at.Seq(), nil
}

// seqBefore returns the seq before the one at which a subscription from start would begin.
func (s *Server) seqBefore(filters []string, start string) (uint64, error) {
	kind, value, err := wire.ParseStart(start)
	if err != nil || start == "" || kind == wire.StartSeq {
		return 0, badRequest(
			"to %q: want first, now, a position, a seq such as 1042, a time such as 2026-01-31T12:00:00Z, or a time span to go back such as -5m",
			start)
	}
	parsed, err := topic.ParseFilters(filters)
	if err != nil {
		return 0, err
	}
	r, err := s.node.Stream().OpenReader(stream.ReaderOptions{Filters: parsed, Start: kind,
		Value: value})
	if err != nil {
		return 0, err
	}
	defer r.Close()
	if kind == wire.StartTime && r.Next() > r.Head() { // a wrong time zone would skip everything
		return 0, problem(http.StatusConflict, "not_yet",
			`not executed: no message is as new as %s: to skip all messages, rewind to "now"`, start)
	}
	return r.Next() - 1, nil
}

// deleteProcessor removes a processor, and answers with what it was.
func (s *Server) deleteProcessor(w http.ResponseWriter, r *http.Request) error {
	var epoch uint64
	if err := number("epoch", r.URL.Query().Get("epoch"), 1, maxNumber, &epoch); err != nil {
		return err
	}
	p, v, err := s.findProcessor(r)
	if err != nil {
		return err
	}
	if err := checkEpoch(p, epoch); err != nil {
		return err
	}
	remove := processor.Command{Op: processor.Remove, Name: p.Name, Epoch: p.Epoch}
	if err := s.execute(r.Context(), &remove); err != nil {
		return err
	}
	return writeJSON(w, v.describe(p))
}

// checkEpoch returns an error if p does not have the epoch that a request wants. 0 means any.
func checkEpoch(p *processor.Info, want uint64) error {
	if want == 0 || want == p.Epoch {
		return nil
	}
	refusal := resultProblem(fsm.Result{Code: fsm.TakenOver, Detail: p.Epoch})
	if want > p.Epoch {
		refusal.Code, refusal.Detail = "mismatch", p.Position
		refusal.Message = fmt.Sprintf("not executed: processor %s has epoch %d, not %d", p.Name,
			p.Epoch, want)
	}
	return refusal
}

// execute commits a rewind or a removal. Both end the epoch that they name, so a repeat with that
// epoch changes nothing. If the outcome is unknown, the error has this epoch as its detail.
func (s *Server) execute(ctx context.Context, c *processor.Command) error {
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout)
	defer cancel()
	err := transport.Execute(ctx, s.node, c)
	if err == nil {
		return nil
	}
	p := asProblem(err)
	if p.Code == "unknown" {
		p.Detail = c.Epoch
		p.Message = fmt.Sprintf(
			"outcome unknown: it may still be executed: retry with epoch %d, so that it is not executed twice",
			c.Epoch)
	}
	return p
}
