//go:build !faults

package raftlog

// segmentBytes is the size of the files of a sequential log.
const segmentBytes = 32 << 20

// withFaults returns s. Only builds with the tag "faults" inject errors.
func withFaults(_ Kind, s Stores) Stores { return s }
