package chromium

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/must"
)

// Params are the parameters of a method of the DevTools protocol.
type Params map[string]any

// Tab is a page in a window of its own, so it is visible to its scripts.
type Tab struct {
	t       testing.TB
	browser *Browser
	session string
	log     log
}

// NewTab opens an empty tab, which is closed at the end of the test.
func (b *Browser) NewTab(t testing.TB) *Tab {
	t.Helper()
	var made struct{ TargetID, SessionID string }
	must.Do(t, b.call("", "Target.createTarget",
		Params{"url": "about:blank", "newWindow": true}, &made))
	t.Cleanup(func() {
		_ = b.call("", "Target.closeTarget", Params{"targetId": made.TargetID}, nil)
	})
	must.Do(t, b.call("", "Target.attachToTarget",
		Params{"targetId": made.TargetID, "flatten": true}, &made))
	tab := &Tab{t: t, browser: b, session: made.SessionID}
	b.mu.Lock()
	b.mu.tabs[tab.session] = tab
	b.mu.Unlock()
	for _, domain := range []string{"Page", "Runtime", "Log", "Network"} {
		tab.Call(domain+".enable", nil)
	}
	return tab
}

// Call calls a method of the DevTools protocol, and ignores its result.
func (t *Tab) Call(method string, params Params) {
	t.t.Helper()
	must.Do(t.t, t.browser.call(t.session, method, params, nil))
}

// Go starts to load a page.
func (t *Tab) Go(url string) {
	t.t.Helper()
	t.Call("Page.navigate", Params{"url": url})
}

// Resize sets the size of the page in CSS pixels.
func (t *Tab) Resize(width, height int) {
	t.t.Helper()
	t.Call("Emulation.setDeviceMetricsOverride",
		Params{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false})
}

// Eval returns the value of a script as text. If the value is a promise, Eval waits for it.
func (t *Tab) Eval(script string) string {
	t.t.Helper()
	value, err := t.eval(script)
	if err != nil {
		t.t.Fatalf("%.200s: %v", script, err)
	}
	return value
}

func (t *Tab) eval(script string) (string, error) {
	var r struct {
		Result           struct{ Value any }
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	err := t.browser.call(t.session, "Runtime.evaluate", Params{"expression": script,
		"awaitPromise": true, "returnByValue": true, "userGesture": true}, &r)
	if err == nil && r.ExceptionDetails != nil {
		err = errors.New(r.ExceptionDetails.Exception.Description)
	}
	if n, ok := r.Result.Value.(float64); ok && n == float64(int64(n)) {
		return fmt.Sprint(int64(n)), err // without an exponent
	}
	return fmt.Sprint(r.Result.Value), err
}

// Await waits until a script has a value. The script may fail until then.
func (t *Tab) Await(script, want string) {
	t.t.Helper()
	var got string
	var err error
	defer func() {
		if got != want || err != nil {
			t.t.Logf("it is %.500s, with the error %v; complaints: %q", got, err, t.Complaints())
		}
	}()
	must.Eventually(t.t, script+" to be "+want, func() bool {
		if got, err = t.eval(script); got == want && err == nil {
			return true
		}
		time.Sleep(20 * time.Millisecond)
		return false
	})
}

// Screenshot writes what the tab shows to a PNG file.
func (t *Tab) Screenshot(path string) {
	t.t.Helper()
	var shot struct{ Data []byte }
	must.Do(t.t, t.browser.call(t.session, "Page.captureScreenshot", nil, &shot))
	must.Do(t.t, os.WriteFile(path, shot.Data, 0o644))
}

// Audit fails the test if axe-core finds a serious problem of accessibility in the page. It does
// nothing unless the variable AXE_JS names the file axe.min.js, which ".ci/run browser" installs.
func (t *Tab) Audit() {
	t.t.Helper()
	path := os.Getenv("AXE_JS")
	if path == "" {
		return
	}
	if t.Eval("typeof axe") == "undefined" {
		script, err := os.ReadFile(path)
		must.Do(t.t, err)
		t.Eval(string(script) + ";true")
	}
	found := t.Eval(`axe.run({preload: false, resultTypes: ['violations']}).then(r => r.violations
		.filter(v => v.impact == 'serious' || v.impact == 'critical')
		.map(v => v.id + ' at ' + v.nodes[0].target + ': ' + v.nodes[0].failureSummary).join('\n'))`)
	if found != "" {
		t.t.Errorf("axe-core on %s:\n%s", t.Eval("location.href"), found)
	}
}
