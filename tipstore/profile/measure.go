package profile

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// cost is the cost of one pass of all readers.
type cost struct {
	cpu, wall time.Duration
}

// measure runs the passes of all readers concurrently, again and again until they have used minTime
// of processor time. It returns the mean cost of one pass.
func measure(ctx context.Context, sel selection, make newReader, readers int,
	minTime time.Duration) (cost, error) {
	passes, err := warmUp(ctx, make, readers)
	if err != nil {
		return cost{}, err
	}
	return timePasses(ctx, sel, passes, minTime)
}

// timePasses is like measure, for readers that exist already.
func timePasses(ctx context.Context, sel selection, passes []pass,
	minTime time.Duration) (cost, error) {
	readers, began := len(passes), time.Now()
	cpuBegan, err := cpuTime()
	if err != nil {
		return cost{}, err
	}
	for n := time.Duration(1); ; n++ {
		got, err := runAll(ctx, passes)
		if err != nil {
			return cost{}, err
		}
		if want := sel.messages * readers; got != want {
			return cost{}, fmt.Errorf("profile: %d readers got %d messages, want %d",
				readers, got, want)
		}
		now, err := cpuTime()
		if err != nil {
			return cost{}, err
		}
		if cpu := now - cpuBegan; cpu >= minTime {
			return cost{cpu / n, time.Since(began) / n}, nil
		}
	}
}

// warmUp creates the readers and lets each make one pass, so that the first measured pass is like
// the others. It collects garbage first, so that the measurement does not pay for earlier ones.
func warmUp(ctx context.Context, make newReader, readers int) (passes []pass, err error) {
	runtime.GC()
	for range readers {
		p, err := make()
		if err != nil {
			return nil, err
		}
		if _, err := p(ctx); err != nil {
			return nil, err
		}
		passes = append(passes, p)
	}
	return passes, nil
}

// runAll runs all passes concurrently and returns the number of messages they got.
func runAll(ctx context.Context, passes []pass) (messages int, err error) {
	if len(passes) == 1 {
		return passes[0](ctx)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, p := range passes {
		wg.Go(func() {
			n, failed := p(ctx)
			mu.Lock()
			defer mu.Unlock()
			messages += n
			if failed != nil && err == nil {
				err = failed
			}
		})
	}
	wg.Wait()
	return messages, err
}

// cpuTime returns the processor time that the process has used, in user and kernel mode.
func cpuTime() (time.Duration, error) {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		return 0, fmt.Errorf("profile: getrusage: %w", err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), nil
}

// median returns the cost with the median processor time.
func median(costs []cost) cost {
	sorted := slices.SortedFunc(slices.Values(costs), func(a, b cost) int {
		return int(a.cpu - b.cpu)
	})
	return sorted[len(sorted)/2]
}
