package stream

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// allTopics matches every topic. The filter is valid, so there is no error.
var allTopics, _ = topic.ParseFilters([]string{"**"})

// Options are the options of a stream. The limits decide which messages are refused, so all
// nodes must have the same limits at the same place of the log. A node therefore starts with
// the defaults, and a leader with other limits writes them to the log. For a node, a limit of
// 0 means the one in the log.
type Options struct {
	Tip          tipstore.Options
	MaxTopics    int // at most topic.LimitMaxTopics. 0: fsm.DefaultMaxTopics
	MaxProducers int // at most math.MaxUint32. 0: fsm.DefaultMaxProducers

	MatchCacheBytes int64 // may differ between nodes. 0: topic.DefaultMatchCacheBytes

	History *HistoryOptions // nil: the stream keeps only the tip
}

// Stream is one totally ordered stream on one node.
type Stream struct {
	table   *topic.Table
	tip     *tipstore.Store
	machine *fsm.Machine
	history *history      // nil: no history is kept
	sealed  chan struct{} // capacity 1: gets a value after a window was sealed
	passes  keptPasses    // of LastEach
	listing chan struct{} // has a value for each large pass that is being made

	// readers is the number of open Readers and of point reads in progress. Close returns an error
	// unless it is 0, because they would read memory that the tip has freed.
	readers   atomic.Int64
	following openReaders // readers that are woken for new messages
}

// New returns an empty stream that is started. The caller must close it.
func New(o Options) (*Stream, error) {
	s, err := Open(o)
	if err != nil {
		return nil, err
	}
	s.Start()
	return s, nil
}

// Open returns an empty stream that is not started, so that the caller can restore a state. The
// caller must close it.
func Open(o Options) (*Stream, error) {
	if o.MaxTopics <= 0 {
		o.MaxTopics = fsm.DefaultMaxTopics
	}
	if o.MaxProducers <= 0 {
		o.MaxProducers = fsm.DefaultMaxProducers
	}
	table := topic.NewTable(o.MaxTopics)
	if o.MatchCacheBytes > 0 {
		table.MatchCache().SetLimit(o.MatchCacheBytes)
	}
	tip, err := tipstore.Open(o.Tip, table)
	if err != nil {
		return nil, fmt.Errorf("cluster: open the stream's tip: %w", err)
	}
	s := &Stream{table: table, tip: tip, sealed: make(chan struct{}, 1),
		listing: make(chan struct{}, maxListing)}
	mo := fsm.Options{
		Table:        table,
		Log:          tip,
		MaxProducers: o.MaxProducers,
		CheckPlan:    checkPlan,
		Sealed:       s.windowSealed,
	}
	if o.History != nil {
		if s.history, err = openHistory(*o.History, table, tip); err != nil {
			return nil, errors.Join(err, tip.Close())
		}
		mo.Planned, mo.Retained = s.history.planned, s.history.retained
		mo.Sealing = s.history.archiver.layouts.add
	}
	s.machine = fsm.New(mo)
	if s.history != nil {
		s.history.machine = s.machine
	}
	return s, nil
}

// Start starts the goroutines of history. Call it once, after Restore and before the first Apply.
func (s *Stream) Start() {
	if s.history != nil {
		s.history.start()
	}
}

// StopHistory stops the goroutines of history, so that Apply no longer waits for them. Messages
// that are applied later may reach history only after the next start. Close calls StopHistory. A
// caller that waits for Apply to return must call StopHistory first.
func (s *Stream) StopHistory() {
	if s.history != nil {
		s.history.stop()
	}
}

// Failed returns a channel that gets an error if history cannot be used, for example because its
// folder belongs to another stream. The channel is nil if no history is kept.
func (s *Stream) Failed() <-chan error {
	if s.history == nil {
		return nil
	}
	return s.history.failed
}

// Close closes history and frees the memory of the tip. The caller must have closed every Reader,
// and Apply must have returned. If readers are still open, Close changes nothing and returns an
// error, and the caller may try again.
func (s *Stream) Close() error {
	if n := s.readers.Load(); n > 0 {
		return fmt.Errorf("cluster: close the stream: %d readers are still open: close them first",
			n)
	}
	s.passes.clear()
	s.StopHistory()
	if s.history == nil {
		return s.tip.Close()
	}
	return errors.Join(s.history.store.Close(), s.tip.Close())
}

// Bounds returns the oldest seq that is retained and can be read, from history or the tip, and the
// newest visible one. It returns 1 and 0 for an empty stream. It is safe for concurrent use.
func (s *Stream) Bounds() (first, last uint64) {
	oldest := s.machine.FirstSeq() // loaded before last, so that it is not above last+1
	first, last = s.tip.Bounds()
	if s.history == nil {
		return max(first, oldest), last
	}
	// While the log is replayed, history may be ahead of it. Messages that are not applied yet are
	// not visible.
	if from, to := s.history.store.Bounds(); from <= to && from <= last {
		first = min(first, from)
	}
	return max(first, oldest), last
}

// windowSealed is a callback of the state machine. It runs on the goroutine that calls Apply.
func (s *Stream) windowSealed(w fsm.Window) {
	if s.history != nil {
		s.history.windowSealed(w)
	}
	task.Kick(s.sealed)
}

// Apply applies one committed entry and appends its results to dst, like fsm.Machine.Apply. Only
// one goroutine may call it. An error means that the log or the state is broken, and the node must
// stop.
func (s *Stream) Apply(index uint64, data []byte,
	dst []fsm.Result) (record.EntryHeader, []fsm.Result, error) {
	return s.machine.Apply(index, data, dst)
}

// Table returns the topic table. Only Apply changes it.
func (s *Stream) Table() *topic.Table { return s.table }

// Machine returns the state machine. Callers must only read it.
func (s *Stream) Machine() *fsm.Machine { return s.machine }

// Tip returns the store of the newest messages.
func (s *Stream) Tip() *tipstore.Store { return s.tip }

// History returns the store of the messages on disk, or nil if no history is kept.
func (s *Stream) History() *subtree.Store {
	if s.history == nil {
		return nil
	}
	return s.history.store
}

// Sealed returns a channel of capacity 1 that gets a value after a window was sealed.
func (s *Stream) Sealed() <-chan struct{} { return s.sealed }

// AwaitArchived waits until history has all windows up to a number. It returns ctx's error, or
// ErrClosed if the archiver stops first. The stream must keep history.
func (s *Stream) AwaitArchived(ctx context.Context, window uint64) error {
	a := &s.history.archiver
	return a.progress.Wait(ctx, a.ended, func() bool { return a.done.Load() >= window })
}

// ArchivingFails reports whether the last attempt to archive a window failed.
func (s *Stream) ArchivingFails() bool {
	return s.history != nil && s.history.archiver.retry.Problem() != ""
}

// Rewrite makes the rewriter look for windows to rewrite. Call it after files were replaced. The
// stream must keep history.
func (s *Stream) Rewrite() { task.Kick(s.history.rewriter.kick) }

// Problem describes what is wrong with history, or returns "" if nothing is.
func (s *Stream) Problem() string {
	if s.history == nil {
		return ""
	}
	return s.history.problem()
}

// Covers reports whether history on disk has all windows up to a seq.
func (s *Stream) Covers(windowSeq uint64) bool {
	_, last := s.history.store.Bounds()
	return last >= windowSeq
}
