package main

import (
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/transport/httpapi"
)

// timeText returns a time as the HTTP API does.
func timeText(t time.Time) string { return t.UTC().Format(httpapi.TimeFormat) }

func msDuration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

// counted returns a number with a noun, as in "1 file" and "2 files".
func counted[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func spanText(first, last uint64) string {
	if last == 0 {
		return "none"
	}
	return fmt.Sprintf("%d to %d", first, last)
}
