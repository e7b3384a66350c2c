package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/group"
)

func (f *fixture) rewind(to uint64) {
	f.Helper()
	f.execute(fsm.OK, group.Command{Op: group.Rewind, To: to})
}

func TestRewind(t *testing.T) {
	run(t, func(f *fixture) {
		f.create(0, "in")
		for _, payload := range []string{"a", "b", "c"} {
			f.publish("in", payload)
		}
		old := f.wantLease(0, "a", "b", "c")
		f.pushOut()
		go func() {
			time.Sleep(time.Second)
			f.rewind(1)
		}()
		l := f.wantLease(2*time.Second, "b", "c") // this fetch waits through the rewind
		if l.Jobs[0].Attempt != 1 {
			f.Errorf("attempt %d, want 1", l.Jobs[0].Attempt)
		}
		old.Jobs = old.Jobs[1:]
		f.settle(fsm.Late, group.Ack, old)
		f.settle(fsm.OK, group.Ack, l)

		f.publish("in", "skipped")
		synctest.Wait() // the dispatcher has read it
		f.rewind(f.b.Stream().Machine().LastSeq())
		f.publish("in", "d")
		f.wantLease(time.Second, "d")
	})
}
