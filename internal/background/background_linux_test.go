package background

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cantus-bus/cantus/internal/leak"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

func nice(thread int) int {
	p, _ := unix.Getpriority(unix.PRIO_PROCESS, thread)
	return 20 - p
}

func TestOnlyTheWorkHasALowPriority(t *testing.T) {
	Enable()
	normal, result := nice(0), errors.New("result")
	for range 100 {
		var low int
		err := Do(func() error { low = nice(0); return result })
		if err != result || low != min(normal+niceStep, 19) {
			t.Fatalf("the work has the nice value %d, and returns %v", low, err)
		}
		if own, main := nice(0), nice(unix.Getpid()); own != normal || main != normal {
			t.Fatalf("other threads have the nice values %d and %d, want %d", own, main, normal)
		}
	}
}
