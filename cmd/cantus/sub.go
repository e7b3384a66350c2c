package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// received is what sub and get print for a message. A payload that is not valid UTF-8 is in
// payload_base64.
type received struct {
	Seq      uint64          `json:"seq"`
	Position client.Position `json:"position"` // for --from
	Time     string          `json:"time"`
	Topic    string          `json:"topic"`
	Size     int             `json:"size"`
	httpapi.MessageHeaders
	Payload *string `json:"payload,omitempty"`
	Base64  string  `json:"payload_base64,omitempty"`
}

func (a *app) subCmd() *cobra.Command {
	var from, to, node, onFork string
	var stats, raw, follower, future bool
	var o load.ReadOptions
	cmd := &cobra.Command{
		Use:   "sub FILTER...",
		Short: "Read topics and subtrees from any place of the stream",
		Long: `Read the messages that any of the filters matches, each once, in stream order. A
filter is a topic (a/b) or a subtree (a/b/**); ** is everything. If a connection
is lost, sub continues on another node without a gap or a repeat.

To continue later, store the position that --stats or --json prints, and pass it
to --from. Unlike a bare seq, a position never means another message after the
stream was restored from a backup. If the restored stream does not have the
position, sub fails and prints no message, unless --on-fork says how to
continue.`,
		Example: `  cantus sub 'app/codestore/**'
  cantus sub '**' --from first --to caught-up --stats
  cantus sub app/a 'app/b/**' --from -5m --count 10 --json
  cantus sub '**' --from 007kq3mzt2-f102434   # continue after a stored position`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			start, err := parseStart(from, future)
			if err != nil {
				return usageError{err}
			}
			if t, err := time.Parse(time.RFC3339Nano, from); err == nil && t.After(time.Now()) {
				a.Note("--from %s is in the future: messages from before then are left out", from)
			}
			fork, ok := forkActions[onFork]
			if !ok {
				return usagef("--on-fork %q: want stop, resume or restart", onFork)
			}
			if to != "forever" && to != "caught-up" {
				return usagef("--to %q: want forever or caught-up", to)
			}
			o.CaughtUp = to == "caught-up"
			o.Fresh = o.CaughtUp && node == "" && !follower
			o.Subscribe = client.SubscribeOptions{
				Filters:        args,
				From:           start,
				PreferFollower: follower,
				Node:           node,
				OnFork:         fork,
			}
			if !stats {
				o.Message = a.messagePrinter(raw)
			}
			return a.read(cmd.Context(), o, stats)
		},
	}
	f := cmd.Flags()
	f.StringVar(&from, "from", "now", "first, now, a position to continue after, a seq, "+
		"an RFC 3339 time, or how long before the newest message to start, such as -5m")
	f.BoolVar(&future, "future", false, "accept a seq for --from that does not exist yet")
	f.StringVar(&onFork, "on-fork", "stop",
		"if the restored stream does not have the position: stop, resume with the first message "+
			"that differs, or restart with the oldest message")
	f.StringVar(&to, "to", "forever",
		"forever, or caught-up: end after the messages that existed at the start")
	f.Uint64Var(&o.Count, "count", 0, "end after this many messages (0: no limit)")
	f.BoolVar(&stats, "stats", false, "print only a summary")
	f.BoolVar(&raw, "raw", false, "print only payloads, each followed by a newline")
	f.BoolVar(&follower, "follower", false, "read from a follower, if there is one")
	f.StringVar(&node, "at", "", "read from this node (name, id or client address), if it can be reached")
	return cmd
}

// read finds the cluster and the node, reads, and prints the summary if stats is true. It tells the
// user about filters that match nothing, and what to do after an error.
func (a *app) read(ctx context.Context, o load.ReadOptions, stats bool) error {
	return a.whileRead(ctx, func(ctx context.Context) (err error) {
		if o.Connect, err = a.clientOptions(ctx, "cantus sub"); err != nil {
			return err
		}
		if o.Subscribe.Node, err = a.nodeID(ctx, o.Subscribe.Node); err != nil {
			return err
		}
		end := func(uint64) {}
		o.Note = a.note
		o.Connected = func(t client.Topology) { end = a.explainEmpty(ctx, t, o.Subscribe.Filters) }
		r, err := load.Read(ctx, o)
		end(r.Messages)
		if err != nil {
			return withSpelling(withHint(err, r), o.Subscribe.Filters)
		}
		if stats {
			return a.printRead(r)
		}
		return nil
	})
}

// withHint adds to the error of a subscription what the user can do.
func withHint(err error, r load.ReadResult) error {
	switch {
	case errors.Is(err, client.ErrUnavailable) && r.Messages > 0:
		return fmt.Errorf("%w\nTo continue after the last message, add --from %s", err, r.Position)
	case errors.Is(err, client.ErrGone):
		return fmt.Errorf("%w\nTo start with the oldest message that is kept, use --from first", err)
	case errors.Is(err, client.ErrForked):
		return fmt.Errorf("%w\nTo continue with the first message that differs, "+
			"add --on-fork resume.\nTo start again with the oldest message, add --on-fork restart",
			err)
	case errors.Is(err, client.ErrWrongCluster):
		return fmt.Errorf("%w\nTo read the other stream, run the command again", err)
	case errors.Is(err, client.ErrNotYet) && !errors.Is(err, client.ErrUnavailable):
		// --from is a bare seq. The error names the one before it, which the node must have.
		newest := uint64(0)
		if e := (*client.Error)(nil); errors.As(err, &e) {
			newest = e.Detail
		}
		return fmt.Errorf("--from: the newest message has seq %d: to wait for a later seq, add "+
			"--future", newest)
	}
	return err
}

// forkActions maps the values of --on-fork.
var forkActions = map[string]client.OnFork{
	"stop":    client.StopOnFork,
	"resume":  client.ResumeOnFork,
	"restart": client.RestartOnFork,
}

// parseStart parses --from.
func parseStart(from string, future bool) (client.Start, error) {
	if !future {
		return client.ParseStart(from)
	}
	seq, err := strconv.ParseUint(from, 10, 64)
	if err != nil {
		return client.Start{}, fmt.Errorf("--from %q: with --future it must be a seq", from)
	}
	return client.FutureSeq(seq), nil
}

// messagePrinter returns a function that prints messages as text, JSON or, if raw, payloads only.
func (a *app) messagePrinter(raw bool) func(*client.Message) error {
	return func(m *client.Message) error {
		switch {
		case raw:
			_, err := fmt.Fprintf(a.Out, "%s\n", m.Payload)
			return err
		case a.JSON:
			return a.Line(toReceived(m))
		}
		var headers strings.Builder
		for _, h := range m.Headers() {
			fmt.Fprintf(&headers, "%s=%s ", h.Key, h.Value)
		}
		_, err := fmt.Fprintf(a.Out, "%d  %s  %s  %s%s\n", m.Seq, timeText(m.Time),
			m.Topic, headers.String(), printable(m.Payload))
		return err
	}
}

func toReceived(m *client.Message) received {
	r := received{
		Seq:      m.Seq,
		Position: m.Position(),
		Time:     timeText(m.Time),
		Topic:    m.Topic,
		Size:     len(m.Payload),
	}
	for _, h := range m.Headers() {
		r.AddHeader(h.Key, h.Value)
	}
	if utf8.Valid(m.Payload) {
		text := string(m.Payload)
		r.Payload = &text
	} else {
		r.Base64 = base64.StdEncoding.EncodeToString(m.Payload)
	}
	return r
}

// shownPayload is how many bytes of a payload the text output shows.
const shownPayload = 160

// printable returns the beginning of a payload without characters that control the terminal.
func printable(payload []byte) string {
	rest := ""
	if len(payload) > shownPayload {
		rest = fmt.Sprintf("… (%s)", units.Size(int64(len(payload))))
		payload = payload[:shownPayload]
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '·'
	}, string(payload)) + rest
}

func (a *app) printRead(r load.ReadResult) error {
	if a.JSON {
		return a.Object(r)
	}
	a.Fields(
		[2]string{"messages", fmt.Sprintf("%d (%d from history, %d from the tip, %d live)",
			r.Messages, r.FromHistory, r.FromTip, r.FromLive)},
		[2]string{"bytes", fmt.Sprintf("%d (%s)", r.Bytes, units.Size(int64(r.Bytes)))},
		[2]string{"seq", units.Span(r.FirstSeq, r.LastSeq)},
		[2]string{"elapsed", units.Millis(msDuration(r.ElapsedMS))},
		[2]string{"first message", units.Millis(msDuration(r.TTFBMS))},
		[2]string{"rate", units.Rate(r.PerSecond)},
		[2]string{"resumed", fmt.Sprint(r.Resumed)},
		[2]string{"position", r.Position + " (continue after it with --from)"},
	)
	return nil
}
