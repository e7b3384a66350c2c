package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/board"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/gateway"
	"github.com/cantus-bus/cantus/examples/treasurehunt/ingest"
	"github.com/cantus-bus/cantus/examples/treasurehunt/page"
	"github.com/cantus-bus/cantus/examples/treasurehunt/trial"
)

func ingestPart(f *flags) func(context.Context) error {
	var players int
	f.players(&players)
	return part(f, ingestAddr, func(ctx context.Context, c *client.Client, l []net.Listener) error {
		g, ctx := errgroup.WithContext(ctx)
		for _, l := range l {
			g.Go(func() error { return ingest.Serve(ctx, c, l, players) })
		}
		ready(l)
		return g.Wait()
	})
}

func boardPart(f *flags) func(context.Context) error {
	scopes := game.Scopes
	f.Func("only", "run only the board with this `name`, such as world or europe",
		func(name string) error {
			scope, err := game.ScopeNamed(name)
			scopes = []game.Scope{scope}
			return err
		})
	interval := f.Duration("checkpoint", 30*time.Second, "time between checkpoints")
	return part(f, boardAddr, func(ctx context.Context, c *client.Client, l []net.Listener) error {
		g, ctx := errgroup.WithContext(ctx)
		mux := http.NewServeMux()
		for _, scope := range scopes {
			began := time.Now()
			b, err := board.Open(ctx, c, scope)
			if err != nil {
				return err
			}
			log.Printf("restored %s with %d events in %.2f s", scope.Name, b.Events(),
				time.Since(began).Seconds())
			b.Handle(mux)
			g.Go(func() error { return b.Run(ctx, *interval) })
		}
		serve(ctx, g, mux, l)
		return g.Wait()
	})
}

func gatewayPart(f *flags) func(context.Context) error {
	boards := f.String("board", boardAddr, "`address` of the boards, for the ranks of players")
	run := func(ctx context.Context, c *client.Client, l []net.Listener) error {
		g, ctx := errgroup.WithContext(ctx)
		gate := gateway.New(gateway.PlacesFrom(*boards))
		g.Go(func() error { return gate.Follow(ctx, c) })
		g.Go(func() error { gate.Run(ctx); return nil })
		mux := http.NewServeMux()
		gate.Handle(mux)
		mux.Handle("GET /", http.FileServerFS(page.Files))
		serve(ctx, g, mux, l)
		return g.Wait()
	}
	return part(f, gatewayAddr, run)
}

// part declares the flags that the parts of the game have in common. It listens and connects before
// it calls run.
func part(f *flags, listen string,
	run func(context.Context, *client.Client, []net.Listener) error) func(context.Context) error {
	var addrs []string
	f.list(&addrs, "listen", listen, "`addresses` to listen on, separated by commas")
	servers, debug := f.servers(), debugFlag(f)
	return func(ctx context.Context) error {
		if _, err := trial.ServeDebug(ctx, *debug); err != nil {
			return err
		}
		var listeners []net.Listener
		for _, addr := range addrs {
			l, err := net.Listen("tcp", addr)
			if err != nil {
				return fmt.Errorf("%w; choose another address with --listen", err)
			}
			listeners = append(listeners, l)
		}
		// Once it is connected, a part waits for the cluster however long that is away.
		c, err := client.Connect(ctx,
			client.Options{Servers: *servers, Name: f.Name(), RetryTimeout: -1})
		if err != nil {
			return fmt.Errorf(`%w; name a cluster with --servers, or run "cantus serve --dev"`, err)
		}
		defer c.Close()
		return run(ctx, c, listeners)
	}
}

func debugFlag(f *flags) *string {
	return f.String("debug", "", "`address` at which to serve /debug/pprof and /usage")
}

// serve serves HTTP in the group until ctx ends.
func serve(ctx context.Context, g *errgroup.Group, h http.Handler, listeners []net.Listener) {
	s := &http.Server{Handler: h, ReadTimeout: 30 * time.Second, WriteTimeout: 30 * time.Second,
		MaxHeaderBytes: 16 << 10}
	context.AfterFunc(ctx, func() { s.Close() })
	for _, l := range listeners {
		g.Go(func() error { return s.Serve(l) })
	}
	ready(listeners)
}

// ready prints the line that the whole game waits for.
func ready(listeners []net.Listener) {
	var addrs []string
	for _, l := range listeners {
		addrs = append(addrs, l.Addr().String())
	}
	fmt.Println("ready:", strings.Join(addrs, " "))
}
