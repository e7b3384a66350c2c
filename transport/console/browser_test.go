package console_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/cantus-bus/cantus/internal/chromium"
	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/internal/must"
)

// TestBrowser runs all stories in one browser. Each has its own nodes, and so its own origin. They
// mostly wait, so they run in three lanes. The stories of the first lane need the binary.
func TestBrowser(t *testing.T) {
	s := newStage(t)
	var lanes sync.WaitGroup
	defer lanes.Wait()
	lanes.Go(func() {
		t.Run("Cluster", s.testCluster)
		t.Run("Payloads", s.testPayloads)
	})
	lanes.Go(func() {
		t.Run("Hang", s.testHang)
		t.Run("FirstMinutes", s.testFirstMinutes)
		t.Run("Tabs", s.testTabs)
	})
	t.Run("MillionTopics", s.testMillionTopics)
	t.Run("Pages", s.testPages)
	t.Run("TailAndSearch", s.testTailAndSearch)
	t.Run("Readers", s.testReaders)
}

// stage is what the stories share.
type stage struct {
	browser *chromium.Browser
	build   func() (string, error)
}

func newStage(t testing.TB) stage {
	binary := filepath.Join(t.TempDir(), "cantus")
	return stage{chromium.Open(t), sync.OnceValues(func() (string, error) {
		return binary, launch.Build(".", binary, "")
	})}
}

func (s stage) binary(t testing.TB) string {
	path, err := s.build()
	must.Do(t, err)
	return path
}

// shell runs a command line as a user would who has copied it, and returns its output.
func (s stage) shell(t testing.TB, line string) string {
	t.Helper()
	cmd := exec.Command("bash")
	cmd.Stdin = strings.NewReader(line + "\n")
	launch.Prepare(cmd, "no_proxy=*")
	if strings.Contains(line, "cantus pub") {
		cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(s.binary(t))+":"+os.Getenv("PATH"))
	} else if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	out, err := cmd.Output()
	if err != nil || len(out) == 0 || strings.Contains(string(out), `{"error":`) {
		t.Fatalf("%.300s: %v: %.300s", line, err, out)
	}
	return string(out)
}

// page is a tab with the console. At the end of the test its browser console must be empty.
type page struct {
	*chromium.Tab
	t testing.TB
}

// helpers run in each page before its own scripts. They keep what is copied and what is saved.
const helpers = `
	const all = selector => [...document.querySelectorAll(selector)];
	const text = selector => all(selector).map(e => e.textContent).join('\n');
	addEventListener('copy', e => window.copied = e.clipboardData.getData('text/plain'));
	URL.createObjectURL = blob => (window.saved = blob, '');
	addEventListener('click', e => e.target.download && e.preventDefault());
	HTMLAnchorElement.prototype.click = function () {
		if (!this.download) HTMLElement.prototype.click.call(this);
	};`

// open opens a URL in a new tab. The scripts run first.
func (s stage) open(t testing.TB, url string, scripts ...string) page {
	p := page{s.browser.NewTab(t), t}
	p.Call("Page.addScriptToEvaluateOnNewDocument",
		chromium.Params{"source": helpers + strings.Join(scripts, ";")})
	p.Resize(1280, 800)
	p.Go(url)
	t.Cleanup(p.quiet)
	return p
}

// js formats a script. Its arguments become literals.
func js(format string, args ...any) string {
	for i, arg := range args {
		literal, _ := json.Marshal(arg)
		args[i] = string(literal)
	}
	return fmt.Sprintf(format, args...)
}

// quiet fails the test if the page has logged an error, a failed request or a breach of its policy.
func (p page) quiet() {
	p.t.Helper()
	for _, complaint := range p.Complaints() {
		p.t.Errorf("the browser complains: %.600s", complaint)
	}
}

// visit goes to another page of the console, and waits until the old one is gone.
func (p page) visit(route string) {
	p.t.Helper()
	p.Eval(js(`new Promise(resolve => {
		if (location.hash == %v) resolve();
		addEventListener('hashchange', () => resolve());
		location.hash = %[1]v })`, route))
}

// sees waits until the elements of a selector have a text.
func (p page) sees(selector, want string) {
	p.t.Helper()
	p.Await(js(`text(%v).includes(%v) || text(%[1]v)`, selector, want), "true")
}

// counts waits until a selector has n elements.
func (p page) counts(selector string, n int) {
	p.t.Helper()
	p.Await(js(`all(%v).length`, selector), fmt.Sprint(n))
}

// click waits for a button or link with this label within a selector, and clicks it.
func (p page) click(within, label string) {
	p.t.Helper()
	p.Await(js(`all(%v + ' :is(a, button):not([aria-disabled=true])')
		.find(e => (e.ariaLabel ?? e.textContent) == %v).click() ?? true`, within, label), "true")
}

// enter sets the value of the field with this name.
func (p page) enter(name, value string) {
	p.t.Helper()
	p.Await(js(`Object.assign(all('[name=' + %v + ']').at(-1), {value: %v})
		.dispatchEvent(new Event('input', {bubbles: true}))`, name, value), "true")
}

// press presses keys, one for each character.
func (p page) press(keys string) {
	for _, key := range keys {
		p.Call("Input.dispatchKeyEvent", chromium.Params{"type": "keyDown", "key": string(key)})
	}
}

// copies clicks a button, and returns what it has put on the clipboard.
func (p page) copies(within, label string) string {
	p.t.Helper()
	p.Eval("window.copied = ''")
	p.click(within, label)
	return p.Eval("copied")
}

// agree checks what the open dialog promises, presses its button, and checks the outcome.
func (p page) agree(promise, verb, outcome string) {
	p.t.Helper()
	p.sees("dialog", promise)
	p.Audit()
	p.click("dialog footer", verb)
	p.sees("dialog [role=status]", outcome)
	p.click("dialog footer", "Close")
	p.counts("dialog", 0)
}

// settled waits until all panels have their content.
func (p page) settled() {
	p.t.Helper()
	p.Await(`all('#page .panel').length > 0 && !text('#page').includes('Loading…')`, "true")
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s is %.300s, want %.300s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}
