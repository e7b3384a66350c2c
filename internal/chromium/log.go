package chromium

import (
	"encoding/json"
	"slices"
	"sync"
)

// log keeps what the events of a tab say.
type log struct {
	mu         sync.Mutex
	complaints []string
	requests   []string
	bytes      int
}

func (l *log) add(event message) {
	var p struct {
		Request           struct{ URL string }
		EncodedDataLength float64
	}
	_ = json.Unmarshal(event.Params, &p) // other events have other fields
	l.mu.Lock()
	defer l.mu.Unlock()
	switch event.Method {
	case "Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded":
		l.complaints = append(l.complaints, string(event.Params))
	case "Network.requestWillBeSent":
		l.requests = append(l.requests, p.Request.URL)
	case "Network.loadingFinished":
		l.bytes += int(p.EncodedDataLength)
	}
}

// Complaints returns everything in the tab's console since the last call. That includes
// exceptions, failed requests and violations of the Content-Security-Policy.
func (t *Tab) Complaints() (list []string) {
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	list, t.log.complaints = t.log.complaints, nil
	return list
}

// Traffic returns the URLs that the tab has requested, and the bytes of all complete answers.
func (t *Tab) Traffic() (urls []string, bytes int) {
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	return slices.Clone(t.log.requests), t.log.bytes
}
