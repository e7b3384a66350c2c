package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/internal/must"
)

// TestIdleProcessorIsFenced checks that an instance with nothing to commit learns of a takeover,
// and that the current one goes on waiting.
func TestIdleProcessorIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fake.New(fake.Options{})
		defer b.Close()
		c, err := client.Connect(t.Context(), b.ClientOptions())
		must.Do(t, err)
		defer c.Close()
		var instances [2]*client.Processor
		for i := range instances {
			instances[i], err = c.Processor(t.Context(), "p",
				client.ProcessorOptions{Filters: []string{"in"}})
			must.Do(t, err)
			defer instances[i].Close(t.Context())
		}
		for i, want := range []error{client.ErrFenced, context.DeadlineExceeded} {
			ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
			defer cancel()
			for span, err := range instances[i].Spans(ctx) {
				if !errors.Is(err, want) {
					t.Fatalf("instance %d gets %v and %v, want %v", i, span, err, want)
				}
			}
		}
	})
}

// TestPostponingProcessor checks that postponed spans can be committed when the stream stands
// still, and that an instance that never commits learns of a takeover.
func TestPostponingProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fake.New(fake.Options{})
		defer b.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c, err := client.Connect(ctx, b.ClientOptions())
		must.Do(t, err)
		defer c.Close()
		open := func() *client.Processor {
			p, err := c.Processor(ctx, "p", client.ProcessorOptions{Filters: []string{"in"}})
			must.Do(t, err)
			return p
		}
		publish := func() {
			_, err := b.Publish("in", nil)
			must.Do(t, err)
		}
		p := open()
		defer p.Close(ctx)
		publish()
		for span, err := range p.Spans(ctx) {
			if must.Do(t, err); span.Len() == 0 {
				must.Do(t, span.Output().Commit(ctx))
				break
			}
			must.Do(t, span.Output().Postpone())
		}
		if p.Position().Seq() != 1 {
			t.Errorf("the position is %v, want 1", p.Position())
		}

		defer open().Close(ctx)
		publish()
		for span, err := range p.Spans(ctx) {
			if errors.Is(err, client.ErrFenced) {
				return
			}
			must.Do(t, err)
			must.Do(t, span.Output().Postpone())
			time.Sleep(100 * time.Millisecond)
			publish()
		}
	})
}
