// Package background runs work at a low priority for processor and disk, where the system allows
// it.
package background

import (
	"os"
	"runtime"
	"sync/atomic"
)

var enabled atomic.Bool

// Enable makes Do use a low priority in this process. A thread that waits for the processor counts
// as running, so Go would let others wait for it. Therefore Enable raises GOMAXPROCS by three, for
// three calls of Do at a time, unless the environment sets it.
func Enable() {
	if !enabled.Swap(true) && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 3)
	}
}

// Do calls work on a thread of its own with a low priority, and returns its error. Goroutines that
// work starts have the normal priority. Before Enable, Do only calls work.
func Do(work func() error) error {
	if !enabled.Load() {
		return work()
	}
	done := make(chan error, 1)
	go func() {
		// A thread cannot get its priority back. It stays locked, so it ends with the goroutine.
		runtime.LockOSThread()
		if isMainThread() { // which never ends
			defer runtime.UnlockOSThread()
			done <- Do(work)
			return
		}
		lowerPriority()
		done <- work()
	}()
	return <-done
}
