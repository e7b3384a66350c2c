package stream

import (
	"math/bits"

	"github.com/cantus-bus/cantus/fsm"
)

const (
	// mergeFan is the number of adjacent generations of similar size that are merged into one. It
	// is the base of the logarithms in these figures: the history of n windows has about
	// mergeFan*log(n) files, and each message is rewritten about log(n) times.
	mergeFan = 8
	// maxMergeBytes limits the bytes of records in a merged generation. While it is written, the
	// disk holds both it and the generations that it replaces.
	maxMergeBytes = 64 << 30
)

// mergeable returns the windows of adjacent generations of similar size that should become one. It
// looks for small generations first. The size of a generation is its number of windows. Sizes are
// similar if they have the same tier: see tierOf. Smaller generations between them are merged too.
// Generations in place are left out until they have inPlace windows together.
func mergeable(gs []fsm.Generation, windows []fsm.Window, c fsm.StreamConfig,
	inPlace uint64) (w windowRange, ok bool) {
	stay := windowsInPlace(gs) < inPlace
	for tier := 0; tier <= tierOf(uint64(len(windows))); tier++ {
		for i := 0; i < len(gs); i++ {
			end := i
			for end < len(gs) && tierOf(windowsOf(gs[end])) <= tier && !(stay && gs[end].InPlace) {
				end++
			}
			if w, ok := fitting(gs[i:end], tier, windows, c); ok {
				return w, true
			}
			i = end
		}
	}
	return w, false
}

// fitting returns the windows of a part of run that is worth merging, and not too large for
// maxMergeBytes or for the retention in c. If a part is too large, it tries its older half.
func fitting(run []fsm.Generation, tier int, windows []fsm.Window,
	c fsm.StreamConfig) (w windowRange, ok bool) {
	for run = worthMerging(run, tier); len(run) > 0; {
		w = windowRange{run[0].FirstWindow, run[len(run)-1].LastWindow}
		if w.bytes(windows) <= maxMergeBytes && !exceedsShare(run, windows, c) {
			return w, true
		}
		run = worthMerging(run[:len(run)/2], tier)
	}
	return w, false
}

// windowsInPlace returns the number of windows in generations that are in place.
func windowsInPlace(gs []fsm.Generation) (n uint64) {
	for _, g := range gs {
		if g.InPlace {
			n += windowsOf(g)
		}
	}
	return n
}

// windowsOf returns the number of windows in g.
func windowsOf(g fsm.Generation) uint64 { return g.LastWindow - g.FirstWindow + 1 }

// tierOf returns the logarithm of a number of windows to base mergeFan, rounded down.
func tierOf(windows uint64) int { return (bits.Len64(windows) - 1) / (bits.Len(mergeFan) - 1) }

// worthMerging returns the longest part at the end of run that is worth merging, or nil. Such a
// part has at least mergeFan generations of the tier, and none is more than half of the whole. So
// no message is rewritten only because a little was added to its generation.
func worthMerging(run []fsm.Generation, tier int) []fsm.Generation {
	for ; len(run) >= mergeFan; run = run[1:] {
		count, largest, total := 0, uint64(0), uint64(0)
		for _, g := range run {
			if tierOf(windowsOf(g)) == tier {
				count++
			}
			largest, total = max(largest, windowsOf(g)), total+windowsOf(g)
		}
		if count >= mergeFan && 2*largest <= total {
			return run
		}
	}
	return nil
}
