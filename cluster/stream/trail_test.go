package stream

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTrail(t *testing.T) {
	const work, step = 20 * trailRate, 64 << 10
	for name, test := range map[string]struct {
		rate    float64       // bytes a second that arrive
		until   time.Duration // when they stop
		hurried bool
		want    time.Duration
	}{
		"no messages":       {},
		"a few":             {rate: 1000, until: time.Hour, want: 15 * time.Second},
		"many":              {rate: 2 * trailRate, until: time.Hour, want: 4 * time.Second},
		"they stop":         {rate: 1000, until: time.Second, want: time.Second + trailQuiet},
		"an operator waits": {rate: 1000, until: time.Hour, hurried: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tr := trail{factor: 2, at: began, began: began,
				hurried: func() bool { return test.hurried },
				arrived: func() uint64 {
					return uint64(test.rate * min(time.Since(began), test.until).Seconds())
				}}
			time.Sleep(trailPause)
			for range work / step {
				tr.wait(t.Context(), step)
			}
			if got := time.Since(began); (got - test.want).Abs() > 3*trailPause {
				t.Errorf("%s: the work takes %v, want %v", name, got, test.want)
			}
		})
	}
}
