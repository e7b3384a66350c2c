package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/internal/config"
)

// otherNames are the names that other tools have for commands, by path.
var otherNames = map[string][]string{
	"cantus pub":            {"publish", "produce", "send", "write"},
	"cantus sub":            {"subscribe", "consume", "listen", "read", "tail"},
	"cantus serve":          {"server", "start", "run"},
	"cantus topics":         {"list", "ls"},
	"cantus context list":   {"ls", "show", "current"},
	"cantus context remove": {"rm", "delete"},
	"cantus context use":    {"set", "select", "switch"},
	"cantus node list":      {"ls"},
	"cantus node remove":    {"rm", "delete"},

	"cantus group list":       {"ls"},
	"cantus group redrive":    {"retry", "requeue"},
	"cantus group remove":     {"rm", "delete"},
	"cantus group rewind":     {"reset", "seek"},
	"cantus group show":       {"describe", "info"},
	"cantus processor list":   {"ls"},
	"cantus processor remove": {"rm", "delete"},
	"cantus processor rewind": {"reset", "seek"},
	"cantus processor show":   {"describe", "info"},
}

// createdBy says what a program does to create something for which there is no command "create".
var createdBy = map[string]string{"processor": "opens", "group": "joins"}

// argsError says how the command is used. If a subcommand is unknown, it suggests others instead.
func argsError(cmd *cobra.Command, args []string, err error) error {
	if !cmd.HasSubCommands() {
		hint := ""
		switch {
		case cmd.Name() == "topics" && args[0] == "create":
			hint = "; a topic is created by its first message: see \"cantus pub --help\""
		case len(args) > 1:
			hint = "; put quotes around an argument that has spaces"
		}
		if cmd.Example != "" {
			hint += "\nExamples:\n" + cmd.Example
		}
		return fmt.Errorf("wrong number of arguments (%d): use it as %q%s", len(args),
			cmd.UseLine(), hint)
	}
	if how := createdBy[cmd.Name()]; how != "" && (args[0] == "create" || args[0] == "add") {
		return fmt.Errorf("%w: a %s is created by the first program that %s it", err, cmd.Name(), how)
	}
	cmd.SuggestionsMinimumDistance = 2 // letters that are wrong, missing or too many
	// A command is there twice if it is similar and also has the word as another name.
	if like := slices.Compact(cmd.SuggestionsFor(args[0])); len(like) > 0 {
		return fmt.Errorf("%w: did you mean %s?", err, strings.Join(like, ", "))
	}
	return err
}

// flagError says in plain words what is wrong with a flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	var number *strconv.NumError
	switch {
	case errors.As(err, &unknown):
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
		err = fmt.Errorf("%w%s", err, config.DidYouMean("--"+unknown.GetSpecifiedName(), names))
	case errors.As(err, &invalid) && errors.As(err, &number):
		want := "a whole number, 0 or more"
		if invalid.GetFlag().Value.Type() == "bool" {
			want = "true or false"
		}
		err = fmt.Errorf("--%s %q: want %s", invalid.GetFlag().Name, invalid.GetValue(), want)
	}
	return usageError{err}
}
