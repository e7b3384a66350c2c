package stream

import (
	"math/bits"
	"slices"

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
// mergeable leaves out merges that are too large. Generations in place are left alone until they
// have inPlace windows together; then the oldest of them come first.
func mergeable(gs []fsm.Generation, windows []fsm.Window, c fsm.StreamConfig,
	inPlace uint64) (w windowRange, ok bool) {
	fits := func(run []fsm.Generation) bool {
		return rangeOf(run).bytes(windows) <= maxMergeBytes && !exceedsShare(run, windows, c)
	}
	if windowsInPlace(gs) >= max(inPlace, 1) {
		return rangeOf(oldestInPlace(gs, fits)), true
	}
	for tier := 0; tier <= tierOf(uint64(len(windows))); tier++ {
		for i := 0; i < len(gs); i++ {
			end := i
			for end < len(gs) && tierOf(windowsOf(gs[end])) <= tier && !gs[end].InPlace {
				end++
			}
			if run := worthMerging(gs[i:end], tier); len(run) > 0 && fits(run) {
				return rangeOf(run), true
			}
			i = end
		}
	}
	return w, false
}

// oldestInPlace returns the oldest generation in place, which must exist, and as many of the
// adjacent ones in place as fit.
func oldestInPlace(gs []fsm.Generation, fits func([]fsm.Generation) bool) []fsm.Generation {
	gs = gs[slices.IndexFunc(gs, func(g fsm.Generation) bool { return g.InPlace }):]
	n := 1
	for n < len(gs) && gs[n].InPlace && fits(gs[:n+1]) {
		n++
	}
	return gs[:n]
}

// rangeOf returns the windows of adjacent generations.
func rangeOf(run []fsm.Generation) windowRange {
	return windowRange{run[0].FirstWindow, run[len(run)-1].LastWindow}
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
