package report

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestDiskFields checks how the status shows history, damage and catching up.
func TestDiskFields(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	for name, test := range map[string]struct {
		status Status
		want   []string
	}{
		"none": {Status{}, []string{"not kept"}},
		"idle": {
			Status{History: &HistoryStatus{FirstSeq: 1}},
			[]string{"seq none", "none yet"},
		},
		"busy": {
			Status{
				History: &HistoryStatus{
					FirstSeq:           3,
					LastSeq:            9,
					Files:              2,
					Bytes:              2 << 20,
					PendingWindows:     4,
					PendingGenerations: 1,
					Damaged:            []string{"w-1.cnts: bad"},
				},
				Snapshot: &SnapshotInfo{
					Seq:        8,
					StateBytes: 1 << 10,
					Time:       now.Add(-3 * time.Hour),
				},
				LogFirstIndex: 77,
			},
			[]string{"seq 3 to 9, 2MiB in 2 files", "4 windows and 1 generation ", "w-1.cnts: bad",
				"seq 8, 3h ago, 1KiB", "index 77"},
		},
		"scrubbed": {
			Status{History: &HistoryStatus{
				ScrubbedBytes: 3 << 20,
				ScrubbedAt:    now.Add(-2 * time.Hour),
				Repaired:      2,
			}},
			[]string{"scrubbed here", "3MiB since the start", "all of it 2h ago", "2 damaged files"},
		},
		"catching up": {
			Status{CatchUp: &CatchUpStatus{
				Seq:       9,
				Files:     5,
				FilesDone: 2,
				Bytes:     10 << 20,
				BytesDone: 1 << 20,
			}},
			[]string{"2 of 5 files", "1MiB of 10MiB"},
		},
	} {
		text := fmt.Sprint(diskFields(test.status, now))
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %s lacks %q", name, text, want)
			}
		}
	}
}

func TestHealthText(t *testing.T) {
	for want, s := range map[string]Status{
		"healthy":                       {State: StateHealthy, Healthy: true},
		"DEGRADED (see the problems":    {State: StateDegraded},
		"DOWN (see the problems":        {State: StateDown},
		"NOT HEALTHY (see the problems": {}, // from a node of an older version
	} {
		if got := healthText(s); !strings.HasPrefix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestLeaderText(t *testing.T) {
	s := Status{Leader: "b", Term: 3,
		Nodes: []NodeStatus{{ID: "a", Name: "x"}, {ID: "b", Name: "y"}, {ID: "c"}}}
	for leader, want := range map[string]string{
		"b": "y (b), term 3",
		"c": "c, term 3",
		"":  "none, term 3",
	} {
		if s.Leader = leader; s.LeaderText() != want {
			t.Errorf("%q, want %q", s.LeaderText(), want)
		}
	}
}

// TestStatusWithoutNumbers checks that missing and unknown numbers are shown as words.
func TestStatusWithoutNumbers(t *testing.T) {
	for want, s := range map[string]Status{
		"no node: if one fails, publishes stop": {},
		"1 node ":                               {FailureTolerance: 1},
		"2 nodes ":                              {FailureTolerance: 2},
		"no node: publishes have stopped":       {State: StateDown},
	} {
		if got := toleranceText(s); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: %q", s, got)
		}
	}
	for want, s := range map[string]Status{
		"the next has seq 1":                     {FirstSeq: 1, AppliedIndex: 1},
		"no message is kept; the next has seq 8": {FirstSeq: 8, AppliedSeq: 7, AppliedIndex: 9},
		"seq 7 to 7, 1 message kept":             {FirstSeq: 7, AppliedSeq: 7, AppliedIndex: 9},
		"unknown":                                {FirstSeq: 1},
	} {
		if got := streamText(s); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
