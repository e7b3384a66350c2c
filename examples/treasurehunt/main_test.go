package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/examples/internal/testnode"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/page"
	"github.com/cantus-bus/cantus/examples/treasurehunt/trial"
	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/internal/must"
)

// asProgram is the environment variable that makes the test binary run as the example.
const asProgram = "TEST_BINARY_AS_TREASUREHUNT"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// execute runs the program, and checks its exit code and that it leaves no file behind.
func execute(t *testing.T, args string, code int) (out, notes string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd, temporary := exec.Command(os.Args[0], strings.Fields(args)...), t.TempDir()
	launch.Prepare(cmd, asProgram+"=1", "TMPDIR="+temporary)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%s: %v, want exit code %d\n%s%s", args, err, code, &stdout, &stderr)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("%s leaves %v behind", args, left)
	}
	return stdout.String(), stderr.String()
}

// play runs a whole game with at least so many events, and returns its notes.
func play(t *testing.T, args string, events uint64) string {
	t.Helper()
	out, notes := execute(t, "--json --viewers 4 "+args, 0)
	var r trial.Result
	must.Do(t, json.Unmarshal([]byte(out), &r))
	if r.Events < events || r.Counted != r.Events || r.Lost+r.Doubled > 0 || !r.BoardEqual ||
		r.Bad == 0 || r.DeadLetters < r.Bad || r.Viewers != 4 {
		t.Errorf("%s: %s%s", args, out, notes)
	}
	for _, field := range strings.Fields(`events counted lost doubled viewers ingest_per_s
		event_to_viewer_p99_ms worker_alloc_bytes_per_s worker_rss_bytes board_equal`) {
		if !strings.Contains(out, `"`+field+`":`) {
			t.Errorf("the result has no field %s", field)
		}
	}
	return notes
}

func TestEverythingIsKilled(t *testing.T) {
	t.Parallel()
	notes := play(t, "--for 3s --rate 2000 --spike 10000 --kill-leader --kill-parts", 20_400)
	for _, victim := range []string{"worker", "board", "the leader", "gateway"} {
		if !strings.Contains(notes, "killing "+victim) {
			t.Errorf("%s was not killed:\n%s", victim, notes)
		}
	}
}

// TestRunningCluster plays twice, so the second game begins with the boards of the first.
func TestRunningCluster(t *testing.T) {
	t.Parallel()
	_, server := testnode.Start(t)
	play(t, "--for 200ms --players 300 --servers "+server, 1000)
	play(t, "--for 200ms --players 500 --binary --servers "+server, 1000)
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"--help", 0, "--kill-leader"},
		{"gateway --help", 0, "--board address"},
		{"dig", 2, "no such command"},
		{"--players 0", 2, "--players must be from 1 to"},
		{"--spike 9", 2, "--spike needs --for"},
		{"--kill-leader --servers a:1", 2, "cannot kill"},
		{"board --only mars", 2, "use world or one of"},
		{"--servers 127.0.0.1:1", 1, "127.0.0.1:1"},
		{"ingest --listen 127.0.0.1:0 --servers 127.0.0.1:1", 1, "cantus serve --dev"},
	} {
		if out, notes := execute(t, c.args, c.code); !strings.Contains(out+notes, c.want) {
			t.Errorf("%s says %s%s, want %q", c.args, out, notes, c.want)
		}
	}
}

func TestPageHasTheCities(t *testing.T) {
	text, err := page.Files.ReadFile("cities.js")
	must.Do(t, err)
	var cities []string
	for _, m := range regexp.MustCompile(`"(.+?)"`).FindAllSubmatch(text, -1) {
		cities = append(cities, string(m[1]))
	}
	if !slices.Equal(cities, game.Cities[:]) {
		t.Errorf("the page has %v, want %v", cities, game.Cities)
	}
}
