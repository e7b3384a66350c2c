package board

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// The times between ticks and between checkpoints while no events come.
const (
	quietTick       = 10 * time.Second // keeps proxies from closing the connections of viewers
	quietCheckpoint = time.Hour        // lets the cluster drop old messages
)

// ProcessorName returns the name of the processor of a scope.
func ProcessorName(scope game.Scope) string { return "hunt-" + scope.Name }

// Leaderboard keeps a Board up to date with the stream.
type Leaderboard struct {
	*Board
	c *client.Client
	p *client.Processor

	position client.Position // of the board; guarded by mu
}

// Open takes over the processor of a scope, and restores its board. The caller must call Run.
func Open(ctx context.Context, c *client.Client, scope game.Scope) (*Leaderboard, error) {
	b := New(scope)
	// The filter selects a subtree. So the board of a region reads only the region's events.
	p, err := c.Processor(ctx, ProcessorName(scope), client.ProcessorOptions{
		Filters: []string{scope.Filter, b.tick}})
	if err != nil {
		return nil, err
	}
	if err := p.Restore(ctx, b.Restorer()); err != nil {
		_ = p.Close(ctx) // it has no commits
		return nil, err
	}
	return &Leaderboard{Board: b, c: c, p: p, position: p.Position()}, nil
}

// Run counts events and publishes frames until an error occurs or ctx ends. interval is the time
// between checkpoints.
func (l *Leaderboard) Run(ctx context.Context, interval time.Duration) error {
	g, ctx := errgroup.WithContext(ctx)
	defer l.p.Close(ctx)
	if l.Events() == 0 {
		// Without a checkpoint, the cluster may drop events that the next start must replay.
		if err := l.snapshot()(ctx); err != nil {
			return err
		}
	}
	g.Go(func() error { return l.publishTicks(ctx) })
	g.Go(func() error { return l.process(ctx, interval) })
	return g.Wait()
}

func (l *Leaderboard) process(ctx context.Context, interval time.Duration) error {
	var saving errgroup.Group
	defer saving.Wait()
	due := make(chan struct{}, 1) // gets a token an interval after the last checkpoint
	timer := time.AfterFunc(interval, func() { due <- struct{}{} })
	saved, savedAt := uint64(0), time.Now() // events in the last checkpoint of this instance
	for span, err := range l.p.Spans(ctx) {
		if err != nil {
			return err
		}
		// Most spans need no commit. An empty one moves the position while no events come.
		out, published := span.Output(), l.applySpan(span)
		saveNow := len(due) > 0 && (l.Events() != saved || time.Since(savedAt) >= quietCheckpoint)
		if published || saveNow || span.Len() == 0 {
			err = out.CommitAsync(ctx)
		} else {
			err = out.Postpone()
		}
		if err != nil {
			return err
		}
		if saveNow {
			<-due
			saved, savedAt = l.Events(), time.Now()
			save := l.snapshot()
			saving.Go(func() error {
				if err := save(ctx); err != nil && ctx.Err() == nil {
					log.Printf("the next start will replay more: %v", err)
				}
				timer.Reset(interval)
				return nil
			})
		}
	}
	return nil
}

// applySpan applies the messages of a span, and reports whether it has published a frame.
func (l *Leaderboard) applySpan(span *client.Span) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.preload(span.Messages())
	var last *game.Frame // a board that catches up need not show the past
	for m := range span.Messages() {
		if f := l.apply(&m); f != nil {
			last = f
		}
	}
	l.position = span.To
	if last != nil {
		payload, _ := json.Marshal(last)                                  // only numbers and text
		_ = span.Output().Publish(game.FrameTopics+l.scope.Name, payload) // the commit fails, too
	}
	return last != nil
}

// snapshot writes the board to a temporary file, because a copy in memory would nearly double the
// memory. It returns a function that saves the file as a checkpoint, while the board goes on.
func (l *Leaderboard) snapshot() (save func(context.Context) error) {
	file, err := os.CreateTemp("", "hunt-board-")
	if err != nil {
		return func(context.Context) error { return err }
	}
	_ = os.Remove(file.Name()) // so that nothing is left if the process is killed
	at, err := l.position, l.Encode(file)
	return func(ctx context.Context) error {
		defer file.Close()
		if err != nil {
			return err
		}
		size, err := file.Seek(0, io.SeekEnd)
		if err != nil {
			return err
		}
		return l.p.Checkpoint(ctx, at, stateVersion, io.NewSectionReader(file, 0, size))
	}
}

// publishTicks publishes a tick every game.Tick in which the board has changed. It waits for each,
// so ticks do not pile up while the cluster is away.
func (l *Leaderboard) publishTicks(ctx context.Context) error {
	p, err := l.c.Producer(ctx, client.ProducerOptions{})
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	var shown uint64
	var last time.Time
	for clock := time.Tick(game.Tick); ; {
		if events := l.Events(); events != shown || time.Since(last) >= quietTick {
			shown, last = events, time.Now()
			if _, err := p.PublishSync(ctx, l.tick, nil); err != nil {
				return err
			}
		}
		select {
		case <-clock:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
