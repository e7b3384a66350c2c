package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/cmd/cantus/output"
)

// The addresses on which a node listens by default.
const (
	defaultServer = "127.0.0.1:4790"
	defaultHTTP   = "127.0.0.1:4791"
)

// streams holds the standard streams and the environment of the process.
type streams struct {
	in       io.Reader
	out, err io.Writer
	environ  []string
}

// app holds what all subcommands share: the global flags and the output.
type app struct {
	streams
	output.Writer
	servers, http    []string
	context, ctxFile string
	timeout          time.Duration
	typed            map[string]bool // flags on the command line, not those from the environment
}

// usageError reports that a command was used wrongly. Its exit code is 2.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// errQuiet is returned by commands that have already printed why they failed.
var errQuiet = errors.New("failed")

// run executes one command line and returns the exit code.
func run(ctx context.Context, args []string, s streams) int {
	a := &app{}
	root := newRoot(a, s)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if failed := a.Failed(); err == nil && !errors.Is(failed, syscall.EPIPE) {
		err = failed
	}
	var usage usageError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &usage), strings.HasPrefix(err.Error(), "unknown command"):
		fmt.Fprintf(s.err, "cantus: %v\nRun '%s --help' for usage.\n", err, cmd.CommandPath())
		return 2
	case errors.Is(err, errQuiet):
	case ctx.Err() != nil && errors.Is(err, context.Canceled):
		fmt.Fprintln(s.err, "cantus: interrupted")
	default:
		fmt.Fprintf(s.err, "cantus: %v\n", err)
	}
	return 1
}

// newRoot returns the tree of all commands, which share a.
func newRoot(a *app, s streams) *cobra.Command {
	a.streams = s
	a.Out, a.Err = s.out, s.err
	root := &cobra.Command{
		Use:           "cantus",
		Short:         "Clustered message broker with one ordered stream and a tree of topics",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if strings.HasPrefix(cmd.Name(), cobra.ShellCompRequestCmd) {
				return nil // the command line to complete is not parsed yet: see quickly
			}
			return a.fromEnvironment(cmd)
		},
	}
	root.SetIn(s.in)
	root.SetOut(s.out)
	root.SetErr(s.err)
	root.SetFlagErrorFunc(flagError)
	p := root.PersistentFlags()
	p.BoolVar(&a.JSON, "json", false, "print JSON instead of tables")
	p.BoolVar(&a.NoProgress, "no-progress", false, "show no progress bars")
	p.StringSliceVar(&a.servers, "server", []string{defaultServer},
		"client addresses of one or more nodes; without --http, they are asked for it")
	p.StringSliceVar(&a.http, "http", []string{defaultHTTP},
		"control plane addresses of one or more nodes; without --server, they are asked for it")
	p.StringVar(&a.context, "context", "",
		"named cluster to use instead of the current one (see cantus context)")
	p.StringVar(&a.ctxFile, "contexts", "", "file with the named clusters")
	p.DurationVar(&a.timeout, "timeout", 15*time.Second, "how long a control command may take")
	bound(p, "timeout", &a.timeout, minWait, maxWait)
	root.AddCommand(a.demoCmd(), a.serveCmd(), a.pubCmd(), a.subCmd(), a.getCmd(), a.replayCmd(),
		a.statusCmd(), a.topicsCmd(), a.planCmd(), a.verifyCmd(), a.nodeCmd(), a.leaderCmd(),
		a.snapshotCmd(), a.backupCmd(), a.restoreCmd(), a.recoverCmd(), a.benchCmd(), a.configCmd(),
		a.contextCmd(), a.processorCmd(), a.groupCmd(), a.labCmd(), a.versionCmd())
	a.addCompletions(root)
	wrapFlags(root)
	finish(root)
	return root
}

// helpWidth is how many columns the help of a command takes at most.
const helpWidth = 80

// wrapFlags wraps the descriptions of flags in the help of root and its subcommands.
//
// A usage template would be shorter. But with package text/template, the linker keeps all exported
// methods of all packages, and the binary is 5 MB larger.
func wrapFlags(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		out, text := cmd.OutOrStderr(), &strings.Builder{}
		cmd.SetOut(text)
		err := usage(cmd)
		cmd.SetOut(out)
		wrapped := text.String()
		for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
			wrapped = strings.Replace(wrapped, strings.TrimSpace(flags.FlagUsages()),
				strings.TrimSpace(flags.FlagUsagesWrapped(helpWidth)), 1)
		}
		fmt.Fprint(out, wrapped)
		return err
	})
}

// finish completes cmd and its subcommands: with the names that other tools have for them, with
// usage errors for wrong arguments, and with the environment variable of every flag in its help.
func finish(cmd *cobra.Command) {
	cmd.SuggestFor = otherNames[cmd.CommandPath()]
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err != nil {
				return usageError{argsError(cmd, args, err)}
			}
			return nil
		}
	}
	nameVariable := func(f *pflag.Flag) { f.Usage += " [$" + flagEnv(f.Name) + "]" }
	cmd.LocalNonPersistentFlags().VisitAll(nameVariable)
	cmd.PersistentFlags().VisitAll(nameVariable)
	for _, sub := range cmd.Commands() {
		finish(sub)
	}
}

// flagEnv returns the environment variable of a flag: CANTUS_NO_PROGRESS for --no-progress.
func flagEnv(name string) string {
	return "CANTUS_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// fromEnvironment sets the flags that are not on the command line from their variables.
func (a *app) fromEnvironment(cmd *cobra.Command) error {
	var errs []error
	a.typed = map[string]bool{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		a.typed[f.Name] = f.Changed
		value, set := a.lookupEnv(flagEnv(f.Name))
		if f.Changed || !set {
			return
		}
		if err := cmd.Flags().Set(f.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", flagEnv(f.Name), err))
		}
	})
	if len(errs) > 0 {
		return usageError{errors.Join(errs...)}
	}
	return nil
}

func (a *app) lookupEnv(name string) (string, bool) {
	for _, entry := range slices.Backward(a.environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value, true
		}
	}
	return "", false
}
