package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/client"
)

// The topics. An account's name follows those that end with a slash.
const (
	bookingTopics  = "bank/bookings/"
	balanceTopics  = "bank/balances/"
	rejectedTopics = "bank/rejected/"
	outboxTopic    = "bank/outbox"
)

// stateVersion names the encoding of checkpoints. After a change, older ones are not loaded.
const stateVersion = "1"

// balances has the cents of each account.
type balances map[string]int64

// book applies one booking, and returns the messages to publish for it. It depends on nothing but b
// and m, so a replay gives the same balances.
func (b balances) book(m client.Message) []client.Outgoing {
	account := strings.TrimPrefix(m.Topic, bookingTopics)
	var booking struct{ Cents int64 }
	if err := json.Unmarshal(m.Payload, &booking); err != nil {
		// An error would stop the processor at this message after every start.
		return []client.Outgoing{{Topic: rejectedTopics + account,
			Payload: fmt.Appendf(nil, "booking %s: %.200s", m.Position(), err)}}
	}
	before := b[account]
	b[account] += booking.Cents
	outputs := []client.Outgoing{{Topic: balanceTopics + account,
		Payload: fmt.Appendf(nil, `{"cents":%d}`, b[account])}}
	if before >= 0 && b[account] < 0 {
		outputs = append(outputs, client.Outgoing{Topic: outboxTopic,
			Payload: fmt.Appendf(nil, "Account %s is overdrawn by %d cents.", account, -b[account])})
	}
	return outputs
}

// project keeps the balances until an error occurs. interval is the time between checkpoints.
func project(ctx context.Context, c *client.Client, interval time.Duration) error {
	p, err := c.Processor(ctx, "balances", client.ProcessorOptions{
		Filters:      []string{bookingTopics + "**"},
		SpanMessages: 200, // so that the outputs of a span fit into one commit
	})
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	b, err := restore(ctx, p)
	if err != nil {
		return err
	}
	log.Printf("restored %d accounts at seq %d", len(b), p.Position().Seq())

	saved := time.Now()
	for span, err := range p.Spans(ctx) {
		if err != nil {
			return err
		}
		out := span.Output()
		for m := range span.Messages() {
			for _, o := range b.book(m) {
				_ = out.Publish(o.Topic, o.Payload) // Commit returns its error
			}
		}
		if err := out.Commit(ctx); err != nil {
			return err
		}
		// Also after an empty span: the cluster keeps all messages after the newest checkpoint.
		if time.Since(saved) >= interval {
			if err := save(ctx, p, span.To, b); err != nil {
				log.Printf("the next start will replay more: %v", err)
			}
			saved = time.Now()
		}
	}
	return nil
}

// restore returns the balances at the position of p, and makes sure that there is a checkpoint.
func restore(ctx context.Context, p *client.Processor) (balances, error) {
	b, loaded := balances{}, false
	err := p.Restore(ctx, client.Restorer{
		Usable: func(c client.Checkpoint) bool { return c.Version == stateVersion },
		Load: func(_ client.Checkpoint, state io.Reader) error {
			loaded = true
			return json.NewDecoder(state).Decode(&b)
		},
		Apply: func(m client.Message) error {
			b.book(m) // its outputs are in the stream already
			return nil
		},
	})
	if err == nil && !loaded {
		// Without a checkpoint, the cluster may drop each booking as soon as it is committed. Then
		// the next start could not replay it.
		err = save(ctx, p, p.Position(), b)
	}
	return b, err
}

// save saves the balances that include all bookings up to at.
func save(ctx context.Context, p *client.Processor, at client.Position, b balances) error {
	state, err := json.Marshal(b)
	if err != nil {
		return err
	}
	return p.Checkpoint(ctx, at, stateVersion, bytes.NewReader(state))
}
