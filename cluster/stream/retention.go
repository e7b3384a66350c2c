package stream

import (
	"sort"

	"github.com/cantus-bus/cantus/fsm"
)

// mergeShare limits merges: a merged generation is at most 1/mergeShare of what is to be retained.
// A generation is dropped as a whole, so the volume that is kept beyond the limits stays small.
const mergeShare = 8

// droppable returns the number of the window up to which everything may be dropped, or 0 if nothing
// may. It depends only on the log. now is the time of the log's last entry, so nothing ages in a
// stream that gets no entries.
//
// One limit is enough to drop a window. Age: the newest message in the window is older. Bytes and
// count: the sealed windows after it still hold as much. A message from before since counts as one
// from since. The newest sealed window stays, and a generation is dropped only as a whole.
func droppable(windows []fsm.Window, gs []fsm.Generation, c fsm.StreamConfig, now,
	since int64) (through uint64) {
	if len(windows) < 2 {
		return 0
	}
	old := olderThan(windows, now, c.RetainAge)
	newest := windows[len(windows)-1]
	bytes := newest.Bytes // of the windows after w
	for i := len(windows) - 2; i >= 0 && through == 0; i-- {
		w := windows[i]
		if max(w.LastTime, since) < old || bytes >= c.RetainBytes ||
			newest.LastSeq-w.LastSeq >= c.RetainCount {
			through = w.Number
		}
		bytes += w.Bytes
	}
	return wholeUpTo(through, windows, gs)
}

// wholeUpTo lowers through so that it cuts no generation. It returns 0 if no window is left.
func wholeUpTo(through uint64, windows []fsm.Window, gs []fsm.Generation) uint64 {
	for _, g := range gs {
		if g.FirstWindow <= through && through < g.LastWindow {
			through = g.FirstWindow - 1
		}
	}
	if through < windows[0].Number {
		return 0
	}
	return through
}

// Holder is a processor or a group that needs messages beyond retention.
type Holder struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// String returns the kind and the name.
func (h Holder) String() string { return h.Kind + " " + h.Name }

// Droppable returns the number of the window up to which everything is beyond retention and not
// needed, or 0 if there is none. If byAge is false, only the limits of bytes and messages apply.
func (s *Stream) Droppable(byAge bool) (through uint64, holders []Holder) {
	m := s.machine
	c := m.Config()
	if !byAge {
		c.RetainAge = fsm.Unlimited
	}
	windows, gs := m.Windows(), m.Generations()
	beyond := droppable(windows, gs, c, m.LastTime(), m.Began())
	if beyond == 0 {
		return 0, nil
	}
	through = beyond
	hold := func(h Holder, after uint64) {
		i := sort.Search(len(windows), func(i int) bool { return windows[i].LastSeq > after })
		if i < len(windows) && windows[i].Number <= beyond {
			through, holders = min(through, windows[i].Number-1), append(holders, h)
		}
	}
	for _, p := range m.Processors() {
		hold(Holder{"processor", p.Name}, p.Needs())
	}
	for _, g := range m.Groups().All() {
		hold(Holder{"group", g.Name()}, g.Needs())
	}
	return wholeUpTo(through, windows, gs), holders
}

// exceedsShare reports whether run, merged into one generation, would be more than 1/mergeShare of
// what is to be retained.
func exceedsShare(run []fsm.Generation, windows []fsm.Window, c fsm.StreamConfig) bool {
	first, last := run[0], run[len(run)-1]
	var from, to int64
	for _, w := range windows {
		switch w.Number {
		case first.FirstWindow:
			from = w.FirstTime
		case last.LastWindow:
			to = w.LastTime
		}
	}
	bytes := rangeOf(run).bytes(windows)
	return to-from > c.RetainAge/mergeShare || bytes > c.RetainBytes/mergeShare ||
		last.LastSeq-first.FirstSeq+1 > c.RetainCount/mergeShare
}
