package report

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/internal/units"
)

// Line is a line of a summary for people.
type Line struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Describe sets Time and the texts for people, which the command line and the console show:
// Summary, DamagedFolders, and the Health of each node.
func (s *Status) Describe(now time.Time) {
	s.Time, s.DamagedFolders = now, DamagedFolders(*s)
	s.Summary = append([]Line{
		{"cluster", cmp.Or(s.ClusterID, "none")},
		{"health", healthText(*s)},
		{"leader", s.LeaderText()},
		{"commit index", fmt.Sprintf("%d (applied here: %d)", s.CommitIndex, s.AppliedIndex)},
		{"stream", streamText(*s)},
		{"can lose", toleranceText(*s)},
	}, diskFields(*s, now)...)
	for i, n := range s.Nodes {
		s.Nodes[i].Health = n.HealthText()
	}
}

func streamText(s Status) string {
	if s.AppliedIndex == 0 {
		return "unknown: this node has applied nothing yet"
	}
	if s.AppliedSeq+1 == s.FirstSeq || s.AppliedSeq == 0 {
		return fmt.Sprintf("no message is kept; the next has seq %d", s.AppliedSeq+1)
	}
	if s.AppliedSeq == s.FirstSeq {
		return fmt.Sprintf("seq %d to %[1]d, 1 message kept", s.FirstSeq)
	}
	return fmt.Sprintf("seq %d to %d, %s messages kept", s.FirstSeq, s.AppliedSeq,
		units.Count(int64(s.AppliedSeq+1-s.FirstSeq)))
}

// toleranceText says how many voters can fail now before publishes stop.
func toleranceText(s Status) string {
	switch n := s.FailureTolerance; {
	case s.State == StateWaiting:
		return "no node: the cluster has not begun here"
	case s.State == StateDown:
		return "no node: publishes have stopped"
	case n == 0:
		return "no node: if one fails, publishes stop"
	default:
		return units.Counted(n, "node") + " without stopping publishes"
	}
}

// healthText returns the cluster's state, in capitals if something is wrong.
func healthText(s Status) string {
	switch {
	case s.Healthy:
		return "healthy"
	case s.State == "": // the node runs an older version
		s.State = "not healthy"
	}
	return strings.ToUpper(s.State) + " (see the problems below)"
}

// diskFields describe what the node that answers has on disk.
func diskFields(s Status, now time.Time) (fields []Line) {
	if s.CatchUp != nil {
		fields = append(fields, Line{"catching up", s.CatchUp.String()})
	}
	h := s.History
	if h == nil {
		return append(fields, Line{"history here",
			"not kept: readers can only go back to the start of the tip"})
	}
	text := fmt.Sprintf("seq %s, %s in %s", units.Span(h.FirstSeq, h.LastSeq),
		units.Size(h.Bytes), units.Counted(h.Files, "file"))
	if h.PendingWindows > 0 || h.PendingGenerations > 0 {
		text += fmt.Sprintf("; %s and %s still to be written",
			units.Counted(h.PendingWindows, "window"),
			units.Counted(h.PendingGenerations, "generation"))
	}
	fields = append(fields, Line{"history here", text})
	if scrubs := scrubText(h, now); scrubs != "" {
		fields = append(fields, Line{"scrubbed here", scrubs})
	}
	if len(h.Damaged) > 0 {
		fields = append(fields, Line{"damaged", strings.Join(h.Damaged, "; ")})
	}
	snapshot := "none yet"
	if s.Snapshot != nil {
		log := "is empty"
		if s.LogFirstIndex > 0 {
			log = fmt.Sprintf("begins at index %d", s.LogFirstIndex)
		}
		snapshot = fmt.Sprintf("seq %d, %s ago, %s; the log here %s", s.Snapshot.Seq,
			units.Age(now.Sub(s.Snapshot.Time)), units.Size(s.Snapshot.StateBytes), log)
	}
	return append(fields, Line{"snapshot here", snapshot})
}

// scrubText says how much of history was checked and repaired since the node started. It returns ""
// if nothing was.
func scrubText(h *HistoryStatus, now time.Time) string {
	var parts []string
	if h.ScrubbedBytes > 0 {
		parts = append(parts, units.Size(int64(h.ScrubbedBytes))+" since the start")
	}
	if !h.ScrubbedAt.IsZero() {
		parts = append(parts, fmt.Sprintf("all of it %s ago",
			units.Age(now.Sub(h.ScrubbedAt))))
	}
	if h.Repaired > 0 {
		parts = append(parts, units.Counted(h.Repaired, "damaged file")+" replaced from other nodes")
	}
	return strings.Join(parts, ", ")
}

// HealthText returns the health of a node in a word or three.
func (n NodeStatus) HealthText() string {
	switch {
	case n.Healthy:
		return "ok"
	case n.Role == RoleNew && n.Problem == "":
		return "waiting"
	case n.Role == RoleLeft && n.Problem == "":
		return "not a member"
	}
	return "bad"
}

// Title returns the id and the name of a node, for sentences.
func (n NodeStatus) Title() string {
	if n.Name == "" {
		return "node " + n.ID
	}
	return fmt.Sprintf("node %s (%s)", n.ID, n.Name)
}

// DamagedFolders says which nodes have moved damaged files away, why and where to. Only the node
// that answers gives its whole reason; those of others are shortened.
func DamagedFolders(s Status) (texts []string) {
	for _, n := range s.Nodes {
		aside := n.Aside
		if n.ID == s.NodeID && s.Aside != nil {
			aside = s.Aside
		}
		if aside != nil {
			texts = append(texts, fmt.Sprintf(
				"%s: %s; remove that folder when the node is healthy and nobody needs the files",
				n.Title(), aside))
		}
	}
	return texts
}

// LeaderText returns the name and id of the leader, and its term.
func (s Status) LeaderText() string {
	for _, n := range s.Nodes {
		if n.ID == s.Leader && n.Name != "" {
			return fmt.Sprintf("%s (%s), term %d", n.Name, n.ID, s.Term)
		}
	}
	return fmt.Sprintf("%s, term %d", cmp.Or(s.Leader, "none"), s.Term)
}
