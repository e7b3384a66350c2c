package background

import "golang.org/x/sys/unix"

const (
	// niceStep gives a thread about a tenth of the processor time of one that competes with it.
	// With less it would hold up the garbage collector, and whoever waits for one of its locks.
	niceStep = 10
	// ioPriority is the lowest level of the best-effort class. The idle class may never get a turn.
	ioPriority   = 2<<13 | 7
	ioWhoProcess = 1
)

func isMainThread() bool { return unix.Gettid() == unix.Getpid() }

// lowerPriority lowers the priorities of this thread. Errors only cost speed.
func lowerPriority() {
	if p, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil {
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, 20-p+niceStep) // p is 20 minus the nice value
	}
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, ioWhoProcess, 0, ioPriority)
}
