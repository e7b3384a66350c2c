package httpapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/transport"
)

// RedriveRequest is the body of a request to redrive dead letters. It has one of its fields.
type RedriveRequest struct {
	Letters []string `json:"letters,omitempty"` // their seqs or positions
	All     bool     `json:"all,omitempty"`
}

// Redriven is the answer to a RedriveRequest.
type Redriven struct {
	Name     string `json:"name"`
	Redriven uint64 `json:"redriven"` // number of dead letters that have become jobs
	// Skipped is the number of the others. The group had no room for them, or another request has
	// redriven them meanwhile.
	Skipped uint64 `json:"skipped"`
}

func (s *Server) postRedrive(w http.ResponseWriter, r *http.Request) error {
	var req RedriveRequest
	if err := readJSON(r, &req); err != nil {
		return err
	}
	if req.All == (len(req.Letters) > 0) {
		return badRequest(`want either "letters" with seqs or positions, or "all": true`)
	}
	g, v, err := s.findGroup(r)
	if err != nil {
		return err
	}
	seqs, err := v.findLetters(g, req.Letters)
	if err != nil {
		return err
	}
	wanted := len(seqs)
	if req.All {
		wanted, _ = g.Letters(v.first, 0)
	}
	n, err := s.executeGroup(r.Context(),
		&group.Command{Op: group.Redrive, Name: g.Name(), Seqs: seqs})
	if err != nil {
		return err
	}
	return writeJSON(w, Redriven{Name: g.Name(), Redriven: n, Skipped: max(uint64(wanted), n) - n})
}

// findLetters returns the seqs of dead letters, each once. If the group does not have them all, the
// error names the others.
func (v view) findLetters(g *groups.Group, letters []string) (seqs []uint64, err error) {
	var unknown []string
	seen := map[uint64]bool{}
	for _, text := range letters {
		var seq uint64 // stays 0 for an empty text, and no letter has that seq
		if err := position(v.stream, "letters", text, 1, &seq); err != nil {
			return nil, err
		}
		if _, next := g.Letters(max(seq, v.first), 1); len(next) == 0 || next[0] != seq {
			unknown = append(unknown, text)
		} else if !seen[seq] {
			seqs, seen[seq] = append(seqs, seq), true
		}
	}
	if len(unknown) > 0 {
		return nil, problem(http.StatusNotFound, "not_found",
			"not executed: group %s has no dead letter at %.200s: it was redriven already, "+
				`or that is the original message: "cantus group show %[1]s" lists the dead letters`,
			g.Name(), strings.Join(unknown, ", "))
	}
	return seqs, nil
}

// GroupRewindRequest is the body of a request to rewind a group.
type GroupRewindRequest struct {
	To     string `json:"to"` // as in a RewindRequest
	DryRun bool   `json:"dry_run,omitempty"`
}

// GroupRewound is the answer to a GroupRewindRequest.
type GroupRewound struct {
	Name     string `json:"name"`
	Executed bool   `json:"executed"` // false after a dry run
	// Old is as of the moment before the rewind. Members may have got a little further.
	Old     GroupPlace `json:"old"`
	New     GroupPlace `json:"new"`
	Dropped uint64     `json:"dropped_jobs"` // unfinished jobs that the group had read
}

func (s *Server) postGroupRewind(w http.ResponseWriter, r *http.Request) error {
	var req GroupRewindRequest
	if err := readJSON(r, &req); err != nil {
		return err
	}
	g, v, err := s.findGroup(r)
	if err != nil {
		return err
	}
	if e := transport.CheckGroupOp(s.node, group.Rewind); e != nil { // also for a dry run
		return e
	}
	old := g.Summary()
	to, err := s.rewindTarget(v.stream, old.Config.Filters, req.To)
	if err != nil {
		return err
	}
	answer := GroupRewound{Name: g.Name(), Executed: !req.DryRun, Old: v.groupPlace(g.Needs()),
		New: v.groupPlace(to), Dropped: uint64(old.Jobs)}
	if answer.Executed {
		rewind := group.Command{Op: group.Rewind, Name: g.Name(), To: to}
		if answer.Dropped, err = s.executeGroup(r.Context(), &rewind); err != nil {
			return err
		}
	}
	return writeJSON(w, answer)
}

// deleteGroup removes a group, and answers with what it was.
func (s *Server) deleteGroup(w http.ResponseWriter, r *http.Request) error {
	g, v, err := s.findGroup(r)
	if err != nil {
		return err
	}
	remove := group.Command{Op: group.Remove, Name: g.Name()}
	if _, err := s.executeGroup(r.Context(), &remove); err != nil {
		return err
	}
	return writeJSON(w, v.describeGroup(g))
}

// executeGroup commits a command, and returns the detail of its outcome.
func (s *Server) executeGroup(ctx context.Context, c *group.Command) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout)
	defer cancel()
	detail, err := transport.ExecuteGroup(ctx, s.node, c)
	if err == nil {
		return detail, nil
	}
	p := asProblem(err)
	if p.Code == "unknown" {
		p.Message = "outcome unknown: it may still be executed: look at the group before you try again"
	}
	return 0, p
}
