package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cmd/cantus/output"
)

// longStatus returns the status of a cluster with many problems, whose texts are as long as nodes
// make them.
func longStatus() report.Status {
	why := strings.Repeat("its files were damaged and wait for a leader ", 10)
	aside := report.AsideStatus{
		Was:    "0123456789abcdef",
		At:     time.Unix(1_000_000, 0),
		Part:   "raft",
		Folder: "/var/lib/cantus/damaged-1",
		Reason: "log.db: page 7 is bad",
	}
	brief := aside
	brief.Reason = "log.db…"
	s := report.Status{
		ClusterID:  "00112233445566778899aabbccddeeff",
		NodeID:     "aaaaaaaa-0892-467d-85f9-4b8de750141a",
		State:      report.StateDegraded,
		Leader:     "aaaaaaaa-0892-467d-85f9-4b8de750141a",
		AppliedSeq: 123_456_789,
		Aside:      &aside,
	}
	for i, id := range []string{"aaaaaaaa-0892-467d-85f9-4b8de750141a",
		"bbbbbbbb-0892-467d-85f9-4b8de750141a", "cccccccc-0892-467d-85f9-4b8de750141a"} {
		n := report.NodeStatus{
			ID:         id,
			Name:       fmt.Sprintf("node-%d", i),
			Role:       report.RoleFollower,
			AppliedSeq: 123_456_789,
			ClientAddr: "10.10.10.10:4790",
			HTTPAddr:   "10.10.10.10:4791",
			RaftAddr:   "10.10.10.10:4792",
			Aside:      &brief,
		}
		if i > 0 {
			n.Problem = why
			s.Problems = append(s.Problems, n.Title()+": "+why)
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// TestStatusFitsATerminal checks that no line is wider than the terminal, and that no problem,
// address or id of any node is cut.
func TestStatusFitsATerminal(t *testing.T) {
	s := longStatus()
	for _, width := range []int{80, 120} {
		var out bytes.Buffer
		a := &app{Writer: output.Writer{Out: &out, Width: width}}
		if err := a.printStatus(clusterStatus{Status: s}); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > width {
				t.Errorf("%d columns on a terminal of %d: %s", n, width, line)
			}
		}
		flat := strings.Join(strings.Fields(out.String()), " ")
		texts := append(report.DamagedFolders(s), s.Problems...)
		for _, n := range s.Nodes {
			texts = append(texts, n.ID, n.ClientAddr, n.HTTPAddr, n.RaftAddr)
		}
		for _, want := range texts {
			if !strings.Contains(flat, strings.Join(strings.Fields(want), " ")) {
				t.Errorf("a terminal of %d lacks %q:\n%s", width, want, out.String())
			}
		}
	}
}

// TestDamagedFolders checks that the damaged folders of all nodes are listed, with the whole reason
// of the node that answers.
func TestDamagedFolders(t *testing.T) {
	texts := report.DamagedFolders(longStatus())
	if len(texts) != 3 || !strings.Contains(texts[0], "page 7 is bad") ||
		!strings.Contains(texts[2],
			"node cccccccc-0892-467d-85f9-4b8de750141a (node-2): its files were damaged (raft) "+
				"and have been in /var/lib/cantus/damaged-1 since 1970-01-12") {
		t.Errorf("%q", texts)
	}
	texts = report.DamagedFolders(report.Status{Nodes: []report.NodeStatus{{ID: "a"}}})
	if texts != nil {
		t.Errorf("no node has a damaged folder: %q", texts)
	}
}

func TestNodeProblems(t *testing.T) {
	nodes := []report.NodeStatus{
		{ID: "a", Healthy: true},
		{ID: "b", Name: "x", Role: report.RoleFollower, Problem: "does not answer"},
		{ID: "c", Role: report.RoleLeft},
	}
	if got := fmt.Sprint(nodeProblems(nodes)); got != "[node b (x): does not answer]" {
		t.Error(got)
	}
	for i, want := range []string{"ok", "bad", "not a member"} {
		if got := nodes[i].HealthText(); got != want {
			t.Errorf("%s: %q, want %q", nodes[i].ID, got, want)
		}
	}
}

func TestUnknownNumbersOfNodes(t *testing.T) {
	var out bytes.Buffer
	a := &app{Writer: output.Writer{Out: &out}}
	a.printNodes([]report.NodeStatus{
		{ID: "1", Name: "b", Role: report.RoleFollower, LastContactMS: -1,
			Problem: "does not answer"},
		{ID: "2", Name: "a", Role: report.RoleLeader, AppliedSeq: 5, AppliedIndex: 9},
	})
	if lines := strings.Split(out.String(), "\n"); !strings.Contains(lines[1], " a ") ||
		!strings.Contains(lines[1], " 5 ") || strings.Count(lines[2], "unknown") != 3 {
		t.Errorf("nodes:\n%s", out.String())
	}
}
