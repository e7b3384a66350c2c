// Command treasurehunt is a game on Cantus: players, an ingest worker, leaderboards, and a gateway
// for browsers. Without a command it runs all of them with a cluster of three nodes, and checks at
// the end that each event was counted once. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

const usage = `Usage: treasurehunt [COMMAND] [FLAGS]

Without a command it runs the whole game, and prints the address of its page.
A command runs one part, and has its own --help:

  ingest    take events from the network and publish them
  board     count the events and rank the players
  gateway   serve the page, and send the boards to browsers
  players   simulate players
  viewers   simulate browsers
  node      run a node of Cantus, configured by the variables CANTUS_*
`

// A command declares its flags, and returns what runs when they are parsed.
type command func(*flags) func(context.Context) error

var commands = map[string]command{"": wholeGame, "ingest": ingestPart, "board": boardPart,
	"gateway": gatewayPart, "players": playersPart, "viewers": viewersPart, "node": nodePart}

func main() {
	name, args := "", os.Args[1:]
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		name, args = args[0], args[1:]
	}
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	title := strings.TrimSpace("treasurehunt " + name)
	exit := func(code int, err error) {
		fmt.Fprintf(os.Stderr, "%s: %v\n", title, err)
		os.Exit(code)
	}
	if commands[name] == nil {
		exit(2, errors.New("there is no such command; see treasurehunt --help"))
	}
	f := newFlags(title, name == "")
	run := commands[name](f)
	if err := f.parse(args); errors.Is(err, flag.ErrHelp) {
		return
	} else if err != nil {
		exit(2, fmt.Errorf("%w; see --help", err))
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the program at once
	// After an error the program ends. It is built to be killed, so a new start repairs all.
	if err := run(ctx); err != nil && (ctx.Err() == nil || name == "") {
		exit(1, err)
	}
}
