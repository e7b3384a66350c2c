package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/cmd/cantus/daemon"
	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/examples/treasurehunt/trial"
	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// defaultTime is how long a game lasts that needs an end.
const defaultTime = 20 * time.Second

func wholeGame(f *flags) func(context.Context) error {
	var o trial.Options
	f.load(&o.Load)
	f.number(&o.Viewers, "viewers", 100, 0, 1_000_000, "`number` of simulated browsers")
	f.number(&o.Spectators, "spectators", 50, 0, 100, "`percent` of them that are no players")
	f.list(&o.Servers, "servers", "", "`addresses` of a running cluster to use")
	f.StringVar(&o.Listen, "listen", "", "`address` of the page; by default a free port of loopback")
	f.BoolVar(&o.KillLeader, "kill-leader", false, "kill the leader halfway")
	f.BoolVar(&o.KillParts, "kill-parts", false, "kill worker, board and gateway, and start them again")
	asJSON := f.Bool("json", false, "print the result as JSON; with this or a kill, --for is 20s")
	f.require(func() bool { return !o.KillLeader || len(o.Servers) == 0 },
		"--kill-leader cannot kill a node of the cluster at --servers")
	return func(ctx context.Context) error {
		if o.Load.For == 0 && (*asJSON || o.KillLeader || o.KillParts) {
			o.Load.For = defaultTime
		}
		began := time.Now()
		o.Say = func(format string, args ...any) {
			fmt.Fprintf(os.Stderr, "%5.1fs  %s\n", time.Since(began).Seconds(),
				fmt.Sprintf(format, args...))
		}
		r, err := trial.Run(ctx, o)
		switch {
		case err != nil:
			return err
		case *asJSON:
			err = json.NewEncoder(os.Stdout).Encode(r)
		default:
			err = r.Print(os.Stdout)
		}
		if r.Lost > 0 || r.Doubled > 0 || !r.BoardEqual {
			return errors.New("the game has FAILED: not every event was counted once")
		}
		return err
	}
}

func playersPart(f *flags) func(context.Context) error {
	var o players.Options
	f.load(&o)
	f.StringVar(&o.Worker, "ingest", ingestAddr, "`address` of the ingest worker")
	return func(ctx context.Context) error {
		r, err := players.Run(context.WithoutCancel(ctx), ctx.Done(), o)
		if err == nil {
			fmt.Printf("%d events acknowledged in %.1f s, 99.9 %% within %.1f ms\n", r.Events,
				r.Elapsed.Seconds(), float64(r.Ack.ValueAtPercentile(99.9))/1000)
		}
		return err
	}
}

func viewersPart(f *flags) func(context.Context) error {
	var o crowd.Options
	var first, spectators, players int
	f.players(&players)
	f.list(&o.Gateways, "gateways", gatewayAddr, "`addresses` of gateways, separated by commas")
	f.number(&o.Viewers, "viewers", 100, 1, 1_000_000, "`number` of browsers")
	f.number(&spectators, "spectators", 50, 0, 100, "`percent` of them that are no players")
	f.number(&first, "first", 0, 0, 1_000_000, "`number` of the first player")
	debug := debugFlag(f)
	o.Request = func(i int) string {
		if i%100 < spectators {
			return crowd.Spectator(i)
		}
		return crowd.Player((first + i) % players)
	}
	return func(ctx context.Context) error {
		mux, err := trial.ServeDebug(ctx, *debug)
		if err != nil {
			return err
		}
		c := crowd.New(o)
		c.Handle(mux)
		fmt.Println("ready: Ctrl+C ends the viewers, and prints what they have seen")
		c.Watch(ctx)
		r := c.Report()
		if len(r.Oldest) == 0 {
			log.Printf("no viewer has seen an event; the last problem was: %s", r.Problem)
		} else {
			fmt.Printf("from event to viewer: p50 %d ms, p99 %d ms\n", r.Age(0.5), r.Age(0.99))
		}
		return nil
	}
}

// nodePart does what "cantus serve" does, so that the game needs no second binary.
func nodePart(f *flags) func(context.Context) error {
	debug := debugFlag(f)
	return func(ctx context.Context) error {
		loaded, err := config.Load(config.Inputs{Environ: os.Environ()})
		if err != nil {
			return err
		}
		if _, err := trial.ServeDebug(ctx, *debug); err != nil {
			return err
		}
		background.Enable()
		go vfs.FreeInSteps(ctx)
		o := daemon.Options{Config: loaded, Version: "treasurehunt", Logger: hclog.Default()}
		return daemon.Run(ctx, o, func(d *daemon.Daemon) { fmt.Println("ready:", d.ClientAddr()) })
	}
}
