package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/cmd/cantus/output"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/units"
)

// published is what pub prints for each message.
type published struct {
	Seq      uint64          `json:"seq"`
	Position client.Position `json:"position"`
	Time     string          `json:"time"`
}

func (a *app) pubCmd() *cobra.Command {
	var headers headerFlags
	var file string
	cmd := &cobra.Command{
		Use:   "pub TOPIC [PAYLOAD|-]",
		Short: "Publish a message, or every line of standard input as one",
		Long: `Publish one message with the payload, or one for every line of standard input if
the payload is "-". Without a payload, pub also reads standard input, unless
that is a terminal or has no data.

A line ends with LF or CR LF, which are not published. An empty line is an empty
message. If a line cannot be published, pub stops and says how many were. While
the cluster is down, a message waits for it as long as --timeout says.`,
		Example: `  cantus pub app/codestore/commits 'fixed it' --header author=eva
  cantus pub app/codestore/commits ''   # an empty message
  cantus pub mail/eva 'Remember!' --deliver-at 1h --ttl 2h   # for groups
  tail -f events.log | cantus pub app/events -`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o := load.PubOptions{Topic: args[0], Wait: a.timeout, Note: a.note}
			if o.Headers, err = headers.parse(); err != nil {
				return err
			}
			if file != "" {
				if len(args) == 2 {
					return usagef("pub: give either a payload or --file")
				}
				if o.Payload, err = a.readPayload(cmd.Context(), file); err != nil {
					return err
				}
				return a.publish(cmd.Context(), o)
			}
			if len(args) == 2 && args[1] != "-" {
				o.Payload = []byte(args[1])
				return a.publish(cmd.Context(), o)
			}
			return a.pubLines(cmd.Context(), o, len(args) == 2)
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&headers.pairs, "header", nil, "header of the message, as KEY=VALUE (repeatable)")
	f.StringVar(&file, "file", "",
		"publish all bytes of this file as one message; -: of standard input")
	f.Var((*longDuration)(&headers.ttl), "ttl",
		"age at which groups give the message up as a dead letter; 0: never")
	f.StringVar(&headers.deliverAt, "deliver-at", "",
		"groups deliver it no earlier: an RFC 3339 time, or how long from now, such as 5m")
	bound(f, "ttl", &headers.ttl, 0, group.MaxDelay)
	return cmd
}

// headerFlags are the flags of pub that become headers.
type headerFlags struct {
	pairs     []string
	ttl       time.Duration
	deliverAt string
}

func (f headerFlags) parse() (headers []client.Header, err error) {
	for _, h := range f.pairs {
		key, value, ok := strings.Cut(h, "=")
		if !ok || key == "" {
			return nil, usagef("--header %q: want KEY=VALUE", h)
		}
		headers = append(headers, client.Header{Key: key, Value: value})
	}
	if f.ttl > 0 {
		headers = append(headers, client.TTL(f.ttl))
	}
	if f.deliverAt == "" {
		return headers, nil
	}
	at, err := time.Parse(time.RFC3339Nano, f.deliverAt)
	if err != nil {
		delay, err := units.ParseDuration(f.deliverAt)
		if err != nil {
			return nil, usagef("--deliver-at %q: want a time such as 2026-01-31T12:00:00Z, or a delay such as 5m",
				f.deliverAt)
		}
		at = time.Now().Add(delay)
	}
	return append(headers, client.DeliverAt(at)), nil
}

// readPayload returns the content of a file, or of standard input if path is "-".
func (a *app) readPayload(ctx context.Context, path string) ([]byte, error) {
	in := a.in
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, fmt.Errorf("--file: %w", err)
		}
		defer file.Close()
		in = file
	}
	if in == nil {
		return nil, usagef("--file -: there is no standard input")
	}
	payload, err := io.ReadAll(io.LimitReader(load.NewInput(ctx, in), client.MaxPayload+1))
	if err == nil && len(payload) > client.MaxPayload {
		err = fmt.Errorf("--file %s: a payload may have at most %s", path,
			units.Size(client.MaxPayload))
	}
	return payload, err
}

// publish finds the cluster, publishes, and prints the acks.
func (a *app) publish(ctx context.Context, o load.PubOptions) (err error) {
	if o.Connect, err = a.clientOptions(ctx, "cantus pub"); err != nil {
		return err
	}
	return load.Pub(ctx, o, a.printPublished)
}

// pubLines publishes the lines of standard input. It stops when nobody reads the acks any more.
func (a *app) pubLines(ctx context.Context, o load.PubOptions, asked bool) (err error) {
	ctx, stop := a.UntilClosed(ctx)
	if o.Lines, err = a.lines(ctx, asked); err == nil {
		err = a.publish(ctx, o)
	}
	if stop() && errors.Is(err, context.Canceled) {
		a.Note("stopped, because nobody reads the output any more")
		return errQuiet // not all lines may be published
	}
	return err
}

// lines returns standard input. If the user has not asked for it, there must be text in it: a
// script that forgets the payload should neither publish nothing nor wait in silence.
func (a *app) lines(ctx context.Context, asked bool) (io.Reader, error) {
	const missing = "no payload: add it after the topic ('' for an empty message), or add - to " +
		"publish every line of standard input as a message"
	if a.in == nil || !asked && output.IsTerminal(a.in) {
		return nil, usagef("%s", missing)
	}
	if asked {
		return a.in, nil
	}
	in := load.NewInput(ctx, a.in)
	err := in.Begin(func() {
		a.Note("waiting for standard input, because there is no payload after the topic")
	})
	switch {
	case errors.Is(err, io.EOF):
		return nil, usagef("standard input is empty, and there is %s", missing)
	case errors.Is(err, load.ErrBinary):
		return nil, usagef("%w: nothing was published: to publish every part between two line "+
			"breaks as a message all the same, add - after the topic", err)
	}
	return in, err
}

func (a *app) printPublished(ack client.Ack) error {
	p := published{ack.Seq, ack.Position(), timeText(ack.Time)}
	if a.JSON {
		return a.Line(p)
	}
	a.Printf("seq %d at %s", p.Seq, p.Time)
	return nil
}
