package console_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/chromium"
	"github.com/cantus-bus/cantus/internal/must"
)

// A newcomer sees an empty node, publishes with a double click, and sees one message arrive.
func (s stage) testFirstMinutes(t *testing.T) {
	n := startNode(t)
	p := s.open(t, n.url("/"))
	p.sees("h1", "The cluster is healthy")
	p.sees(".empty", "Publish one")
	p.Audit()
	click := `all('form .primary')[0]
		.dispatchEvent(new MouseEvent('click', {detail, cancelable: true}))`
	p.Eval("for (const detail of [1, 1]) " + click) // while the first is under way
	p.sees("form [role=status]", "Published as seq 1")
	p.sees(".messages", `{"greeting": "Hello"}`)
	p.Eval("for (const detail of [2]) " + click) // the second half of a slow double click
	p.enter("payload", "it's \"two\"\nlines $HOME!")
	s.shell(t, p.copies("form", "Copy cURL"))
	n.has("/v1/messages/2", `"it's \"two\"\nlines $HOME!"`)
	p.counts(".messages tbody tr", 2)

	p.press("gt")
	p.sees("tbody", "hello")
	p.press("j")
	p.Await("document.activeElement.ariaLabel", "Subtree hello")
	p.press("tt?")
	p.sees("dialog", "Next theme")
	p.Audit()
	equal(t, "the theme", p.Eval("document.documentElement.dataset.theme"), "dark")
}

// hoursAhead sets the clock of a page five hours ahead.
const hoursAhead = `Date = class extends Date {
	constructor(...args) { super(...args.length ? args : [Date.now()]) }
	static now() { return super.now() + 5 * 3600e3 }
}`

// Every page works under a path prefix and with a wrong clock, is accessible in both themes, fits a
// phone, and has cURL lines that work.
func (s stage) testPages(t *testing.T) {
	n := startNode(t)
	n.fill(10, order)
	n.addReaders()
	front := startProxy(t, n)
	p := s.open(t, front.url, hoursAhead)
	p.Call("Emulation.setTimezoneOverride", chromium.Params{"timezoneId": "Asia/Kolkata"})
	for _, page := range [][2]string{
		{"", "shop/paris/orders"}, {"topics?open=shop", "berlin"}, {"messages?seq=1", "Position"},
		{"search?text=number+3.&from=-5m", "1 found in 100%"}, {"publish?seq=1", "copy of message 1"},
		{"readers", "binary"}, {"group?name=packers", "<b>out of stock</b>"},
		{"nodes", "no node: if one fails, publishes stop"}, {"charts", "/s"},
		{"storage", "no limit"}, {"config?only=set", "CANTUS_TIP_SIZE"},
	} {
		p.visit("#/" + page[0])
		p.sees("#page", page[1])
		p.settled()
		p.counts("#page .note.bad", 0)
		p.Audit()
		p.click("#settings", "Dark")
		p.Resize(390, 800)
		p.Audit()
		p.Await("document.documentElement.scrollWidth <= innerWidth", "true")
		p.click("#settings", "Light")
		p.Resize(1280, 800)
		for line := range strings.Lines(p.Eval("text('.curl code')")) {
			equal(t, "the prefix in "+line, strings.Contains(line, front.url+"v1/"), true)
			s.shell(t, line)
		}
	}
	p.click("#page", "CSV")
	p.Await(`saved.text().then(t => t.includes('"tip.size","64MiB"'))`, "true")
	p.visit("#/lab")
	p.Await("all('#page canvas').length > 0", "true")
	p.Audit()
	p.visit("#/readers")
	p.Await(`/\d (s|min) ago/.test(text('#page'))`, "true")

	p.visit("#/messages?seq=1")
	p.sees(".inspector", "Position")
	sent, err := time.Parse(time.RFC3339, p.Eval("all('.inspector [title]')[0].title"))
	must.Do(t, err)
	p.sees(".inspector", sent.UTC().Add(330*time.Minute).Format(time.DateTime))
	p.click("#settings", "UTC")
	p.sees(".inspector", sent.UTC().Format(time.DateTime)+" UTC")
}

func startMillionTopics(t testing.TB) *node {
	n := startNode(t)
	n.fill(1_000_000, func(i int) (string, string) {
		return "fleet/" + strconv.Itoa(i/1000) + "/" + strconv.Itoa(i%1000), ""
	})
	return n
}

func (s stage) testMillionTopics(t *testing.T) {
	n := startMillionTopics(t)
	p := s.open(t, n.url("/#/topics?view=list"))
	p.sees(".pager", "50 of 1,000,000 topics")
	t.Logf("the page was open after %s ms", p.Eval("Math.round(performance.now())"))
	if _, bytes := p.Traffic(); bytes > 400_000 {
		t.Errorf("opening the page took %d bytes", bytes)
	}
	first := p.Eval("text('tbody a')")
	p.click(".pager", "Next →")
	p.Await(js("all('tbody a').filter(a => !%v.includes(a.textContent)).length",
		strings.Split(first, "\n")), "50")
	p.click(".pager", "← Previous")
	p.Await("text('tbody a')", first)
	p.enter("contains", "/999/99")
	p.click("form", "Apply")
	p.sees(".pager", "11 of 11 topics")

	p.click("#page", "Tree")
	p.click("tbody", "Subtree fleet")
	for i := 100; i < 110; i++ {
		p.click("tbody", fmt.Sprint("Subtree fleet/", i))
		p.counts(fmt.Sprintf("[aria-label='Subtree fleet/%d'][aria-expanded=true]", i), 1)
	}
	p.counts("[aria-expanded=true]", 8)
	equal(t, "few elements", p.Eval("all('*').length < 6000 || all('*').length"), "true")

	// A refresh keeps focus, selection and scroll position.
	p.Eval(`window.row = all('tbody a')[200]; row.focus(); getSelection().selectAllChildren(row);
		window.place = scrollY`)
	n.fill(1, func(int) (string, string) { return "fleet/0/0", "" })
	p.sees("tbody tr:first-child", "1,000,001")
	equal(t, "all is kept", p.Eval(`document.activeElement == row && scrollY == place && place > 0 &&
		String(getSelection()) == row.textContent`), "true")
}

// BenchmarkOpen opens the list of a million topics in a new tab, with an empty cache.
func BenchmarkOpen(b *testing.B) {
	s, n := newStage(b), startMillionTopics(b)
	var ms, elements, bytes int
	for b.Loop() {
		p := s.open(b, "about:blank", `new MutationObserver(() => all('tbody tr').length &&
			(window.shown ??= Math.round(performance.now())))
			.observe(document, {childList: true, subtree: true})`)
		p.Call("Network.clearBrowserCache", nil)
		p.Go(n.url("/#/topics?view=list"))
		p.sees(".pager", "1,000,000")
		took, _ := strconv.Atoi(p.Eval("shown"))
		ms += took
		elements, _ = strconv.Atoi(p.Eval("all('*').length"))
		_, bytes = p.Traffic()
		p.Go("about:blank")
	}
	b.ReportMetric(float64(ms)/float64(b.N), "ms/open")
	b.ReportMetric(float64(elements), "elements")
	b.ReportMetric(float64(bytes), "bytes")
}
