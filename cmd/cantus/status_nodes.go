package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cantus-bus/cantus/cluster/report"
)

// printNodes prints the state of the nodes as a table that fits a terminal, and below it their ids
// and addresses, which must not be shortened. The caller prints their problems, which are too long
// for a cell.
func (a *app) printNodes(nodes []report.NodeStatus) {
	nodes = slices.SortedStableFunc(slices.Values(nodes), func(a, b report.NodeStatus) int {
		return strings.Compare(a.Name, b.Name)
	})
	state, places := make([][]any, len(nodes)), make([][2]string, len(nodes))
	for i, n := range nodes {
		var seq, lag, heard any = n.AppliedSeq, n.LagEntries, "unknown"
		if n.LastContactMS >= 0 {
			heard = fmt.Sprintf("%dms ago", n.LastContactMS)
		} else if n.AppliedIndex == 0 && n.Problem != "" {
			seq, lag = "unknown", "unknown" // the node did not answer
		}
		state[i] = []any{cmp.Or(n.Name, n.ID), n.Role, n.HealthText(), seq, lag, heard}
		places[i] = [2]string{n.Name, fmt.Sprintf("id=%s client=%s http=%s raft=%s",
			n.ID, orNone(n.ClientAddr), orNone(n.HTTPAddr), orNone(n.RaftAddr))}
	}
	a.Table([]string{"name", "role", "health", "applied seq", "lag", "heard leader"},
		[]int{3, 4, 5}, state)
	a.Printf("")
	a.Fields(places...)
}

// nodeProblems returns the problems of the nodes, each with the node's id and name.
func nodeProblems(nodes []report.NodeStatus) (texts []string) {
	for _, n := range nodes {
		if n.Problem != "" {
			texts = append(texts, n.Title()+": "+n.Problem)
		}
	}
	return texts
}
