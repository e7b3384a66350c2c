// Package chromium drives a headless Chromium for tests. It speaks the DevTools protocol over two
// pipes, so it needs no port and no driver.
//
// A test is skipped if chromium is not on the PATH. Every method fails the test if the browser
// does. The package promises nothing about time, so tests wait with Tab.Await.
package chromium

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/must"
)

// patience is how long a call waits for its answer.
const patience = 3 * time.Minute

// Browser is a running Chromium. All methods are safe for concurrent use.
type Browser struct {
	requests *os.File
	gone     chan struct{} // closed when the browser has closed its pipe

	mu struct {
		sync.Mutex
		calls   int
		waiting map[int]chan message // by id of the call
		tabs    map[string]*Tab      // by session
	}
}

// message is the answer to a call, or an event.
type message struct {
	ID        int
	SessionID string
	Method    string
	Params    json.RawMessage
	Result    json.RawMessage
	Error     *struct{ Message string }
}

// Open starts a browser, which ends with the test.
func Open(t testing.TB) *Browser {
	profile, err := os.MkdirTemp("", "chromium-") // its helpers may write to it after its end
	must.Do(t, err)
	t.Cleanup(func() { os.RemoveAll(profile) })
	cmd := command(t, profile)
	b := &Browser{gone: make(chan struct{})}
	b.mu.waiting, b.mu.tabs = map[int]chan message{}, map[string]*Tab{}
	var answers *os.File
	cmd.ExtraFiles = make([]*os.File, 2)
	cmd.ExtraFiles[0], b.requests, err = os.Pipe()
	must.Do(t, err)
	answers, cmd.ExtraFiles[1], err = os.Pipe()
	must.Do(t, err)
	must.Do(t, cmd.Start())
	for _, theirs := range cmd.ExtraFiles {
		theirs.Close()
	}
	go b.read(answers)
	t.Cleanup(func() {
		b.requests.Close() // ends the browser, as the end of this process would
		defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait()
		answers.Close()
		<-b.gone
	})
	return b
}

func command(t testing.TB, profile string) *exec.Cmd {
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed")
	}
	cmd := exec.Command(path, "--headless", "--remote-debugging-pipe", "--user-data-dir="+profile,
		"--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--no-proxy-server")
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // it does not run as root otherwise
	}
	return cmd
}

// read hands answers to their calls and events to their tabs.
func (b *Browser) read(answers io.Reader) {
	defer close(b.gone)
	for lines := bufio.NewReader(answers); ; {
		line, err := lines.ReadBytes(0)
		var m message
		if err != nil || json.Unmarshal(line[:len(line)-1], &m) != nil {
			return
		}
		b.mu.Lock()
		answer, tab := b.mu.waiting[m.ID], b.mu.tabs[m.SessionID]
		delete(b.mu.waiting, m.ID)
		b.mu.Unlock()
		if answer != nil {
			answer <- m
		} else if tab != nil {
			tab.log.add(m)
		}
	}
}

// call calls a method of a tab, or of the browser if session is "". result may be nil.
func (b *Browser) call(session, method string, params Params, result any) error {
	answer := make(chan message, 1)
	if err := b.send(session, method, params, answer); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	select {
	case m := <-answer:
		if m.Error != nil {
			return fmt.Errorf("%s: %s", method, m.Error.Message)
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(m.Result, result)
	case <-b.gone:
		return fmt.Errorf("%s: the browser has ended", method)
	case <-time.After(patience):
		return fmt.Errorf("%s: no answer within %v", method, patience)
	}
}

func (b *Browser) send(session, method string, params Params, answer chan message) error {
	b.mu.Lock()
	b.mu.calls++
	id := b.mu.calls
	b.mu.waiting[id] = answer
	b.mu.Unlock()
	request, err := json.Marshal(struct {
		ID      int    `json:"id"`
		Session string `json:"sessionId,omitempty"`
		Method  string `json:"method"`
		Params  Params `json:"params,omitempty"`
	}{id, session, method, params})
	if err == nil {
		_, err = b.requests.Write(append(request, 0))
	}
	return err
}
