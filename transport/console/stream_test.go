package console_test

import (
	"slices"
	"strings"
	"testing"
)

// A node stops answering, without closing a connection, and later goes on.
func (s stage) testHang(t *testing.T) {
	n := startNode(t)
	n.fill(1, order)
	front := startProxy(t, n)
	// The time limit of a publish ends when the test says so.
	p := s.open(t, front.url, `{
		const limit = new AbortController(), timeout = AbortSignal.timeout;
		AbortSignal.timeout = ms => ms == 60000 ? limit.signal : timeout(ms);
		window.expire = () => limit.abort() }`)
	p.counts(".messages tbody tr", 1)
	p.settled()
	front.hold.Store(new("/"))
	p.click("form", "Publish")
	p.sees("#banner", "seems to hang")
	p.sees("h1", "unknown")
	equal(t, "the mark of old data",
		p.Eval("getComputedStyle(all('h2')[0], '::after').content"), `"stale"`)
	p.Audit()
	p.Eval("expire()")
	p.sees("form [role=status]", "It is not known whether the message was published")
	front.hold.Store(nil)
	p.counts("#banner *", 0)
	p.sees(".messages", "hello/world")
}

// Ten tabs share one event stream. A hidden one asks nothing.
func (s stage) testTabs(t *testing.T) {
	n := startNode(t)
	front := startProxy(t, n)
	var tabs []page
	for range 10 {
		tabs = append(tabs, s.open(t, front.url+"#/messages"))
		tabs[len(tabs)-1].sees(".empty", "Listening")
	}
	hide := `Object.defineProperty(document, 'hidden', {value: %v, configurable: true})
		.dispatchEvent(new Event('visibilitychange'))`
	tabs[0].Eval(js(hide, true))
	before := tabs[0].calls()
	n.fill(1, order)
	for _, p := range tabs[1:] {
		p.counts("tbody tr", 1)
	}
	equal(t, "the number of requests of a hidden tab", tabs[0].calls(), before)
	equal(t, "the number of streams", front.streams.Load(), 1)
	tabs[0].Eval(js(hide, false))
	tabs[0].counts("tbody tr", 1)

	s.open(t, front.url+"#/messages", "delete window.SharedWorker").counts("tbody tr", 1)
	equal(t, "the number of streams with a tab that has no worker", front.streams.Load(), 2)
}

// calls returns the number of requests that a page has sent to the API.
func (p page) calls() int {
	urls, _ := p.Traffic()
	return len(slices.DeleteFunc(urls, func(u string) bool { return !strings.Contains(u, "/v1/") }))
}
