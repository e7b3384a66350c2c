package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/tipstore"
)

func window(name string, first, last uint64, sum string) report.FileInfo {
	return report.FileInfo{Kind: "window", Name: name, Size: 9, SHA256: sum, FirstSeq: first,
		LastSeq: last}
}

func listOf(files ...report.FileInfo) report.FileList {
	l := report.FileList{First: 1, Files: files}
	if len(files) > 0 {
		l.First, l.Last = files[0].FirstSeq, files[len(files)-1].LastSeq
	}
	return l
}

func TestCompareFiles(t *testing.T) {
	damaged := window("w-2.cnts", 11, 20, "b")
	damaged.Damaged = true
	whole := listOf(window("w-1.cnts", 1, 10, "a"), window("w-2.cnts", 11, 20, "b"))
	for name, test := range map[string]struct {
		other    report.FileList
		compared int
		want     string // the only difference, or ""
	}{
		"equal":       {whole, 2, ""},
		"fewer":       {listOf(whole.Files[0]), 1, ""},
		"other names": {listOf(window("g-1.cnts", 1, 20, "c")), 0, ""},
		"another hash": {listOf(whole.Files[0], window("w-2.cnts", 11, 20, "x")), 2,
			"node b: w-2.cnts has 9 bytes with SHA-256 x, but 9 with b on a"},
		"damaged there": {listOf(whole.Files[0], damaged), 2, "node b: w-2.cnts is damaged"},
	} {
		got, compared := compareFiles(map[string]report.FileList{"a": whole, "b": test.other})
		// got has at most one difference.
		if strings.Join(got, "\n") != test.want || compared != test.compared {
			t.Errorf("%s: %q, %d compared; want %q, %d", name, got, compared, test.want,
				test.compared)
		}
	}
}

func TestBehind(t *testing.T) {
	gen := func(number, first, last uint64) report.FileInfo {
		return report.FileInfo{Kind: "generation", Name: "g", FirstSeq: first, LastSeq: last}
	}
	want := historyWanted{first: 1, last: 30,
		generations: []fsm.Generation{{Number: 1, FirstWindow: 1, LastWindow: 2, FirstSeq: 1,
			LastSeq: 20}, {Number: 2, FirstSeq: 21, LastSeq: 30, InPlace: true}}}
	for name, test := range map[string]struct {
		list report.FileList
		want string
	}{
		"complete": {listOf(gen(1, 1, 20), window("w-3", 21, 30, "")), ""},
		"more than the sealed windows": {listOf(gen(1, 1, 20), window("w-3", 21, 30, ""),
			window("w-4", 31, 40, "")), ""},
		"in a later generation": {listOf(gen(2, 1, 30)), ""},
		"missing window":        {listOf(gen(1, 1, 20)), "history has seqs 1 to 20"},
		"nothing":               {listOf(), "history has seqs 1 to 0"},
		"missing start": {listOf(gen(1, 5, 20), window("w-3", 21, 30, "")),
			"history has seqs 5 to 30"},
		"not rewritten": {listOf(window("w-1", 1, 10, ""), window("w-2", 11, 20, ""),
			window("w-3", 21, 30, "")), "generation 1 (windows 1 to 2)"},
		"rewritten in parts": {listOf(gen(1, 1, 10), gen(2, 11, 20), window("w-3", 21, 30, "")),
			"generation 1 (windows 1 to 2)"},
	} {
		lists := map[string]report.FileList{"b": test.list}
		got := append(want.missing(lists), want.unwritten(lists)...)
		if (test.want == "") != (len(got) == 0) || len(got) > 0 &&
			(!strings.HasPrefix(got[0], "node b: behind: ") ||
				!strings.Contains(got[0], test.want)) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
	none := &historyWanted{}
	if len(none.missing(map[string]report.FileList{"b": listOf()})) > 0 {
		t.Error("a node without files is behind although nothing is sealed")
	}
}

// keepingHistory gives a fakeNode a stream with history.
func keepingHistory(t *testing.T, n *fakeNode) *fakeNode {
	t.Helper()
	stream, err := stream.New(stream.Options{
		Tip: tipstore.Options{SizeBytes: 16 << 20, ChunkBytes: 4 << 20}, MaxTopics: 1000,
		MaxProducers: 10, History: &stream.HistoryOptions{Dir: "h", FS: vfs.NewMem()},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stream.Close() })
	n.stream = stream
	return n
}

// TestVerifyReportsNodesBehind checks that a node that does not finish writing in time is reported
// as behind, not as an error.
func TestVerifyReportsNodesBehind(t *testing.T) {
	a, b := keepingHistory(t, newFakeNode(t, "a")), keepingHistory(t, newFakeNode(t, "b"))
	as, _ := serve(t, a, func(o *Options) { o.RequestTimeout = 250 * time.Millisecond })
	_, bts := serve(t, b, nil)
	a.nodes = []wire.NodeInfo{{ID: "a"},
		{ID: "b", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")}}
	a.files = []report.FileInfo{window("w-1.cnts", 1, 10, "a")}
	b.files = a.files
	plan := fsm.Generation{Number: 1, FirstWindow: 1, LastWindow: 1, FirstSeq: 1, LastSeq: 10}
	v := Verification{Nodes: []NodeDigest{{ID: "a", KeepsHistory: true},
		{ID: "b", KeepsHistory: true}}}
	as.verifyFiles(t.Context(), &v,
		historyWanted{first: 1, last: 10, generations: []fsm.Generation{plan}})
	if !v.Equal || len(v.Behind) != 2 || v.Files != 1 || len(v.Differences) > 0 {
		t.Errorf("windows that are not rewritten: %+v", v)
	}
	as.verifyFiles(t.Context(), &v, historyWanted{first: 1, last: 20})
	if v.Equal || len(v.Differences) != 2 ||
		!strings.Contains(v.Differences[1], "node b: behind: ") {
		t.Errorf("missing windows: %+v", v)
	}
}

// TestVerifyComparesFiles checks that the files of nodes with history are compared.
func TestVerifyComparesFiles(t *testing.T) {
	a, b := keepingHistory(t, newFakeNode(t, "a")), keepingHistory(t, newFakeNode(t, "b"))
	_, ats := serve(t, a, func(o *Options) { o.RequestTimeout = 300 * time.Millisecond })
	_, bts := serve(t, b, nil)
	a.nodes = []wire.NodeInfo{{ID: "a"},
		{ID: "b", HTTPAddr: strings.TrimPrefix(bts.URL, "http://")}}
	a.files = []report.FileInfo{window("w-1.cnts", 1, 10, "a")}
	for _, test := range []struct {
		sum   string
		equal bool
	}{{"a", true}, {"b", false}} {
		b.files = []report.FileInfo{window("w-1.cnts", 1, 10, test.sum)}
		b.checkpoint()
		var v Verification
		callJSON(t, "GET", ats.URL+"/v1/verify", "", 200, &v)
		if v.Equal != test.equal || v.Files != 1 || len(v.Nodes) != 2 || !v.Nodes[0].KeepsHistory ||
			!v.Nodes[1].KeepsHistory {
			t.Errorf("sum %s: %+v", test.sum, v)
		}
	}
}
