// Command peer runs the treasure hunt on Redis and Centrifugo, to compare them with Cantus. It has
// the same players and viewers as package trial, measures in the same way, and prints a line of
// JSON with the same names. It needs Linux, redis-server and version 6 of Centrifugo.
//
// Its job is smaller in some ways. There is one Redis, without replicas. Events are counted but not
// kept, and bad ones are dropped. Only the board of the world is published, and only to spectators.
// A viewer who returns gets the newest message, which has only the rows that it changed.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"math"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/internal/pause"
)

// result has some of the fields of trial.Result.
type result struct {
	Events      uint64             `json:"events"`
	Counted     uint64             `json:"counted"`
	IngestPerS  float64            `json:"ingest_per_s"`
	GatewayRSS  uint64             `json:"gateway_rss_bytes"`
	Viewers     int                `json:"viewers"`
	ViewerP50MS int                `json:"event_to_viewer_p50_ms"`
	ViewerP99MS int                `json:"event_to_viewer_p99_ms"`
	SlowestPerS float64            `json:"slowest_viewer_updates_per_s"`
	Cores       map[string]float64 `json:"cores"`
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("peer: ")
	if addrs := strings.Fields(os.Getenv(crowdVariable)); len(addrs) > 0 {
		log.Fatal(watch(addrs))
	}
	var s stage
	flag.DurationVar(&s.load.For, "for", 20*time.Second, "how long the players play")
	flag.IntVar(&s.load.Rate, "rate", 1200, "`events` a second; 0: as many as possible")
	flag.IntVar(&s.load.Players, "players", 10_000, "`number` of players")
	flag.IntVar(&s.viewers, "viewers", 100, "`number` of simulated browsers")
	flag.StringVar(&s.centrifugo, "centrifugo", "centrifugo", "`path` of the program")
	flag.Parse()
	if flag.NArg() > 0 || s.load.For <= 0 || s.load.Rate < 0 || s.viewers < 1 ||
		s.load.Players < 1 || s.load.Players > game.MaxPlayers {
		flag.Usage()
		os.Exit(2)
	}
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	s.ctx, s.fail = context.WithCancelCause(ctx)
	r, err := s.run()
	s.fail(err) // an earlier failure is the better explanation
	if s.clear(); err != nil {
		log.Fatal(context.Cause(s.ctx))
	}
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		log.Fatal(err)
	}
	if r.Counted != r.Events {
		log.Fatal("the game has FAILED: not every event was counted once")
	}
}

// run plays the game, and measures it.
func (s *stage) run() (r result, err error) {
	if err := s.setUp(); err != nil {
		return r, err
	}
	began, before := time.Now(), s.cpuSeconds()
	if _, err := s.askCrowds("/begin"); err != nil {
		return r, err
	}
	sent, err := players.Run(s.ctx, nil, s.load)
	if err != nil {
		return r, err
	}
	r.Events, r.Cores = sent.Events, s.cpuSeconds()
	r.IngestPerS = math.Round(float64(sent.Events) / max(sent.Elapsed.Seconds(), 0.001))
	for kind, used := range r.Cores {
		r.Cores[kind] = math.Round(1000*(used-before[kind])/time.Since(began).Seconds()) / 1000
	}
	for _, pid := range s.pids["centrifugo"] {
		r.GatewayRSS += peakBytes(pid)
	}
	pause.For(s.ctx, 4*game.Tick)
	seen, err := s.askCrowds("/report")
	r.Viewers, r.ViewerP50MS, r.ViewerP99MS = seen.Connected, seen.Age(0.5), seen.Age(0.99)
	r.SlowestPerS = math.Round(100*seen.Slowest) / 100
	last, unread := s.board.read()
	r.Counted = last.Events
	return r, errors.Join(err, unread, s.ctx.Err())
}
