package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
)

const (
	// Lens is the name of the algorithm that is compare.Adaptive for the reads that Marks give.
	Lens = "lens"

	maxMarks = 32
)

// Marks say how often topics are read. A topic counts with the narrowest mark that matches it, or
// as read once. The zero value has no marks.
type Marks struct {
	text string // lines of "reads:filter"; equal marks have equal texts
}

// ParseMarks parses marks such as "100:a/b/**".
func ParseMarks(list []string) (Marks, error) {
	if len(list) > maxMarks {
		return Marks{}, fmt.Errorf("%w: %d marks: want at most %d", ErrInvalid, len(list), maxMarks)
	}
	for _, text := range list {
		if _, _, err := parseMark(text); err != nil {
			return Marks{}, err
		}
	}
	return Marks{strings.Join(slices.Sorted(slices.Values(list)), "\n")}, nil
}

func parseMark(text string) (reads uint32, filter string, err error) {
	number, filter, _ := strings.Cut(text, ":")
	n, err := strconv.ParseUint(number, 10, 32)
	if err != nil || n < 1 || n > plan.MaxReads {
		return 0, "", fmt.Errorf("%w: mark %.80q: want reads from 1 to %d and a filter, "+
			"such as 100:a/b/**", ErrInvalid, text, plan.MaxReads)
	}
	_, err = topic.ParseFilter(filter)
	return uint32(n), filter, err
}

// reads returns how often each node is read. It ignores marks that match nothing.
func (t *tree) reads(m Marks) []uint32 {
	type mark struct {
		span
		reads uint32
		slack int // a subtree and a topic may have the same span; the subtree is the wider mark
	}
	marks := []mark{{t.subtree(0), 1, len("/**")}}
	for text := range strings.SplitSeq(m.text, "\n") {
		reads, filter, _ := parseMark(text)
		if i, err := t.find(filter); err == nil {
			marks = append(marks, mark{t.subtree(i), reads, len(filter) - len(t.name(i))})
		}
	}
	slices.SortStableFunc(marks, func(a, b mark) int {
		return cmp.Or(cmp.Compare(a.lo, b.lo), cmp.Compare(b.slack, a.slack))
	})
	reads := make([]uint32, len(t.at))
	for _, m := range marks { // the outer ones first
		for _, e := range t.entries[m.lo:m.hi] {
			reads[e.node] = m.reads
		}
	}
	return reads
}

// Weighed compares two plans for the reads that marks give. Its figures count each topic as often
// as it is read.
type Weighed struct {
	Row         Row     `json:"row"` // of the lens; its figures count each topic once
	WantedBytes float64 `json:"wanted_bytes"`
	BeforeBytes float64 `json:"before_bytes"` // read with the plan of compare.Adaptive
	AfterBytes  float64 `json:"after_bytes"`  // read with the plan of the lens
}

func (t *tree) weigh(m Marks, before, after *split) (w Weighed) {
	reads := t.reads(m)
	for i, e := range t.entries {
		if t.isTopic(int32(i)) {
			n := float64(reads[e.node])
			w.WantedBytes += n * float64(t.bytesOf(t.subtree(int32(i))))
			w.BeforeBytes += n * float64(before.stores[before.of[e.node]].Bytes)
			w.AfterBytes += n * float64(after.stores[after.of[e.node]].Bytes)
		}
	}
	return w
}

// options returns the algorithm and the options with which package compare makes a choice.
func (t *tree) options(c Choice) (algorithm string, o compare.Options) {
	o = compare.Options{
		Budget: max(1, c.Budget), MaxStores: plan.DefaultMaxStores, OptimumBytes: optimumBytes,
	}
	if c.Algorithm != Lens {
		return c.Algorithm, o
	}
	reads := t.reads(c.Marks)
	o.Reads = func(id topic.ID) uint32 { return reads[id] }
	return compare.Adaptive, o
}
