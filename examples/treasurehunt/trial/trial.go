// Package trial runs the whole game on one machine, with a process for each part. It measures the
// parts, kills some of them, and checks the boards against sorting. A real game needs none of it.
package trial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/internal/pause"
)

// patience is how long anything may take that should take seconds.
const patience = 3 * time.Minute

// Options are the options of Run.
type Options struct {
	Load       players.Options
	Viewers    int
	Spectators int      // percent of the viewers
	Servers    []string // empty: start three nodes
	Listen     string   // address of the page; empty: a free port
	KillLeader bool
	KillParts  bool
	Say        func(format string, args ...any) // reports progress
}

type trial struct {
	Options
	*stage
	dir  string
	ctx  context.Context // ends when the trial fails
	fail context.CancelCauseFunc
	c    *client.Client

	began, leaderKilled time.Time
	before              usage // of this process, which runs the players
}

// Run runs the game until o.Load.For has passed or ctx ends, and then checks it. It leaves no
// process and no file behind.
func Run(ctx context.Context, o Options) (r Result, err error) {
	t := &trial{Options: o}
	t.ctx, t.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	defer t.fail(nil)
	go t.failOnSignal()
	if t.dir, err = os.MkdirTemp("", "treasurehunt-"); err != nil {
		return r, err
	}
	defer os.RemoveAll(t.dir)
	if t.stage, err = newStage(o, t.dir); err != nil {
		return r, err
	}
	defer func() {
		if t.c != nil {
			t.c.Close()
		}
		for _, p := range t.all() {
			p.kill()
		}
	}()
	if r, err = t.run(ctx); t.ctx.Err() != nil {
		err = context.Cause(t.ctx)
	}
	return r, err
}

// failOnSignal ends the trial without its checks at a second Ctrl+C, or if the terminal is closed.
func (t *trial) failOnSignal() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	for n := 1; ; n++ {
		select {
		case s := <-signals:
			if n > 1 || s == syscall.SIGHUP {
				t.fail(errors.New("stopped before the boards were checked"))
			}
		case <-t.ctx.Done():
			return
		}
	}
}

func (t *trial) run(ctx context.Context) (r Result, err error) {
	started := context.AfterFunc(ctx, func() { t.fail(errors.New("stopped before the game began")) })
	if err := t.setUp(); err != nil {
		return r, err
	}
	if err := t.catchUp(); err != nil {
		return r, err
	}
	o, err := t.newOracle()
	if err != nil {
		return r, err
	}
	if err := t.beginMeasuring(); err != nil {
		return r, err
	}
	started()
	sent, err := t.play(ctx)
	if err != nil {
		return r, err
	}
	if err := t.measure(&r, sent); err != nil {
		return r, err
	}
	t.Say("%d events are acknowledged; comparing the boards with sorting", sent.Events)
	if len(t.nodes) == 0 {
		defer t.Say("the boards stay in the cluster, which keeps all messages for them: see " +
			`"cantus processor list" and "cantus processor remove"`)
	}
	return r, t.check(&r, o, sent)
}

// setUp starts all processes, and waits until the viewers are connected.
func (t *trial) setUp() (err error) {
	if len(t.nodes) > 0 {
		t.Say("starting three nodes")
	}
	if err := t.startAll(t.nodes...); err != nil {
		return err
	}
	if t.c, err = client.Connect(t.ctx, client.Options{Servers: t.servers}); err != nil {
		return err
	}
	if err := t.startAll(append(slices.Clone(t.gateways), t.worker, t.board)...); err != nil {
		return err
	}
	t.Say("the worker takes events at %s, and has profiles at http://%s/debug/pprof/",
		t.worker.addr, t.worker.debug)
	if err := t.startAll(t.crowds...); err != nil {
		return err
	}
	return t.await(func() (string, error) {
		seen, err := t.askCrowds("/status")
		if seen.Connected == t.Viewers {
			return "", err
		}
		return fmt.Sprintf("%d of %d viewers are connected %s", seen.Connected, t.Viewers,
			seen.Problem), err
	})
}

// await waits until status returns no text. It reports the text from time to time.
func (t *trial) await(status func() (string, error)) error {
	for began, said := time.Now(), time.Now(); ; {
		text, err := status()
		switch {
		case err != nil || text == "":
			return err
		case time.Since(began) > patience:
			return fmt.Errorf("after %v: %s", patience, text)
		case time.Since(said) > 5*time.Second:
			t.Say("%s", text)
			said = time.Now()
		}
		if !pause.For(t.ctx, 20*time.Millisecond) {
			return t.ctx.Err()
		}
	}
}

func (t *trial) askCrowds(path string) (crowd.Report, error) {
	reports := make([]crowd.Report, len(t.crowds))
	var g errgroup.Group
	for i, p := range t.crowds {
		g.Go(func() (err error) {
			reports[i], err = get[crowd.Report](p.debug, path)
			return err
		})
	}
	err := g.Wait()
	return crowd.Merge(reports), err
}

// play lets the players play, and kills processes meanwhile.
func (t *trial) play(ctx context.Context) (sent players.Result, err error) {
	until := "Ctrl+C"
	if t.Load.For > 0 {
		until = "it has run for " + t.Load.For.String()
	}
	t.Say("the game is on until %s: open http://%s/", until, t.gateways[0].addr)
	t.Load.Worker = t.worker.addr
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	var killer errgroup.Group
	killer.Go(func() error {
		if err := t.killInTurn(ctx); err != nil {
			t.fail(err)
		}
		return nil
	})
	defer killer.Wait()
	if sent, err = players.Run(t.ctx, ctx.Done(), t.Load); err != nil {
		t.fail(err)
	}
	return sent, err
}

// killInTurn kills the processes at their times, unless ctx ends before.
func (t *trial) killInTurn(ctx context.Context) error {
	leader := &process{name: "the leader"}
	for i, p := range []*process{t.worker, t.board, leader, t.gateways[0]} {
		at := t.began.Add(t.Load.For * time.Duration(i+1) / 6)
		if p == leader && !t.KillLeader || p != leader && !t.KillParts {
			continue
		}
		if !pause.For(ctx, time.Until(at)) {
			return nil
		}
		if p == leader {
			if err := t.killLeader(); err != nil {
				return err
			}
			continue
		}
		t.Say("killing %s", p.name)
		p.kill()
		pause.For(t.ctx, min(time.Second, t.Load.For/20))
		if err := t.startAll(p); err != nil {
			return err
		}
		t.Say("%s is back", p.name)
	}
	return nil
}

// killLeader kills the node that leads the cluster. The other two play the game to its end.
func (t *trial) killLeader() error {
	return t.await(func() (string, error) {
		topology := t.c.Topology()
		leader, _ := topology.Leader()
		for _, p := range t.nodes {
			if p.addr == leader.Addr {
				t.Say("killing the leader, %s", p.name)
				t.leaderKilled = time.Now()
				p.kill()
				return "", nil
			}
		}
		return "the cluster has no leader", nil
	})
}
