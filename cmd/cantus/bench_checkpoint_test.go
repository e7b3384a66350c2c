package main

import (
	"testing"

	"github.com/cantus-bus/cantus/cmd/cantus/load"
)

func TestBenchCheckpoint(t *testing.T) {
	s := startServer(t, "--dev")
	r := decode[load.CheckpointResult](t, s.says(t, "bench checkpoint --json --size 300000 --rounds 2", 0))
	for _, period := range []load.Result{r.Saving, r.Quiet} {
		if period.Acked < 2 || period.Acked != period.Published || period.P99MS <= 0 {
			t.Errorf("want at least one message a round, and all acknowledged: %+v", period)
		}
	}
	if r.P99Ratio != r.Saving.P99MS/r.Quiet.P99MS {
		t.Errorf("the ratio does not fit the latencies: %+v", r)
	}
	s.says(t, "processor list", 0, "no processors")
}
