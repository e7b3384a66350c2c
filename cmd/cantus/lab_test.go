package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	check "github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
)

// startLab runs "cantus lab" until the test ends, and returns its URL.
func startLab(tb testing.TB, args ...string) string {
	ctx, cancel := context.WithCancel(context.Background())
	out, w := io.Pipe()
	var errs strings.Builder
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, append([]string{"lab", "--json"}, args...), streams{nil, w, &errs, nil})
		w.Close()
	}()
	tb.Cleanup(func() {
		if cancel(); <-ended != 0 {
			tb.Errorf("cantus lab failed: %s", &errs)
		}
	})
	var line struct{ URL string }
	check.Do(tb, json.NewDecoder(out).Decode(&line))
	return line.URL
}

// recordingOf writes a recording, and returns its path.
func recordingOf(t *testing.T, name, rows string) string {
	path := filepath.Join(t.TempDir(), name)
	check.Do(t, os.WriteFile(path, []byte("unix_seconds\ttopic\tbytes\n"+rows), 0o600))
	return path
}

// TestLabServes compares the figures of the lab with those of "bench split".
func TestLabServes(t *testing.T) {
	url := startLab(t, "--budgets", "16")
	want := decode[struct{ Rows []compare.Row }](t, must(t, cantus(t, nil, "bench", "split",
		"--json"))).Rows
	var got lab.Overview
	check.Eventually(t, "all figures", func() bool {
		r, err := http.Get(url + "v1/lab")
		check.Do(t, err)
		defer r.Body.Close()
		got = lab.Overview{}
		check.Do(t, json.NewDecoder(r.Body).Decode(&got))
		return r.StatusCode == http.StatusOK && got.Progress.Doing == ""
	})
	if !slices.EqualFunc(got.Rows, want, func(a lab.Row, b compare.Row) bool {
		return a.Algorithm == b.Algorithm && a.Measures == b.Measures && *a.Churn == b.Churn
	}) {
		t.Errorf("the lab has\n%+v\nbench split has\n%+v", got.Rows, want)
	}
}

func TestLabErrors(t *testing.T) {
	good := recordingOf(t, "good.tsv", "1\ta/b\t1\n")
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{good, recordingOf(t, "cut.tsv", "1\ta\t1\n2\ta\t1")}, 1, "cut.tsv:3: the file is cut"},
		{[]string{recordingOf(t, "empty.tsv", "")}, 1, "empty.tsv:1: there are no messages"},
		{[]string{"lab.go"}, 1, "lab.go:1: expected the header line"},
		{[]string{good, "--listen", "nowhere"}, 1, "--listen"},
		{[]string{good, "--out", good + "/no/lab.html"}, 1, "--out"},
		{[]string{good, "--out", good}, 2, "would overwrite a recording"},
		{[]string{good, "--budgets", "0"}, 2, "--budgets"},
	} {
		r := cantus(t, nil, append([]string{"lab"}, c.args...)...)
		if r.code != c.code || r.out != "" || !strings.Contains(r.err, c.want) {
			t.Errorf("%q: %+v, want code %d and %q", c.args, r, c.code, c.want)
		}
	}
}

// hostileTopic would end a script, and run one.
const hostileTopic = `shop/berlin/</script><img src=x onerror="console.error(1)"><!--`

// labRecording has a shop with 200 topics, and a large one with a hostile name.
func labRecording(t *testing.T) string {
	var rows strings.Builder
	for i := range 200 {
		fmt.Fprintf(&rows, "%d\tshop/berlin/orders/day%d/%d\t%d\n", i, i%10, i, 100+i*i)
	}
	return recordingOf(t, "shop.tsv", rows.String()+"200\t"+hostileTopic+"\t500000\n")
}

func TestLabOut(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lab.html")
	r := must(t, cantus(t, nil, "lab", labRecording(t), "--budgets", "4", "--out", path))
	page, err := os.ReadFile(path)
	check.Do(t, err)
	if text := string(page); !strings.Contains(r.out, path) || strings.Contains(text, "onerror") ||
		strings.Contains(text, `="console/`) || !strings.Contains(text, "importmap") {
		t.Errorf("%s\n%.2000s", r.out, text)
	}
}
