package client_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/internal/bubble"
)

// zeros is a source of zeros that calls itself with the size of each read.
type zeros func(n int)

func (z zeros) ReadAt(p []byte, _ int64) (int, error) {
	z(len(p))
	clear(p)
	return len(p), nil
}

const largeSize = 300 << 10

// largeState returns a state that is saved as a file. It calls onRead before each read.
func largeState(onRead zeros) client.State { return io.NewSectionReader(onRead, 0, largeSize) }

// TestLongCheckpointIsRetried loses the connection of an upload that has taken longer than
// RetryTimeout.
func TestLongCheckpointIsRetried(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{})
		p := r.processor()
		read := 0
		r.must(p.Checkpoint(r.ctx, p.Position(), "", largeState(func(n int) {
			if read += n; read == 2*largeSize { // once for the sum, and once for the upload
				time.Sleep(2 * client.DefaultRetryTimeout)
				r.b.DropConns(0)
			}
		})))
		if read <= 2*largeSize {
			t.Error("the upload was not repeated")
		}
	})
}

// TestCheckpointStopsEarly checks that a state is not read in vain.
func TestCheckpointStopsEarly(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r := newRig(t, fake.Options{})
		r.publish("in", 1)
		p := r.processor()
		ctx, cancel := context.WithCancel(r.ctx)
		defer cancel()
		reads := 0
		state := largeState(func(int) { reads++; cancel() })
		r.wantError(p.Checkpoint(ctx, p.Position(), "", state), context.Canceled)
		r.processor()
		r.wantError(p.Checkpoint(r.ctx, r.commitAsync(p).To, "", state), client.ErrFenced)
		if reads != 1 {
			t.Errorf("the state was read %d times, want only the read that ended the context", reads)
		}
	})
}
