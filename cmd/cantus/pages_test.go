package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// notRun are the commands of the pages that no test runs, with the reason.
var notRun = map[string]string{
	"go test ./...":           "this test is part of it",
	"cantus demo":             "TestExamples runs it",
	"cantus lab":              "never ends; TestLabServes runs it",
	"go install ./cmd/cantus": "the test has the same binary",

	"go mod edit -replace github.com/cantus-bus/cantus=/path/to/clone": "is for another module",

	"go mod tidy": "needs a network",
}

// TestReadme runs all commands of README.md.
func TestReadme(t *testing.T) {
	p := newPage(t)
	p.env = append(p.env, "CANTUS_MSGS=20000",
		"CANTUS_SERVER="+p.net+".1:4790", "CANTUS_HTTP="+p.net+".1:4791")
	p.run(readPage(t, "README.md"))
}

// TestOperationsGuide runs all commands of docs/operations.md. To save time, two clusters share the
// work. Both begin with the first section, which starts them.
func TestOperationsGuide(t *testing.T) {
	t.Parallel()
	text := readPage(t, "docs/operations.md")
	const middle = "\n## When most nodes are down\n"
	first, second, ok := strings.Cut(text, middle)
	sections := strings.SplitAfterN(first, "\n## ", 3)
	if !ok || len(sections) < 3 {
		t.Fatalf("no section %s", middle)
	}
	t.Run("accidents", func(t *testing.T) { newPage(t).run(sections[1] + second) })
	t.Run("work", func(t *testing.T) { newPage(t).run(first) })
}

func readPage(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// page runs the commands of a Markdown page, as a user would type them. It replaces the machines of
// the page by folders below root, and their addresses by others on loopback. The scripts in
// testdata/pages stand for programs that would need real machines.
type page struct {
	*testing.T
	root  string // holds a folder for each machine; "desk" is the one at which the user sits
	net   string // first three numbers of the addresses, such as 127.4.5
	env   []string
	group int // process group of all commands
}

func newPage(t *testing.T) *page {
	if !anyLoopback() {
		t.Skip("needs a system where all of 127.0.0.0/8 is loopback, such as Linux")
	}
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	t.Parallel()
	root, err := os.MkdirTemp("", "cantus-page-")
	if err != nil {
		t.Fatal(err)
	}
	p := &page{T: t, root: root, net: freeNet(t)}
	p.group = p.startGuard()
	scripts, _ := filepath.Abs("testdata/pages")
	if _, err := os.ReadDir(scripts); err != nil { // so "go test" notices when a script changes
		t.Fatal(err)
	}
	binary, _ := os.Executable()
	clone, _ := filepath.Abs("../..")
	for _, e := range os.Environ() {
		if !strings.HasPrefix(e, "CANTUS_") {
			p.env = append(p.env, e)
		}
	}
	p.env = append(p.env, "PATH="+scripts+":"+os.Getenv("PATH"), "BINARY="+binary, "CLONE="+clone,
		"ROOT="+root, "MACHINE="+p.desk(), "NUMBER=1", "NET="+p.net,
		"CANTUS_CONTEXTS="+root+"/contexts.yaml")
	if err := os.MkdirAll(p.desk()+"/home", 0o755); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *page) desk() string { return filepath.Join(p.root, "desk") }

func anyLoopback() bool {
	l, err := net.Listen("tcp", "127.9.9.9:0")
	if err != nil {
		return false
	}
	return l.Close() == nil
}

// freeNet returns the beginning of addresses on loopback that no other test uses.
func freeNet(t *testing.T) string {
	for range 100 {
		prefix := fmt.Sprintf("127.%d.%d", 1+rand.IntN(254), rand.IntN(256))
		if l, err := net.Listen("tcp", prefix+".1:4790"); err == nil {
			l.Close()
			return prefix
		}
	}
	t.Fatal("port 4790 is in use on all of loopback")
	return ""
}

// startGuard starts a process that kills its whole group when the test ends or dies. It returns the
// id of the group.
func (p *page) startGuard() int {
	guard := exec.Command("bash", "-c", "read; kill -KILL 0")
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := guard.StdinPipe()
	if err != nil {
		p.Fatal(err)
	}
	if err := guard.Start(); err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() {
		in.Close()
		guard.Wait() // it has killed itself, too
		for range 100 {
			if os.RemoveAll(p.root) == nil { // fails while a killed process still writes
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
		p.Errorf("cannot remove %s", p.root)
	})
	return guard.Process.Pid
}

// step matches what a page tells the user to do: a block of commands, perhaps with a block of
// output after it; a command in the text; or to stop what runs. Comments have what happens without
// the user, such as accidents.
var step = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$(?:\n\n^```\n(.*?)^```$)?" +
	"|`(cantus [^`]+)`|(Stop [^.]* with Ctrl\\+C)|^<!-- sh\n(.*?)^-->$")

// run does what the text of a page says.
func (p *page) run(text string) {
	for _, m := range step.FindAllStringSubmatch(text, -1) {
		block, output, inline, stop, accident := m[1], m[2], m[3], m[4], m[5]
		switch {
		case stop != "":
			p.bash("systemctl stop", "")
		case accident != "":
			p.bash(accident, "")
		case inline != "":
			if complete(inline) {
				p.bash(inline, "")
			}
		default:
			p.bash(block, output)
		}
	}
}

// complete reports whether a command in the text can be run: it has all its arguments, and none is
// a placeholder such as FILE.
func complete(command string) bool {
	fields := shellFields(strings.TrimPrefix(command, "cantus "))
	for _, f := range fields {
		if f == strings.ToUpper(f) && f != strings.ToLower(f) {
			return false
		}
	}
	tree := newRoot(&app{}, streams{})
	tree.InitDefaultCompletionCmd(fields...)
	cmd, rest, err := tree.Find(fields)
	return err == nil && !cmd.HasSubCommands() && cmd.ParseFlags(rest) == nil &&
		validateArgs(cmd, cmd.Flags().Args()) == nil
}

// failure matches the output of commands that fail.
var failure = regexp.MustCompile("cantus: |DOWN|DEGRADED")

var systemFolders = regexp.MustCompile(`(^|[\s='"])/(etc|var|usr/local|backups)\b`)

// scriptLimit ends a script that waits forever, so that the test can show its output.
const scriptLimit = 4 * time.Minute

// bash runs a script and checks that its output has the lines of want. The script must succeed,
// unless want has an error.
func (p *page) bash(script, want string) {
	p.Helper()
	var lines []string
	for line := range strings.Lines(script) {
		if notRun[strings.TrimSpace(line)] == "" {
			lines = append(lines, line)
		}
	}
	text := systemFolders.ReplaceAllString(strings.Join(lines, ""), "${1}"+p.desk()+"/$2")
	text = strings.ReplaceAll(text, "10.0.0.", p.net+".")
	ctx, cancel := context.WithTimeout(p.Context(), scriptLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", text)
	cmd.Cancel = func() error { return syscall.Kill(-p.group, syscall.SIGKILL) }
	cmd.Dir, cmd.Env = p.desk()+"/home", p.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.group}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	start := time.Now()
	err := cmd.Run()
	p.Logf("%s\n%s(%v)", script, out.String(), time.Since(start).Round(time.Millisecond))
	if ctx.Err() != nil || (err != nil) != failure.MatchString(want) {
		p.logNodes()
		p.Fatalf("the last commands ended with: %v", err)
	}
	for line := range strings.Lines(want) {
		if !shape(line).MatchString(out.String()) {
			p.Errorf("%s\nThe output has no line like %s", script, line)
		}
	}
}

// logNodes logs the end of each node's log.
func (p *page) logNodes() {
	logs, _ := exec.Command("bash", "-c", `tail -n 20 "$0"/*/{serve,unit}.????`, p.root).Output()
	p.Logf("%s", logs)
}

var varies = regexp.MustCompile(`\d+|\s+`)

// shape returns a pattern for lines that differ from this one only in numbers and spaces.
func shape(line string) *regexp.Regexp {
	quoted := regexp.QuoteMeta(strings.TrimSpace(line))
	return regexp.MustCompile(varies.ReplaceAllStringFunc(quoted, func(s string) string {
		if strings.TrimSpace(s) == "" {
			return `\s+`
		}
		return `\d+`
	}))
}
