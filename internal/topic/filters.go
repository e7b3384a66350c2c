package topic

import (
	"slices"
	"strconv"
	"strings"
)

// MaxFilters is the largest number of filters in a list, before it is normalized.
const MaxFilters = 1024

const opParseList = "parse filters"

// Filters is a normalized union of filters: sorted by path, and without members that another member
// covers. ParseFilters returns Filters, which must not be changed.
type Filters []Filter

// ParseFilters parses a union of 1 to MaxFilters filters. An error is an *Error for the first
// invalid filter.
func ParseFilters(list []string) (Filters, error) {
	if err := checkCount(len(list)); err != nil {
		return nil, err
	}
	parsed := make([]Filter, len(list))
	for i, s := range list {
		f, err := ParseFilter(s)
		if err != nil {
			return nil, err
		}
		parsed[i] = f
	}
	return normalize(parsed), nil
}

func checkCount(n int) error {
	switch {
	case n == 0:
		return &Error{Op: opParseList, Rule: RuleNoFilters}
	case n > MaxFilters:
		return &Error{Op: opParseList, Name: strconv.Itoa(n) + " filters", Rule: RuleManyFilters}
	}
	return nil
}

// normalize sorts list and removes covered filters. It reuses list's memory.
func normalize(list []Filter) Filters {
	slices.SortFunc(list, func(a, b Filter) int {
		if c := strings.Compare(a.path, b.path); c != 0 {
			return c
		}
		switch {
		case a.subtree == b.subtree:
			return 0
		case a.subtree:
			return -1
		}
		return 1
	})
	// For equal paths the subtree filter now comes first. It covers the other one.
	list = slices.CompactFunc(list, func(a, b Filter) bool { return a.path == b.path })
	sorted := Filters(slices.Clone(list))
	return slices.DeleteFunc(list, func(f Filter) bool { return sorted.coveredAbove(f.path) })
}

// coveredAbove reports whether fs has a subtree filter strictly above path.
func (fs Filters) coveredAbove(path string) bool {
	if path == "" || len(fs) == 0 {
		return false
	}
	if fs[0] == (Filter{subtree: true}) {
		return true
	}
	for end := nextEnd(path, 0); end < len(path); end = nextEnd(path, end+1) {
		if i, ok := fs.find(path[:end]); ok && fs[i].subtree {
			return true
		}
	}
	return false
}

// Everything reports whether the union is "**".
func (fs Filters) Everything() bool { return len(fs) == 1 && fs[0] == (Filter{subtree: true}) }

// linearFilters is the length up to which a linear scan is faster than a binary search.
const linearFilters = 4

// Match reports whether any filter matches the topic name. It costs a binary search per segment and
// does not allocate.
func (fs Filters) Match(name string) bool {
	if len(fs) <= linearFilters {
		for _, f := range fs {
			if f.Match(name) {
				return true
			}
		}
		return false
	}
	if _, ok := fs.find(name); ok {
		return true
	}
	return fs.coveredAbove(name)
}

// Strings returns the filters in the form that ParseFilters accepts.
func (fs Filters) Strings() []string {
	out := make([]string, len(fs))
	for i, f := range fs {
		out[i] = f.String()
	}
	return out
}

// Key returns a string that is equal only for equal filters, for use in maps.
func (fs Filters) Key() string {
	return strings.Join(fs.Strings(), "\n") // filters contain no line break
}

// find searches for the filter with the given path.
func (fs Filters) find(path string) (int, bool) {
	return slices.BinarySearchFunc(fs, path, func(f Filter, p string) int {
		return strings.Compare(f.path, p)
	})
}
