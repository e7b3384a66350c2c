package gcpace

import (
	"context"
	"runtime"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

func TestPercent(t *testing.T) {
	for _, c := range []struct{ garbage, live, want uint64 }{
		{0, 0, 100}, {1, 90, 100}, {256, 90, 275}, {256, 10, 400}, {256, 700, 100},
	} {
		if got := percent(c.garbage<<20, c.live<<20); got != int(c.want) {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

var garbage []byte

func gogc() uint64 {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// TestRun: the room follows the garbage, within the limit, and ends with Run.
func TestRun(t *testing.T) {
	for limit, busy := range map[uint64]uint64{1 << 30: maxPercent, 1: defaultPercent} {
		synctest.Test(t, func(t *testing.T) {
			step := func(mib int, wait time.Duration, want uint64) {
				t.Helper()
				for range mib {
					garbage = make([]byte, 1<<20)
				}
				runtime.GC()
				time.Sleep(wait)
				if synctest.Wait(); gogc() != want {
					t.Errorf("limit %d: GOGC is %d, want %d", limit, gogc(), want)
				}
			}
			original := gogc()
			ctx, cancel := context.WithCancel(t.Context())
			go Run(ctx, limit)
			step(64, time.Second, busy)
			step(0, (seconds-1)*time.Second, busy)
			step(0, time.Second, defaultPercent)
			step(64, time.Second, busy)
			cancel()
			step(0, 0, original)
		})
	}
}
