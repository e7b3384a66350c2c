// Package units parses and prints quantities as people write them: sizes like "64MiB", counts like
// "4M", durations like "5ms" and rates like "310k/s".
//
// The Exact functions print a quantity so that parsing gives the same value. Every parse error
// quotes the text and shows a valid example. The package knows no limits or defaults.
package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// ParseSize parses a number of bytes: "64MiB" (powers of 1024), "64MB" (powers of 1000) or a plain
// number. The result is between 0 and 2^63-1.
func ParseSize(text string) (int64, error) {
	n, err := humanize.ParseBytes(text)
	if err != nil || n > math.MaxInt64 || strings.HasPrefix(strings.TrimSpace(text), "-") {
		return 0, fmt.Errorf("%q is not a size: write a number with a unit, as in 64MiB or 1GiB",
			text)
	}
	return int64(n), nil
}

var (
	sizeUnits  = []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	countUnits = []string{"", "k", "M", "G", "T"}
)

// Size prints a number of bytes with up to three digits: "64MiB", "1.21MiB", "17B".
func Size(n int64) string { return rounded(n, 1024, sizeUnits) }

// ExactSize prints a number of bytes so that ParseSize returns the same number. It uses the largest
// unit that divides n.
func ExactSize(n int64) string { return exact(n, 1024, sizeUnits) }

// ParseCount parses a count: "4000000", "4_000_000", "4M", "250k", "1.5G" (powers of 1000).
func ParseCount(text string) (int64, error) {
	fail := fmt.Errorf("%q is not a count: write a whole number, as in 1000 or 250k or 4M", text)
	digits := strings.ReplaceAll(strings.TrimSpace(text), "_", "")
	factor := 1.0
	if n := len(digits); n > 0 {
		switch digits[n-1] {
		case 'k', 'K':
			factor = 1e3
		case 'M':
			factor = 1e6
		case 'G':
			factor = 1e9
		}
		if factor != 1 {
			digits = digits[:n-1]
		}
	}
	if factor == 1 {
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n < 0 {
			return 0, fail
		}
		return n, nil
	}
	value, err := strconv.ParseFloat(digits, 64)
	if err != nil || value < 0 || value*factor > math.MaxInt64/2 ||
		value*factor != math.Trunc(value*factor) {
		return 0, fail
	}
	return int64(value * factor), nil
}

// Count prints a count with up to three digits: "950", "12.3k", "4M".
func Count(n int64) string { return rounded(n, 1000, countUnits) }

// ExactCount prints a count so that ParseCount returns the same number. It uses the largest unit
// that divides n and that ParseCount accepts.
func ExactCount(n int64) string { return exact(n, 1000, countUnits[:4]) }

// rounded prints n with up to three digits in the largest unit that is not larger than n. Each unit
// is base times the previous one.
func rounded(n int64, base float64, units []string) string {
	if n < 0 {
		return "-" + rounded(-n, base, units)
	}
	value, unit := float64(n), 0
	for value >= base && unit < len(units)-1 {
		value /= base
		unit++
	}
	return short(value) + units[unit]
}

// exact prints n as a whole number of the largest unit that divides it.
func exact(n, base int64, units []string) string {
	unit := 0
	for n != 0 && n%base == 0 && unit < len(units)-1 {
		n /= base
		unit++
	}
	return strconv.FormatInt(n, 10) + units[unit]
}

// Rate prints a rate per second: "310k/s".
func Rate(perSecond float64) string {
	if perSecond < 10 {
		return short(perSecond) + "/s"
	}
	return Count(int64(perSecond)) + "/s"
}

// ParseDuration parses a duration with a unit: "5ms", "1.5s", "72h", or whole days like "7d".
func ParseDuration(text string) (time.Duration, error) {
	trimmed := strings.TrimSpace(text)
	if days, ok := strings.CutSuffix(trimmed, "d"); ok {
		if n, err := strconv.Atoi(days); err == nil && n >= 0 && n < 100_000 {
			return time.Duration(n) * 24 * time.Hour, nil
		}
	}
	d, err := time.ParseDuration(trimmed)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q is not a duration: write a number with a unit, as in 5ms, 2s or 7d",
			text)
	}
	return d, nil
}

// Millis prints a duration in milliseconds or seconds with up to three digits: "0.21ms", "14.2ms",
// "3.1s".
func Millis(d time.Duration) string {
	if d >= time.Second {
		return short(d.Seconds()) + "s"
	}
	return short(float64(d)/float64(time.Millisecond)) + "ms"
}

// Age prints a duration as a whole number of days, hours, minutes or seconds: "42s", "3m", "5h",
// "12d".
func Age(d time.Duration) string {
	d = max(d, 0)
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
		if d >= unit.length {
			return strconv.FormatInt(int64(d/unit.length), 10) + unit.name
		}
	}
	return strconv.FormatInt(int64(d/time.Second), 10) + "s"
}

// short prints v with up to three significant digits, without trailing zeros.
func short(v float64) string {
	decimals := 0
	switch {
	case v < 10:
		decimals = 2
	case v < 100:
		decimals = 1
	}
	text := strconv.FormatFloat(v, 'f', decimals, 64)
	if decimals > 0 {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text
}

// Counted returns a number with a noun, as in "1 file" and "2 files".
func Counted[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Span returns a range of seqs, as in "3 to 9". It returns "none" if last is 0.
func Span(first, last uint64) string {
	if last == 0 {
		return "none"
	}
	return fmt.Sprintf("%d to %d", first, last)
}
