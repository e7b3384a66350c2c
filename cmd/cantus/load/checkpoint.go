package load

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/pause"
)

// CheckpointOptions are the options of Checkpoint.
type CheckpointOptions struct {
	Connect  client.Options
	Name     string        // of the processor; it must not exist
	State    int           // size of a checkpoint in bytes
	Rounds   int           // number of checkpoints, at least 1
	Rate     float64       // messages per second, of 128 bytes
	Progress func(n int64) // is told of each round
}

// CheckpointResult is the result of Checkpoint.
type CheckpointResult struct {
	SaveMS   float64 `json:"save_ms"`   // the mean time to save a checkpoint
	Saving   Result  `json:"saving"`    // of the publisher, while a checkpoint was saved
	Quiet    Result  `json:"quiet"`     // of the publisher, in equally long times without one
	P99Ratio float64 `json:"p99_ratio"` // Saving over Quiet
}

// Checkpoint measures the latency of a steady publisher, in turns with and without a checkpoint on
// its way. The caller must remove the processor, also after an error.
func Checkpoint(ctx context.Context, o CheckpointOptions) (r CheckpointResult, err error) {
	c, err := client.Connect(ctx, o.Connect)
	if err != nil {
		return r, err
	}
	defer c.Close()
	p, err := c.Processor(ctx, o.Name,
		client.ProcessorOptions{Filters: []string{outputTopic}, From: client.Now()})
	if err != nil {
		return r, err
	}
	defer p.Close(ctx) // it has no commits to flush
	state := make([]byte, o.State)
	save := func() error { return p.Checkpoint(ctx, p.Position(), "", bytes.NewReader(state)) }
	saving, quiet := newSteady(o), newSteady(o)
	for range o.Rounds {
		rand.Read(state) // the nodes must not have this state yet
		took, err := saving.during(ctx, save)
		if err != nil {
			return r, err
		}
		pause.For(ctx, took/4) // for the nodes outside of the majority
		_, err = quiet.during(ctx, func() error { pause.For(ctx, took); return ctx.Err() })
		if err != nil {
			return r, err
		}
		o.Progress(1)
	}
	r.Saving, r.Quiet = saving.result(), quiet.result()
	r.SaveMS = r.Saving.ElapsedMS / float64(o.Rounds)
	r.P99Ratio = r.Saving.P99MS / r.Quiet.P99MS
	return r, cmp.Or(r.Saving.refusal(), r.Quiet.refusal())
}

// steady publishes at a fixed rate from time to time, and adds up the results.
type steady struct {
	o         CheckpointOptions
	meter     *meter
	events    events
	published int64
	elapsed   time.Duration
}

const steadySize = 128

func newSteady(o CheckpointOptions) *steady { return &steady{o: o, meter: newMeter(nil)} }

// during publishes until work returns, at least once, and returns how long that took. It has a
// connection of its own, as the publishers of other programs do.
func (s *steady) during(ctx context.Context, work func() error) (time.Duration, error) {
	c, err := client.Connect(ctx, s.o.Connect)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	p, err := c.Producer(ctx, client.ProducerOptions{OnAck: s.meter.onAck})
	if err != nil {
		return 0, err
	}
	topics, pace, began := topicNames(1000), NewPacer(s.o.Rate), time.Now()
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		err = p.Publish(ctx, topics[s.published%int64(len(topics))], s.events.next(steadySize))
		s.published++
		if err != nil || pace.Wait(ctx) != nil || len(done) > 0 {
			break
		}
	}
	err = errors.Join(err, <-done)
	took := time.Since(began)
	s.elapsed += took
	if err != nil {
		return 0, err
	}
	return took, p.Flush(ctx)
}

func (s *steady) result() Result {
	return merge([]*meter{s.meter}, s.published, s.published*steadySize, s.elapsed)
}
