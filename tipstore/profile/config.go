package profile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/tipstore/heapbench"
)

// Limits of a Config.
const (
	MaxMessages   = 1 << 28
	MaxPartitions = 1 << 20
	MaxReaders    = 10_000
	MaxRingBytes  = 1 << 36
	MaxShares     = 60 // greatest number of selectivities; each takes a filter
)

// Config says what to measure: each combination of Partitions, Selectivities and Readers, with
// every method.
type Config struct {
	Messages   int        // number of messages that a reader has missed, at least 1
	Size       int        // payload bytes of each message
	Partitions []int      // numbers of partitions, with one topic in each
	Interleave Interleave // how messages of different partitions alternate
	Readers    []int      // numbers of concurrent readers

	// Selectivities are the shares of the partitions that a reader reads, above 0 and up to 1. A
	// reader reads at least one partition.
	Selectivities []float64

	Shapes  []string      // trees for RunShapes; may be empty
	Heaps   []string      // queues of heapbench for Merge; may be empty
	Repeat  int           // repetitions of each measurement, of which the median counts
	MinTime time.Duration // least processor time of a measurement
}

// Default returns what `cantus bench tip` measures by default.
func Default() Config {
	return Config{
		Messages:      1_000_000,
		Size:          32,
		Partitions:    []int{1000},
		Interleave:    Interleave{kind: random},
		Readers:       []int{1},
		Selectivities: []float64{0.01, 0.1, 0.5, 1},
		Shapes:        Shapes(),
		Heaps:         heapbench.Names(),
		Repeat:        3,
		MinTime:       20 * time.Millisecond,
	}
}

// Validate returns all errors in the config.
func (c *Config) Validate() error {
	errs := []error{
		checkRange("messages", c.Messages, 1, MaxMessages),
		checkRange("size", c.Size, 0, record.MaxPayload),
		checkRange("repeat", c.Repeat, 1, 1000),
		checkList("partitions", c.Partitions, MaxPartitions),
		checkList("readers", c.Readers, MaxReaders),
		c.checkSelectivities(),
	}
	if c.MinTime < 0 {
		errs = append(errs, errors.New("profile: the minimum time of a measurement is negative"))
	}
	if bytes := c.Messages * record.PaddedSize(nil, max(c.Size, 0)); bytes > MaxRingBytes {
		errs = append(errs, fmt.Errorf(
			"profile: the messages take %d bytes of ring; the limit is %d", bytes, MaxRingBytes))
	}
	for _, name := range c.Heaps {
		if _, err := heapbench.New(name); err != nil {
			errs = append(errs, err)
		}
	}
	for _, name := range c.Shapes {
		if trees[name] == nil {
			errs = append(errs, fmt.Errorf("profile: unknown shape %q", name))
		}
	}
	return errors.Join(errs...)
}

func (c *Config) checkSelectivities() error {
	if n := len(c.Selectivities); n < 1 || n > MaxShares {
		return fmt.Errorf("profile: %d selectivities, want 1 to %d", n, MaxShares)
	}
	for _, s := range c.Selectivities {
		if !(s > 0 && s <= 1) {
			return fmt.Errorf("profile: selectivity %v is not above 0 and up to 1", s)
		}
	}
	return nil
}

func checkRange(what string, n, least, most int) error {
	if n < least || n > most {
		return fmt.Errorf("profile: %s %d is not between %d and %d", what, n, least, most)
	}
	return nil
}

func checkList(what string, list []int, most int) error {
	if len(list) == 0 {
		return fmt.Errorf("profile: no %s, want at least one number", what)
	}
	for _, n := range list {
		if err := checkRange(what, n, 1, most); err != nil {
			return err
		}
	}
	return nil
}

// selectedPartitions returns how many partitions a selectivity selects.
func selectedPartitions(selectivity float64, partitions int) int {
	return min(max(int(selectivity*float64(partitions)+0.5), 1), partitions)
}

// classes returns the distinct numbers of selected partitions in ascending order, and the number of
// all partitions at the end.
func (c *Config) classes(partitions int) []int {
	list := []int{partitions}
	for _, s := range c.Selectivities {
		list = append(list, selectedPartitions(s, partitions))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Interleave says how messages of different partitions alternate. The zero value draws the
// partition of each message at random.
type Interleave struct {
	kind   kind
	length int // messages in a run, for runs
}

type kind uint8

const (
	random kind = iota
	roundRobin
	runs
)

// ParseInterleave parses "random", "round-robin" or a number. With a number, that many messages in
// a row are in the same random partition.
func ParseInterleave(s string) (Interleave, error) {
	switch s {
	case "random":
		return Interleave{kind: random}, nil
	case "round-robin":
		return Interleave{kind: roundRobin}, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > MaxMessages {
		return Interleave{}, fmt.Errorf(
			"profile: interleave %q is not random, round-robin or a number of messages such as 16",
			s)
	}
	return Interleave{runs, n}, nil
}

// String returns the text that ParseInterleave parses.
func (i Interleave) String() string {
	switch i.kind {
	case random:
		return "random"
	case roundRobin:
		return "round-robin"
	}
	return strconv.Itoa(i.length)
}
