package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/units"
)

func (a *app) processorTravelCmd() *cobra.Command {
	t := travel{a: a}
	var to string
	cmd := &cobra.Command{
		Use:   "travel NAME",
		Short: "Get what a processor knew at any position",
		Long: `Get what is needed to rebuild the state that a processor had at the position
--to. The processor is not disturbed.

travel prints the processor's messages as sub does, from the first one up to and
including --to.

With --state, it writes the newest checkpoint at or below --to to that file, and
prints only the messages after the checkpoint. If there is no such checkpoint,
it empties the file and prints all messages.

With --json and --state, the first line describes the checkpoint.`,
		Example: `  cantus processor travel balances --to 4711 --state balances.json
  cantus processor travel balances --to 4711 --json   # all its messages`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := processor.ValidateName(args[0]); err != nil {
				return usageError{err}
			}
			at, err := parseTravelTo(to, args[0])
			if err != nil {
				return err
			}
			return a.whileRead(cmd.Context(), func(ctx context.Context) error {
				return withTravelHint(t.run(ctx, args[0], at), args[0])
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&to, "to", "", "position or seq of the last message that the state includes")
	f.StringVar(&t.file, "state", "", "`file` to write the checkpoint to; it is overwritten")
	f.BoolVar(&t.raw, "raw", false, "print only payloads, each followed by a newline")
	return cmd
}

// parseTravelTo parses --to for the processor with a name.
func parseTravelTo(text, name string) (client.Position, error) {
	hint := fmt.Sprintf("\"cantus processor show %s\" prints some", name)
	at, err := client.ParsePosition(text)
	switch {
	case text == "":
		return at, usagef("travel: give a position or a seq with --to: %s", hint)
	case err != nil:
		return at, usagef("--to %q: want a position or a seq: %s", text, hint)
	}
	return at, nil
}

// travel is the state of one "processor travel".
type travel struct {
	a       *app
	raw     bool
	file    string // empty: use no checkpoint
	written bool   // the file was written
}

// travelStart is the first line that travel prints as JSON, if it writes a file.
type travelStart struct {
	File       string          `json:"state"`
	Checkpoint *usedCheckpoint `json:"checkpoint"` // null if there is none
}

type usedCheckpoint struct {
	Position client.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	SHA256   string          `json:"sha256"`
	Size     int64           `json:"size"`
	Version  string          `json:"version"`
}

func (t *travel) run(ctx context.Context, name string, at client.Position) error {
	o, err := t.a.clientOptions(ctx, "cantus processor travel")
	if err != nil {
		return err
	}
	o.RetryTimeout = t.a.timeout
	c, err := client.Connect(ctx, o)
	if err != nil {
		return err
	}
	defer c.Close()
	show := t.a.messagePrinter(t.raw)
	r := client.Restorer{Apply: func(m client.Message) error {
		if err := t.ensureFile(); err != nil {
			return err
		}
		return show(&m)
	}}
	if t.file != "" {
		r.Load = t.load
	}
	if err := c.RestoreAt(ctx, name, at, r); err != nil {
		return err
	}
	return t.ensureFile()
}

func (t *travel) load(c client.Checkpoint, state io.Reader) error {
	return t.write(state, &usedCheckpoint{Position: c.Position, Seq: c.Position.Seq(),
		SHA256: hex.EncodeToString(c.SHA256[:]), Size: c.Size, Version: c.Version})
}

// ensureFile empties the file if there was no checkpoint, so that nobody takes what an earlier run
// has left there for the state.
func (t *travel) ensureFile() error {
	if t.file == "" || t.written {
		return nil
	}
	return t.write(strings.NewReader(""), nil)
}

// write writes the file, and says which checkpoint it has. c is nil if there is none.
func (t *travel) write(state io.Reader, c *usedCheckpoint) error {
	f, err := os.Create(t.file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, state)
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("%s is incomplete: %w", t.file, err)
	}
	t.written = true
	switch {
	case t.a.JSON && !t.raw:
		return t.a.Line(travelStart{t.file, c})
	case c == nil:
		t.a.Note("there is no checkpoint at or below --to, so %s is empty", t.file)
	default:
		t.a.Note("%s has the checkpoint at %s (seq %d, %s, version %q)", t.file, c.Position, c.Seq,
			units.Size(c.Size), c.Version)
	}
	return nil
}

// withTravelHint adds to the error of a travel what the user can do.
func withTravelHint(err error, name string) error {
	var e *client.Error
	var file *fs.PathError
	switch {
	case errors.As(err, &file) && file.Op == "open":
		return fmt.Errorf("--state: %w", file)
	case errors.As(err, &e) && e.Code == client.CodeNotYet:
		return fmt.Errorf("--to: the newest message has seq %d: choose one up to there", e.Detail)
	case errors.Is(err, client.ErrUnknownProcessor):
		return fmt.Errorf("%w\n\"cantus processor list\" shows all", err)
	case errors.Is(err, client.ErrGone):
		return fmt.Errorf("%w\nUse --state, and a position at or after a later checkpoint: "+
			"\"cantus processor show %s\" lists them", err, name)
	}
	return err
}
