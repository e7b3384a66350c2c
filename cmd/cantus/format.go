package main

import (
	"time"

	"github.com/cantus-bus/cantus/transport/httpapi"
)

// timeText returns a time as the HTTP API does.
func timeText(t time.Time) string { return t.UTC().Format(httpapi.TimeFormat) }

func msDuration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
