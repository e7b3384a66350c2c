package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/internal/units"
)

// ranged is a flag value with bounds. Set refuses a value out of bounds, so it is a usage error
// whether it comes from the command line or from the environment.
type ranged[T cmp.Ordered] struct {
	pflag.Value // sets *to
	to          *T
	least, most T
}

func (r ranged[T]) Set(text string) error {
	before := *r.to
	err := r.Value.Set(text)
	if got := *r.to; err != nil || !(got >= r.least && got <= r.most) { // also refuses NaN
		*r.to = before
		return fmt.Errorf("want %v to %v", r.least, r.most)
	}
	return nil
}

// bound sets the bounds of a flag that is already defined, and adds them to its help.
func bound[T cmp.Ordered](f *pflag.FlagSet, name string, to *T, least, most T) {
	flag := f.Lookup(name)
	flag.Value = ranged[T]{flag.Value, to, least, most}
	flag.Usage += fmt.Sprintf(" (%v to %v)", least, most)
}

// longDuration is a flag value for a duration that may also be in days, such as 7d.
type longDuration time.Duration

func (d *longDuration) Set(text string) error {
	parsed, err := units.ParseDuration(text)
	*d = longDuration(parsed)
	return err
}

func (d *longDuration) String() string { return time.Duration(*d).String() }
func (d *longDuration) Type() string   { return "duration" }

// The bounds of flags for timeouts. With a timeout of zero, every request would fail, each with a
// different error.
const (
	minWait = time.Millisecond
	maxWait = 24 * time.Hour
)
