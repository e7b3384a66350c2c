package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cmd/cantus/output"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// TestPrintVerification checks that replicas that differ are distinguished from replicas that did
// not answer.
func TestPrintVerification(t *testing.T) {
	x := map[string]string{"stream": "11", "topics": strings.Repeat("2", 64)}
	y := map[string]string{"stream": "99", "topics": strings.Repeat("2", 64)}
	type nodes = []httpapi.NodeDigest
	a, b := httpapi.NodeDigest{ID: "a", Parts: x}, httpapi.NodeDigest{ID: "b", Parts: x}
	differs := httpapi.NodeDigest{ID: "b", Parts: y}
	silent := httpapi.NodeDigest{ID: "c", Error: "refused"}
	for name, c := range map[string]struct {
		v          httpapi.Verification
		has, lacks []string
	}{
		"equal": {
			httpapi.Verification{Seq: 7, Equal: true, Files: 2, CheckpointFiles: 1,
				Nodes: nodes{a, b}},
			[]string{"2 replicas are equal at seq 7", "the 2 history files", "all 2",
				"every replica has the 1 checkpoint file\n"},
			[]string{"DIFFER", "NOT COMPARED"},
		},
		"alone": {
			httpapi.Verification{Seq: 7, Equal: true, Nodes: nodes{a}},
			[]string{"only one replica, at seq 7", "all 1"},
			[]string{"DIFFER", "are equal", "checkpoint"},
		},
		"one is silent": {
			httpapi.Verification{Seq: 7, Nodes: nodes{a, b, silent},
				Differences: []string{"node c: no digest: refused"}},
			[]string{"2 of 3 replicas were compared and are equal at seq 7",
				"NOT COMPARED:\n  - node c: no digest: refused"},
			[]string{"DIFFER"},
		},
		"one differs": {
			httpapi.Verification{Seq: 7, Nodes: nodes{a, differs},
				Differences: []string{"node b: stream 99, but 11 on a"}},
			[]string{"DIFFER at seq 7", "  - node b: stream 99", " stream  99 ", "all 2"},
			[]string{"are equal"},
		},
		"one differs, one is silent": {
			httpapi.Verification{Seq: 7, Nodes: nodes{a, differs, silent},
				Differences: []string{"node b: stream 99", "node c: no digest"}},
			[]string{"DIFFER at seq 7", "node c: no digest"},
			[]string{"are equal"},
		},
	} {
		var out bytes.Buffer
		a := &app{Writer: output.Writer{Out: &out, Err: &out}}
		if err := a.printVerification(c.v); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.has {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s lacks %q:\n%s", name, want, out.String())
			}
		}
		for _, bad := range c.lacks {
			if strings.Contains(out.String(), bad) {
				t.Errorf("%s has %q:\n%s", name, bad, out.String())
			}
		}
	}
}
