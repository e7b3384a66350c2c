package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/internal/must"
)

// browser is a tab of Chromium. It speaks the DevTools protocol over two pipes.
type browser struct {
	*testing.T
	requests, answers *os.File
	lines             *bufio.Reader
	session           string
	calls             int
	console           []string // everything that was logged
}

// openBrowser skips the test if there is no Chromium.
func openBrowser(t *testing.T) *browser {
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed")
	}
	profile, err := os.MkdirTemp("", "chromium-") // its helpers may write to it after its end
	must.Do(t, err)
	cmd := exec.Command(path, "--headless", "--remote-debugging-pipe", "--user-data-dir="+profile,
		"--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server")
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // it does not run as root otherwise
	}
	launch.Prepare(cmd)
	b := &browser{T: t}
	cmd.ExtraFiles = make([]*os.File, 2)
	cmd.ExtraFiles[0], b.requests, err = os.Pipe()
	must.Do(t, err)
	b.answers, cmd.ExtraFiles[1], err = os.Pipe()
	must.Do(t, err)
	must.Do(t, cmd.Start())
	for _, theirs := range cmd.ExtraFiles {
		theirs.Close()
	}
	t.Cleanup(func() {
		b.requests.Close() // ends the browser
		defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait()
		b.answers.Close()
		os.RemoveAll(profile)
	})
	b.lines = bufio.NewReader(b.answers)
	tab := b.call("Target.createTarget", `{"url":"about:blank"}`)
	b.session = b.call("Target.attachToTarget",
		fmt.Sprintf(`{"targetId":%q,"flatten":true}`, tab.TargetID)).SessionID
	b.call("Runtime.enable", "{}")
	b.call("Log.enable", "{}")
	return b
}

// result has the fields of all results that the tests need.
type result struct {
	TargetID, SessionID string
	Result              struct{ Value any }
}

func (b *browser) call(method, params string) result {
	b.Helper()
	b.calls++
	request := fmt.Sprintf(`{"id":%d,"method":%q,"params":%s`, b.calls, method, params)
	if b.session != "" {
		request += fmt.Sprintf(`,"sessionId":%q`, b.session)
	}
	_, err := b.requests.WriteString(request + "}\x00")
	must.Do(b, err)
	must.Do(b, b.answers.SetReadDeadline(time.Now().Add(3*time.Minute)))
	for {
		line, err := b.lines.ReadBytes(0)
		must.Do(b, err)
		var m struct {
			ID     int
			Method string
			Result result
			Error  any
		}
		must.Do(b, json.Unmarshal(line[:len(line)-1], &m))
		switch {
		case m.Error != nil && method != "Runtime.evaluate": // which fails while a page loads
			b.Fatalf("%s: %v", method, m.Error)
		case m.ID == b.calls:
			return m.Result
		case slices.Contains([]string{"Runtime.consoleAPICalled", "Runtime.exceptionThrown",
			"Log.entryAdded"}, m.Method):
			b.console = append(b.console, string(line))
		}
	}
}

// evaluate returns the value of an expression of JavaScript, as text.
func (b *browser) evaluate(expression string) string {
	b.Helper()
	return fmt.Sprint(b.call("Runtime.evaluate", fmt.Sprintf(`{"expression":%q}`, expression)).
		Result.Value)
}

// await waits until an expression has a value.
func (b *browser) await(expression, want string) {
	b.Helper()
	var got string
	defer func() {
		if got != want {
			b.Logf("it is %s; the console has %q", got, b.console)
		}
	}()
	must.Eventually(b, expression+" to be "+want, func() bool {
		time.Sleep(20 * time.Millisecond)
		got = b.evaluate(expression)
		return got == want
	})
}
