package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/internal/chromium"
	check "github.com/cantus-bus/cantus/internal/must"
)

// labTab is a tab that shows the lab.
type labTab struct {
	*chromium.Tab
	t testing.TB
}

func openLab(t testing.TB, b *chromium.Browser, url string) labTab {
	tab := labTab{b.NewTab(t), t}
	tab.Resize(1300, 900)
	tab.Go(url)
	return tab
}

// sees waits until the first element that a selector finds has a text.
func (l labTab) sees(selector, text string) {
	l.t.Helper()
	l.Await(fmt.Sprintf(`(t => t.includes(%q) || t)(document.querySelector(%q).textContent)`,
		text, selector), "true")
}

// enter sets the value of a control as a user would.
func (l labTab) enter(selector, value string) {
	l.t.Helper()
	l.Eval(fmt.Sprintf(`{const e = document.querySelector(%q); e.value = %q;
		for (const type of ['input', 'change']) e.dispatchEvent(new Event(type))}`, selector, value))
}

func (l labTab) press(selector string) {
	l.t.Helper()
	l.Eval(fmt.Sprintf(`document.querySelector(%q).click()`, selector))
}

// click clicks into the first icicle, at shares of its width and height.
func (l labTab) click(x, y float64) {
	l.t.Helper()
	l.Eval(fmt.Sprintf(`{const e = document.querySelector('.lab-icicle'), r = e.getBoundingClientRect();
		e.dispatchEvent(new MouseEvent('click',
			{clientX: r.x + %v * r.width, clientY: r.y + %v * r.height}))}`, x, y))
}

func (l labTab) isClean() {
	l.t.Helper()
	l.Audit()
	if list := l.Complaints(); len(list) > 0 {
		l.t.Errorf("complaints: %q", list)
	}
}

const (
	lowerFigures = ".lab-lane ~ .lab-lane .lab-figures"
	lowerPixels  = `document.querySelectorAll('.lab-icicle')[1].toDataURL()`
)

// explore does what works with and without a server, in a lab for labRecording.
func (l labTab) explore() {
	l.sees(".lab-crumbs", "201 topics")
	l.sees(lowerFigures, "stores in all")
	before := l.Eval(lowerPixels)
	l.enter("#budget", "0")
	l.sees(lowerFigures, " 1 store ")
	if l.Eval(lowerPixels) == before {
		l.t.Error("the slider did not change the picture")
	}
	l.enter(".lab-search input", "onerror")
	l.sees(".lab-results", hostileTopic)
	l.press(".lab-results button")
	l.sees(".lab-wants", hostileTopic+" wants 488 KiB")
	l.sees(".lab-crumbs strong", "<")
	l.press(".lab-crumbs button")
	l.sees(".lab-crumbs strong", "all topics")
	l.click(0.6, 0.58)
	l.sees(".lab-crumbs strong", "orders")
	l.sees(".lab-wants", "shop/berlin/orders/** wants 2.54 MiB of 200 topics")
	l.Await(`location.hash.includes('zoom=shop/berlin/orders/**')`, "true")
	l.Eval(`history.back()`)
	l.sees(".lab-crumbs strong", "all topics")
	l.sees(lowerFigures, " 1 store ")
	l.Resize(375, 800)
	l.Await(`document.documentElement.scrollWidth <= innerWidth`, "true")
}

func TestBrowserLab(t *testing.T) {
	b, file := chromium.Open(t), labRecording(t)
	t.Run("served", func(t *testing.T) {
		other := recordingOf(t, "other.tsv", "1\ta\t0\n")
		tab := openLab(t, b, startLab(t, file, other, "--budgets", "1"))
		tab.explore()
		tab.enter("#budget", "1")
		tab.enter("[name=filter]", "shop/berlin/orders/day3/**")
		tab.press(".lab form button")
		tab.sees(".lab .stats", "Difference−")
		tab.Await(`document.querySelector('[name=lower]').value`, "lens")
		tab.isClean()
		tab.enter(".lab-source select", "1")
		tab.sees(".lab-crumbs", "1 topic · 0 B")
	})
	t.Run("static", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "lab.html")
		must(t, cantus(t, nil, "lab", file, "--budgets", "1", "--out", path))
		tab := openLab(t, b, "file://"+path)
		tab.explore()
		tab.sees(".lab", "The lens needs a server")
		tab.isClean()
		urls, _ := tab.Traffic()
		urls = slices.DeleteFunc(urls, func(u string) bool { return strings.HasPrefix(u, "data:") })
		if len(urls) != 1 {
			t.Errorf("requests: %q", urls)
		}
	})
	t.Run("console", func(t *testing.T) {
		s := startServer(t, "--dev")
		tab := openLab(t, b, "http://"+s.http+"/#/lab")
		tab.sees(".lab", "No topics yet")
		must(t, cantus(t, s.env, "pub", hostileTopic, "1"))
		tab.press(".lab-source button")
		tab.sees(".lab-crumbs", "1 topic")
		tab.sees("[aria-label=Figures]", "not known")
		tab.isClean()
	})
}

// moveSlider returns the milliseconds from each input event to the end of the frame that has the
// new picture. It moves the slider to its left end, and then through all stops and back.
const moveSlider = `(async () => {
	const range = document.querySelector('#budget'), lab = document.querySelector('.lab'), ms = [];
	const frame = () => new Promise(done => requestAnimationFrame(() => setTimeout(done)));
	const up = Array.from({length: +range.max + 1}, (_, i) => i);
	for (const stop of [...up, ...up.toReversed().slice(1)]) {
		await new Promise(done => setTimeout(done, 100));
		const began = performance.now();
		range.value = stop;
		range.dispatchEvent(new Event('input'));
		do await frame(); while (lab.ariaBusy === 'true');
		ms.push(performance.now() - began);
	}
	return JSON.stringify(ms);
})()`

// BenchmarkLabSlider measures the steps of the slider when the lab has computed all. The variable
// LAB_FILE names the recording; without it, the sample is used.
func BenchmarkLabSlider(b *testing.B) {
	tab := openLab(b, chromium.Open(b), startLab(b, strings.Fields(os.Getenv("LAB_FILE"))...))
	tab.sees(".lab-crumbs", "topics")
	tab.Eval(`(async () => {
		while (document.querySelector('progress')) await new Promise(r => setTimeout(r, 500))})()`)
	var all []float64
	for b.Loop() {
		var steps []float64
		check.Do(b, json.Unmarshal([]byte(tab.Eval(moveSlider)), &steps))
		all = append(all, steps...)
	}
	slices.Sort(all)
	b.ReportMetric(all[len(all)/2], "ms-median")
	b.ReportMetric(all[len(all)-1], "ms-worst")
}
