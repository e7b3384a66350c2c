package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
)

// The default addresses, so that parts that are started by hand find each other.
const (
	clusterAddr = "127.0.0.1:4790"
	ingestAddr  = "127.0.0.1:4801"
	boardAddr   = "127.0.0.1:4802"
	gatewayAddr = "127.0.0.1:4800"
)

// flags are the flags of a command, and the rules for their values.
type flags struct {
	*flag.FlagSet
	whole bool
	rules []func() error
}

func newFlags(title string, whole bool) *flags {
	f := &flags{FlagSet: flag.NewFlagSet(title, flag.ContinueOnError), whole: whole}
	f.SetOutput(io.Discard)
	return f
}

func (f *flags) parse(args []string) error {
	err := f.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		f.help()
	case err == nil && f.NArg() > 0:
		err = fmt.Errorf("%q is not a flag", f.Arg(0))
	}
	for _, rule := range f.rules {
		if err == nil {
			err = rule()
		}
	}
	return err
}

func (f *flags) help() {
	if f.whole {
		fmt.Print(usage, "\nFlags of the whole game:\n")
	} else {
		fmt.Printf("Usage: %s [FLAGS]\n\n", f.Name())
	}
	f.VisitAll(func(one *flag.Flag) {
		kind, text := flag.UnquoteUsage(one)
		fmt.Printf("  %s\n        %s", strings.TrimSpace("--"+one.Name+" "+kind), text)
		if d := one.DefValue; d != "" && d != "0" && d != "0s" && d != "false" {
			fmt.Printf(" (default %s)", d)
		}
		fmt.Println()
	})
}

// require adds a rule. problem is the error if it does not hold.
func (f *flags) require(holds func() bool, problem string) {
	f.rules = append(f.rules, func() error {
		if holds() {
			return nil
		}
		return errors.New(problem)
	})
}

// number declares a flag for a number in a range.
func (f *flags) number(n *int, name string, value, low, high int, text string) {
	f.IntVar(n, name, value, text)
	f.require(func() bool { return low <= *n && *n <= high },
		fmt.Sprintf("--%s must be from %d to %d", name, low, high))
}

// list declares a flag for words that are separated by commas.
func (f *flags) list(words *[]string, name, value, text string) {
	joined := f.String(name, value, text)
	f.rules = append(f.rules, func() error {
		*words = strings.FieldsFunc(*joined, func(r rune) bool { return r == ',' || r == ' ' })
		if len(*words) == 0 && value != "" {
			return fmt.Errorf("--%s must not be empty", name)
		}
		return nil
	})
}

func (f *flags) servers() *[]string {
	servers := new([]string)
	f.list(servers, "servers", clusterAddr, "`addresses` of nodes, separated by commas")
	return servers
}

func (f *flags) players(n *int) {
	f.number(n, "players", 10_000, 1, game.MaxPlayers, "`number` of players")
}

// load declares the flags of simulated players.
func (f *flags) load(o *players.Options) {
	f.players(&o.Players)
	f.DurationVar(&o.For, "for", 0, "how long they play; by default until Ctrl+C")
	f.number(&o.Rate, "rate", 5000, 0, 4_000_000, "`events` a second; 0: as many as possible")
	f.number(&o.Spike, "spike", 0, 0, 4_000_000, "`events` a second from 20 % to 80 % of the time")
	f.BoolVar(&o.Binary, "binary", false, "send events in the binary form instead of JSON")
	f.require(func() bool { return o.For >= 0 }, "--for must not be negative")
	f.require(func() bool { return o.Spike == 0 || o.For > 0 }, "--spike needs --for")
}
