package main

import (
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/internal/config"
)

// noServer is an environment with addresses where nothing listens.
var noServer = []string{"CANTUS_SERVER=127.0.0.1:1", "CANTUS_HTTP=127.0.0.1:1",
	"CANTUS_TIMEOUT=50ms"}

// exitCodes are the exit codes of command lines that run without a node.
var exitCodes = map[string]int{
	"":                              0,
	"version":                       0,
	"--help":                        0,
	"help serve":                    0,
	"completion bash":               0,
	"nonsense":                      2,
	"node nonsense":                 2,
	"status --nonsense":             2,
	"status extra":                  2,
	"pub":                           2,
	"pub a b --file x":              2,
	"pub a --file missing":          1,
	"pub a --file /dev/zero":        1,
	"pub a b c":                     2,
	"pub a b --header nokey":        2,
	"sub":                           2,
	"sub ** --from yesterday":       2,
	"sub ** --to end":               2,
	"get":                           2,
	"get a/b":                       1,
	"get a --seq x":                 2,
	"get --seq 1":                   1,
	"replay":                        1, // publishes the sample, but there is no server
	"replay f g":                    2,
	"config example":                0,
	"config example none":           2,
	"replay f --speed fast":         2,
	"replay f --payload zeros":      2,
	"replay /nonexistent/file":      1,
	"serve":                         2,
	"serve --dev --config x":        2,
	"serve --config /nonexistent/x": 1,
	"serve --dev --set tip":         2,
	"serve --dev --set tip.x=1":     1,
	"config check /nonexistent/x":   1,
	"config print":                  0,
	"config print f --config f":     2,
	"config check f --config f":     2,
	"config check":                  2,
	"config print --config /no/x":   1,
	"demo --nodes 0":                2,
	"demo --nodes 10":               2,
	"topics --limit 0":              2,
	"topics --limit 10001":          2,
	"topics --depth -1":             2,
	"topics --sort age":             2,
	"replay f --producers 0":        2,
	"replay f --producers 1025":     2,
	"replay f --inflight -1":        2,
	"get a --wait -1s":              2,
	"status --timeout 0":            2,
	"status --timeout -5s":          2,
	"bench publish --clients 0":     2,
	"bench publish --clients 99999": 2,
	"bench publish --msgs 0":        2,
	"bench publish --size 1048577":  2,
	"bench publish --topics 0":      2,
	"bench publish --inflight -1":   2,
	"bench publish --linger -1s":    2,
	"bench publish --rate -1":       2,
	"bench publish --rate NaN":      2,
	"bench tip --messages 0":        2,
	"bench split f --budget 0":      2,
	"demo --for 1ms":                2,
	"bench publish --payload zeros": 2,
	"bench tip --heap nonsense":     2,
	"bench tip --interleave no":     2,
	"bench tip --messages 1000 --partitions 4 --repeat 1": 0,
	"status":                  1,
	"topics":                  1,
	"verify":                  1,
	"pub a b":                 1,
	"status --http ftp://x":   2,
	"status --context none":   2,
	"context use none":        2,
	"context add x":           0, // the addresses of the environment
	"context remove none":     2,
	"status --http=":          2,
	"status --server=":        2,
	"status --context=":       2,
	"group list":              1,
	"group show ..":           2,
	"group redrive g":         2,
	"group redrive g x":       2,
	"group redrive g 1 --all": 2,
	"group rewind g":          2,
	"bench group --backlog 5": 2,
	"pub a b --ttl -1s":       2,
	"pub a b --ttl 7d":        1,
	"pub a b --deliver-at 2d": 1,
	"pub a b --deliver-at x":  2,
	"processor list":          1,
	"processor show":          2,
	"processor show ..":       2,
	"processor rewind p":      2,
	"processor travel p":      2,
	"status --http x":         2,
	"pub a b --server x":      2,
	"pub a b --http x":        2,
}

func TestExitCodes(t *testing.T) {
	for line, want := range exitCodes {
		r := cantus(t, noServer, strings.Fields(line)...)
		if r.code != want {
			t.Errorf("cantus %s: exit code %d, want %d\nout: %.300s\nerr: %.300s", line, r.code,
				want, r.out, r.err)
		}
		if r.code != 0 && (r.err == "" || r.out != "") {
			t.Errorf("cantus %s: the error must be on standard error only: out %q, err %q", line,
				r.out, r.err)
		}
		if r.code == 2 && !strings.Contains(r.err, "--help") {
			t.Errorf("cantus %s: the usage error does not mention --help: %q", line, r.err)
		}
	}
}

// TestUsageErrorsSuggest checks that usage errors say how the command is used or what was meant.
func TestUsageErrorsSuggest(t *testing.T) {
	for line, want := range map[string]string{
		"backup":                    `use it as "cantus backup DIR [flags]"`,
		"pub":                       "PAYLOAD",
		"nodes":                     "did you mean node?",
		"node lst":                  "did you mean list?",
		"context use none":          "context add none",
		"context rm x":              "did you mean remove?",
		"status extra":              `use it as "cantus status [flags]"`,
		"pub a hello you":           "quotes",
		"publish a x":               "did you mean pub?",
		"consume a":                 "did you mean sub?",
		"pub a x --heade y=z":       "did you mean --header?",
		"sub a --count -1":          `--count "-1": want a whole number`,
		"sub a --raw=maybe":         "want true or false",
		"processor travel p":        "give a position or a seq with --to",
		"processor ls":              "did you mean list?",
		"group create g":            "first program that joins it",
		"processor rewind p --to x": "want first, now, a position",
		"topics --limit ten":        "want 1 to 10000",
	} {
		if r := cantus(t, noServer, strings.Fields(line)...); r.code != 2 ||
			!strings.Contains(r.err, want) {
			t.Errorf("cantus %s: exit code %d, lacks %q: %s", line, r.code, want, r.err)
		}
	}
}

// walk calls visit for cmd and all its subcommands.
func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		walk(sub, visit)
	}
}

// TestFlagsAndKeysDoNotCollide checks that no flag has the environment variable of a configuration
// key: serve would read it as both.
func TestFlagsAndKeysDoNotCollide(t *testing.T) {
	walk(newRoot(&app{}, streams{}), func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			r := config.Inputs{Environ: []string{flagEnv(f.Name) + "="}}
			if _, err := config.Load(r); err != nil {
				t.Errorf("%s --%s: its variable is read as a configuration key: %v",
					cmd.CommandPath(), f.Name, err)
			}
		})
	})
}

// TestEveryCommandHasHelp checks that the help is complete and fits a terminal of 80 columns.
func TestEveryCommandHasHelp(t *testing.T) {
	walk(newRoot(&app{}, streams{}), func(cmd *cobra.Command) {
		if cmd.Short == "" || cmd.Args == nil && cmd.RunE != nil {
			t.Errorf("%s: needs a short description and a check of its arguments",
				cmd.CommandPath())
		}
		for line := range strings.Lines(cmd.Long + "\n" + cmd.UsageString()) {
			if line = strings.TrimSuffix(line, "\n"); len(line) > helpWidth {
				t.Errorf("%s: a line of its help has %d columns, the limit is %d: %s",
					cmd.CommandPath(), len(line), helpWidth, line)
			}
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Name != "help" && !strings.Contains(f.Usage, flagEnv(f.Name)) {
				t.Errorf("%s --%s: its help does not name %s: %q", cmd.CommandPath(), f.Name,
					flagEnv(f.Name), f.Usage)
			}
		})
	})
}

func TestBadEnvironment(t *testing.T) {
	for _, bad := range []string{"soon", "0"} {
		r := cantus(t, []string{"CANTUS_TIMEOUT=" + bad}, "status")
		if r.code != 2 || !strings.Contains(r.err, "CANTUS_TIMEOUT") {
			t.Errorf("%s: exit code %d: %s", bad, r.code, r.err)
		}
	}
}

// TestNumbersHaveBounds checks that flags with numbers and durations refuse values that make no
// sense. Without bounds, such a value fails later with an unclear error, or never ends.
func TestNumbersHaveBounds(t *testing.T) {
	// flags for which every uint64 is valid
	free := map[string]bool{"count": true, "seq": true, "min-seq": true}
	// commands whose flags the packages profile and compare validate
	validated := map[string]bool{"bench tip": true, "bench split": true}
	walk(newRoot(&app{}, streams{}), func(cmd *cobra.Command) {
		if validated[strings.TrimPrefix(cmd.CommandPath(), "cantus ")] {
			return
		}
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			switch f.Value.Type() {
			case "int", "int64", "uint64", "float64", "duration":
				bounded := strings.HasPrefix(reflect.TypeOf(f.Value).Name(), "ranged[")
				if !bounded && !free[f.Name] {
					t.Errorf("%s --%s takes any number: give it bounds", cmd.CommandPath(), f.Name)
				}
			}
		})
	})
}

func TestConfigCommands(t *testing.T) {
	must(t, cantus(t, nil, "config", "check", "../../configs/three-nodes/a.yaml"))
	r := must(t, cantus(t, []string{"CANTUS_TIP_SIZE=64MiB"}, "config", "print",
		"../../configs/single.yaml"))
	for _, want := range []string{"size: 64MiB # environment CANTUS_TIP_SIZE",
		`name: "solo" # file ../../configs/single.yaml:`, "commit_timeout: 5ms # default"} {
		if !strings.Contains(r.out, want) {
			t.Errorf("config print lacks %q:\n%s", want, r.out)
		}
	}
	for _, env := range [][]string{nil, {"CANTUS_CONFIG=../../configs/single.yaml"}} {
		args := []string{"--config", "../../configs/single.yaml"}
		if env != nil {
			args = nil
		}
		must(t, cantus(t, env, append([]string{"config", "check"}, args...)...))
		if got := must(t, cantus(t, append(env, "CANTUS_TIP_SIZE=64MiB"),
			append([]string{"config", "print"}, args...)...)); got.out != r.out {
			t.Errorf("config print with environment %v and arguments %v differs from FILE:\n%s",
				env, args, got.out)
		}
	}
	r = must(t, cantus(t, nil, "config", "print", "--set", "tip.size=64MiB"))
	if !strings.Contains(r.out, "size: 64MiB # flag --set") {
		t.Errorf("config print lacks the value of --set:\n%s", r.out)
	}
	r = cantus(t, []string{"CANTUS_TIP_SIZ=64MiB"}, "config", "check", "../../configs/single.yaml")
	if r.code != 1 || !strings.Contains(r.err, "did you mean CANTUS_TIP_SIZE?") {
		t.Errorf("unknown variable: exit code %d: %s", r.code, r.err)
	}
}

// fullDisk is a file on a disk without free space.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// TestOutputIsLost checks that a command fails if its output cannot be written.
func TestOutputIsLost(t *testing.T) {
	for _, line := range []string{"version", "version --json", "context list",
		"config print ../../configs/single.yaml", "config example"} {
		var errs strings.Builder
		env := []string{"CANTUS_CONTEXTS=" + filepath.Join(t.TempDir(), "contexts.yaml")}
		code := run(t.Context(), strings.Fields(line), streams{nil, fullDisk{}, &errs, env})
		if code != 1 || !strings.Contains(errs.String(), syscall.ENOSPC.Error()) {
			t.Errorf("cantus %s: exit code %d: %s", line, code, errs.String())
		}
	}
}
