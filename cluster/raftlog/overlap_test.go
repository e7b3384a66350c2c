package raftlog

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// gatedStore is a store in which each write of entries waits for its result.
type gatedStore struct {
	*raft.InmemStore
	results chan error
}

func (s gatedStore) StoreLogs(logs []*raft.Log) error {
	if err := <-s.results; err != nil {
		return err
	}
	return s.InmemStore.StoreLogs(logs)
}

// newQueue returns an Overlap that writes entry 1, and has queued the entries 2 and 3.
func newQueue(t *testing.T) (*Overlap, chan<- error) {
	s := gatedStore{raft.NewInmemStore(), make(chan error)}
	o := NewOverlap(s, func() bool { return true })
	for index := range uint64(3) {
		must.Do(t, o.StoreLog(&raft.Log{Index: index + 1}))
		synctest.Wait()
	}
	return o, s.results
}

// TestOverlapWaits counts the writes for which each call waits.
func TestOverlapWaits(t *testing.T) {
	for name, test := range map[string]struct {
		writes int
		call   func(*Overlap) error
	}{
		"a read":          {0, func(o *Overlap) error { return o.GetLog(3, new(raft.Log)) }},
		"the first entry": {1, func(o *Overlap) error { return o.Await(1) }},
		"the last entry":  {2, func(o *Overlap) error { return o.Await(3) }},
		"a cut":           {2, func(o *Overlap) error { return o.DeleteRange(2, 3) }},
		"a new term":      {2, func(o *Overlap) error { return o.SetUint64(TermKey, 2) }},
		"a configuration": {3, func(o *Overlap) error {
			return o.StoreLog(&raft.Log{Index: 4, Type: raft.LogConfiguration})
		}},
		"an entry of a follower": {3, func(o *Overlap) error {
			o.early = func() bool { return false }
			return o.StoreLog(&raft.Log{Index: 4})
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			o, results := newQueue(t)
			defer close(results)
			if last, _ := o.LastIndex(); last != 3 {
				t.Errorf("the last index is %d", last)
			}
			done, writes := make(chan error, 1), 0
			go func() { done <- test.call(o) }()
			for synctest.Wait(); len(done) == 0; synctest.Wait() {
				results <- nil
				writes++
			}
			if err := <-done; err != nil || writes != test.writes {
				t.Errorf("%s waits for %d writes, want %d: %v", name, writes, test.writes, err)
			}
		})
	}
}

func TestOverlapAfterAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, results := newQueue(t)
		results <- nil
		results <- errors.New("the disk is full")
		must.Do(t, o.Await(1))
		if o.Await(2) == nil || o.StoreLog(&raft.Log{Index: 4}) == nil {
			t.Error("the error is lost")
		}
	})
}
