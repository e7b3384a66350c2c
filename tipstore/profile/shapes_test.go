package profile

import "testing"

// TestRunShapes relies on RunShapes to fail if a pass returns the wrong number of messages.
func TestRunShapes(t *testing.T) {
	rows, err := RunShapes(t.Context(), small(), func() {})
	if err != nil || len(rows) != 16*3 {
		t.Fatalf("%d rows, error %v", len(rows), err)
	}
	for _, r := range rows {
		if r.Messages == 0 || r.IndexBytesPerMessage <= 0 || r.Method == Linear && r.Way != Scan {
			t.Errorf("%+v", r)
		}
	}
}

func TestWay(t *testing.T) {
	for want, r := range map[string]ShapeRow{
		Lists:  {Messages: 100, Filtered: 10, IndexReads: 1},
		Shared: {Messages: 100, Filtered: 11, IndexReads: 2, LinearReads: 1},
		Scan:   {Messages: 100, Filtered: 11, IndexReads: 1, LinearReads: 2},
	} {
		if got := r.way(); got != want {
			t.Errorf("%+v: way %s, want %s", r, got, want)
		}
	}
}
