package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/fields"
	"github.com/cantus-bus/cantus/internal/units"
)

// This file has what the commands for processors and groups share. A kind is "processor" or
// "group".

// namedPath returns the path of a processor or group in the control plane. It refuses a name that
// none can have, because one such as ".." would lead to another route.
func namedPath(kind, name string) (string, error) {
	if err := fields.CheckName(kind, name); err != nil {
		return "", usageError{err}
	}
	return "/v1/" + kind + "s/" + url.PathEscape(name), nil
}

// asList makes cmd the command "list", which prints what is at path.
func asList[T any](a *app, path string, show func(T), cmd *cobra.Command) *cobra.Command {
	stale := cmd.Flags().Bool("allow-stale", false,
		"list what the node has, even if it cannot reach a leader")
	cmd.Use, cmd.Args = "list", cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return getAndPrint(cmd.Context(), a, fmt.Sprintf("%s?allow_stale=%t", path, *stale), show)
	}
	return cmd
}

// asShow makes cmd the command "show", which prints the processor or group with a name.
func asShow[T any](a *app, kind string, show func(T), cmd *cobra.Command) *cobra.Command {
	cmd.Use, cmd.Args = "show NAME", cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path, err := namedPath(kind, args[0])
		if err != nil {
			return err
		}
		return getAndPrint(cmd.Context(), a, path, show)
	}
	return cmd
}

// getAndPrint prints what is at path, as JSON or with show.
func getAndPrint[T any](ctx context.Context, a *app, path string, show func(T)) error {
	var v T
	if err := a.get(ctx, a.timeout, path, &v); err != nil {
		return err
	}
	if a.JSON {
		return a.Object(v)
	}
	show(v)
	return nil
}

// printRows prints a table after an empty line, or nothing if the list is empty.
func printRows[T any](a *app, list []T, header []string, right []int, row func(T) []any) {
	if len(list) == 0 {
		return
	}
	rows := make([][]any, len(list))
	for i, v := range list {
		rows[i] = row(v)
	}
	a.Printf("")
	a.Table(header, right, rows)
}

func lagText(lag uint64) string { return units.Counted(lag, "message") + ", matching or not" }

// benchName returns a new name for the processor or group of a benchmark.
func benchName() string { return "bench-" + strings.ToLower(rand.Text()[:8]) }

// leftBehind explains the error of the removal after a benchmark. It returns nil if there was
// nothing to remove. What is left would hold retention up, so a benchmark removes it even if the
// user has interrupted the command.
func leftBehind(kind, name string, err error) error {
	var refused *control.Refused
	if err == nil || errors.As(err, &refused) && refused.Code == "unknown_"+kind {
		return nil
	}
	return fmt.Errorf("run \"cantus %s remove %s\", because that has failed: %w", kind, name, err)
}
