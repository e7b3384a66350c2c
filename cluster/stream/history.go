package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/task"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// HistoryOptions are the options of a stream's history.
type HistoryOptions struct {
	Dir     string          // the folder. For a node, "" means "history" in its data folder
	FS      vfs.FS          // nil: the file system of the machine
	Subtree subtree.Options // limits of memory and open files

	// RewriteRate limits how many bytes of records a second the rewriter reads. 0: no limit.
	RewriteRate int64
	// RewriteBacklog is how many windows may wait while the rewriter gives way to publishers.
	// 0: RewriteBacklog(8).
	RewriteBacklog int
	// ScrubInterval is the time from the end of one scrub to the beginning of the next. A scrub
	// reads and checks all files. ScrubRate limits how many bytes a second it reads. If either is
	// 0, there are no scrubs.
	ScrubInterval time.Duration
	ScrubRate     int64
	// RetryMin and RetryMax bound the pause before a failed operation is tried again. The pause
	// doubles after each failure. 0: 100 ms and 10 s.
	RetryMin, RetryMax time.Duration
	// WeighReads makes the stream count what readers read from history, and plan by the counts.
	WeighReads bool

	Logger hclog.Logger // nil: no log. For a node, nil means the node's logger
}

func (o HistoryOptions) withDefaults() HistoryOptions {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	o.RewriteBacklog = cmp.Or(o.RewriteBacklog, RewriteBacklog(8))
	o.RetryMin = cmp.Or(o.RetryMin, 100*time.Millisecond)
	o.RetryMax = cmp.Or(o.RetryMax, max(o.RetryMin, 10*time.Second))
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	return o
}

// history is the part of a stream on disk, and the three goroutines that maintain it: the archiver,
// the rewriter and the scrubber. What they write depends only on the log, so all nodes get the same
// files.
type history struct {
	o       HistoryOptions
	log     hclog.Logger
	store   *subtree.Store
	table   *topic.Table
	tip     *tipstore.Store
	machine *fsm.Machine // set before start

	archiver archiver
	rewriter rewriter
	scrubber scrubber

	hurried atomic.Int32 // callers of Hurry that are not done

	failed chan error         // capacity 1
	cancel context.CancelFunc // nil: not started
	loops  sync.WaitGroup
	once   sync.Once // of stop

	// historyMessages and tipMessages count what readers got from history and from the tip.
	historyMessages, tipMessages atomic.Uint64

	reads *demand.Counter // nil unless o.WeighReads is set
}

// openHistory opens the folder, and makes the tip keep the messages that are not in it.
func openHistory(o HistoryOptions, table *topic.Table, tip *tipstore.Store) (*history, error) {
	o = o.withDefaults()
	store, err := subtree.Open(o.FS, o.Dir, table, o.Subtree)
	var corrupt *subtree.CorruptError
	if errors.As(err, &corrupt) && !errors.Is(err, subtree.ErrNewerVersion) {
		// The damaged file is the manifest: Open succeeds if any other file is damaged.
		return nil, datadir.Damaged(datadir.PartManifest,
			fmt.Errorf("cluster: open the stream's history: %w: %s", err, datadir.HowToMend))
	}
	if err != nil {
		return nil, fmt.Errorf("cluster: open the stream's history: %w", err)
	}
	h := &history{
		o:      o,
		log:    o.Logger,
		store:  store,
		table:  table,
		tip:    tip,
		failed: make(chan error, 1),
	}
	if o.WeighReads {
		h.reads = demand.NewCounter(table)
	}
	h.archiver = archiver{
		h:         h,
		kick:      make(chan struct{}, 1),
		ended:     make(chan struct{}),
		brake:     h.newBrake(h.archiver.backlog, tip.Blocked),
		ringBytes: float64(tip.Stats().RingBytes),
		retry:     task.NewRetry(o.Logger, "archiving", o.RetryMin, o.RetryMax),
	}
	h.rewriter = rewriter{
		h:     h,
		kick:  make(chan struct{}, 1),
		pace:  pace{rate: o.RewriteRate},
		brake: h.newBrake(h.rewriter.backlog, func() bool { return false }),
		retry: task.NewRetry(o.Logger, "rewriting into stores", o.RetryMin, o.RetryMax),
	}
	h.scrubber = scrubber{h: h, pace: pace{rate: o.ScrubRate}}
	h.archiver.open()
	return h, nil
}

// start starts the goroutines. The state machine must have been restored.
func (h *history) start() {
	ctx, cancel := context.WithCancel(context.Background())
	h.cancel = cancel
	h.loops.Go(func() { h.archiver.run(ctx) })
	h.loops.Go(func() { h.rewriter.run(ctx) })
	h.loops.Go(func() { h.scrubber.run(ctx) })
}

// stop stops the goroutines, and lets the tip drop messages that are not archived.
func (h *history) stop() {
	h.once.Do(func() {
		if h.cancel != nil {
			h.cancel()
		}
		h.loops.Wait()
		h.tip.SetFloor(tipstore.NoFloor)
	})
}

// The state machine calls windowSealed, retained and planned on the goroutine that calls Apply.

func (h *history) windowSealed(w fsm.Window) {
	h.tip.SetSealed(w.LastSeq)
	task.Kick(h.archiver.kick)
}

func (h *history) retained(fsm.Window) { task.Kick(h.archiver.kick) }

func (h *history) planned(fsm.Generation) { task.Kick(h.rewriter.kick) }

// fail reports an error that no retry can resolve.
func (h *history) fail(err error) {
	h.log.Error("history cannot be used", "dir", h.o.Dir, "error", err)
	select {
	case h.failed <- err:
	default:
	}
}
