package topic

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"
)

// item is a candidate for a page: 16 bytes.
type item struct {
	key   uint64 // lower keys come first
	id    ID
	group uint32 // index in listing.groups
}

// selector finds the first items of a sorted sequence without sorting all of it. It buffers at most
// twice as many; when the buffer is full, a quickselect removes the worse half. So n items cost
// O(n) comparisons, and only the page is sorted.
type selector struct {
	names *Table // compares names if keys are equal; nil compares ids
	keep  int    // Invariant: dropped items are not among the first keep
	items []item
	worst item // valid if full: items holds at least keep items that are not worse
	full  bool
}

// minSelectorBuffer avoids frequent halving for small pages.
const minSelectorBuffer = 1024

func newSelector(names *Table, limit int) selector {
	if limit <= 0 {
		limit = math.MaxInt
	}
	return selector{names: names, keep: limit}
}

func (s *selector) compare(a, b item) int {
	if c := cmp.Compare(a.key, b.key); c != 0 {
		return c
	}
	if s.names != nil {
		return strings.Compare(s.names.Name(a.id), s.names.Name(b.id))
	}
	return cmp.Compare(a.id, b.id)
}

func (s *selector) add(it item) {
	if s.full && s.compare(it, s.worst) >= 0 {
		return
	}
	s.items = append(s.items, it)
	if len(s.items) >= minSelectorBuffer && len(s.items)/2 >= s.keep {
		s.split(s.items, s.keep)
		s.items = s.items[:s.keep]
		s.worst = slices.MaxFunc(s.items, s.compare)
		s.full = true
	}
}

// finish returns the page in sorted order.
func (s *selector) finish() []item {
	s.split(s.items, s.keep)
	page := s.items[:min(s.keep, len(s.items))]
	slices.SortFunc(page, s.compare)
	return page
}

// split moves the k lowest items to the front. It is Hoare's quickselect with the median of three
// as pivot, and falls back to a sort if an unlucky order makes it slow (Musser's introselect).
func (s *selector) split(items []item, k int) {
	for rounds := 2 * bits.Len(uint(len(items))); 0 < k && k < len(items); rounds-- {
		if rounds == 0 {
			slices.SortFunc(items, s.compare)
			return
		}
		i, j := s.partition(items)
		switch {
		case k <= j+1:
			items = items[:j+1]
		case k >= i:
			items, k = items[i:], k-i
		default:
			return
		}
	}
}

// partition rearranges items and returns j < i, so that items[:j+1] are not greater and items[i:]
// are not less than the items between them.
func (s *selector) partition(items []item) (i, j int) {
	pivot := s.median(items[0], items[len(items)/2], items[len(items)-1])
	i, j = 0, len(items)-1
	for i <= j {
		for s.compare(items[i], pivot) < 0 {
			i++
		}
		for s.compare(items[j], pivot) > 0 {
			j--
		}
		if i <= j {
			items[i], items[j] = items[j], items[i]
			i++
			j--
		}
	}
	return i, j
}

func (s *selector) median(a, b, c item) item {
	if s.compare(a, b) > 0 {
		a, b = b, a
	}
	if s.compare(b, c) > 0 {
		b = c
	}
	if s.compare(a, b) > 0 {
		return a
	}
	return b
}
