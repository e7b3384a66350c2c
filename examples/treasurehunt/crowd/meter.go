package crowd

import (
	"bytes"
	"time"
)

// maxAge is the highest age that is told apart from others, in milliseconds.
const maxAge = 60_000

// meter collects the ages of events. Its times are Unix times in milliseconds.
type meter struct {
	began  int64 // earlier events do not count
	newest int64 // of all events that were seen
	events int64 // the highest count that was seen
	// steps has the differences of Report.Ages. With them, adding to a range takes two steps.
	steps  [maxAge + 1]float64
	oldest []int64
}

// viewer is one browser.
type viewer struct {
	fd           int // 0 without a connection
	probe        bool
	known        bool  // it has had an update
	time, events int64 // of its last update
	updates      int   // with new events, since meter.began
}

// see records the updates in what a viewer has read. It looks only for the text
// `time":1767225600000,"events":42,`. If that is cut between two reads, the update is missed, which
// only makes the figures worse.
func (m *meter) see(v *viewer, text []byte, at time.Time) {
	for {
		_, rest, found := bytes.Cut(text, []byte(`time":`))
		if !found {
			return
		}
		newest, rest := number(rest)
		rest, found = bytes.CutPrefix(rest, []byte(`,"events":`))
		events, rest := number(rest)
		if text = rest; !found || len(rest) == 0 || events < v.events {
			continue // cut, or from a gateway that is behind the last one
		}
		if n := events - v.events; v.known && n > 0 && newest >= m.began {
			v.updates++
			if m.newest, m.events = max(m.newest, newest), max(m.events, events); v.probe {
				m.add(n, v.time, newest, at.UnixMilli())
			}
		}
		v.time, v.events, v.known = newest, events, true
	}
}

// add records that n events are seen now for the first time. Their times are taken to be evenly
// spread after the newest one of the update before. So the ages include the wait for the tick, and
// for any update that was skipped. An event that was overtaken by newer ones seems too young.
func (m *meter) add(n, before, newest, now int64) {
	before = min(max(before, m.began), newest)
	age := func(t int64) int64 { return max(now-t, 0) }
	low, high := age(newest), age(before+(newest-before)/n)
	share := float64(n) / float64(high-low+1)
	beyond := share * float64(max(0, high+1-max(low, maxAge))) // these all count as maxAge
	low, high, end := min(low, maxAge), min(high, maxAge), min(high+1, maxAge)
	m.steps[low] += share
	m.steps[end] -= share
	m.steps[maxAge] += beyond
	second := max(0, int((now-m.began)/1000))
	m.oldest = extend(m.oldest, second+1)
	m.oldest[second] = max(m.oldest[second], high)
}

// number cuts a decimal number from the beginning of a text.
func number(text []byte) (n int64, rest []byte) {
	for ; len(text) > 0 && '0' <= text[0] && text[0] <= '9'; text = text[1:] {
		n = 10*n + int64(text[0]-'0')
	}
	return n, text
}

// extend appends zeros until a list has a length.
func extend[T any](list []T, length int) []T {
	return append(list, make([]T, max(0, length-len(list)))...)
}
