package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/internal/loopback"
	"github.com/cantus-bus/cantus/internal/pause"
)

const (
	patience = 3 * time.Minute // for anything that should take seconds
	// perGateway is the most viewers of a Centrifugo. It has one port, and for more connections to
	// one port the system searches long for free ports of the clients.
	perGateway = 14_000
)

// stage is the processes of a game. Players, worker and publisher run in this one.
type stage struct {
	load       players.Options
	viewers    int
	centrifugo string // the program

	ctx     context.Context // its end kills the processes
	fail    context.CancelCauseFunc
	dir     string
	pids    map[string][]int // by kind
	running sync.WaitGroup
	board   *redis
	api     string   // address of the server API of one Centrifugo
	crowds  []string // addresses
}

// setUp starts everything, and waits until all viewers have a first update.
func (s *stage) setUp() (err error) {
	for _, program := range []string{"redis-server", s.centrifugo} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("this needs Redis 7 and Centrifugo 6 (see --centrifugo): %w", err)
		}
	}
	gateways := (s.viewers + perGateway - 1) / perGateway
	free, err := loopback.Addrs(1 + 3*gateways)
	if err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "treasurehunt-peer-"); err != nil {
		return err
	}
	s.pids = map[string][]int{"players_and_worker": {os.Getpid()}}
	if err := s.startRedis(free[0]); err != nil {
		return err
	}
	for i := range gateways {
		viewers := s.viewers*(i+1)/gateways - s.viewers*i/gateways
		if err := s.startGateway(viewers, free[0], free[1+3*i:]); err != nil {
			return err
		}
	}
	if err := s.await(s.subscribed); err != nil {
		return err
	}
	go func() { s.fail(s.publishTicks()) }()
	pause.For(s.ctx, 4*game.Tick) // for the last viewers to get the cached message
	return nil
}

// startRedis starts Redis and the worker.
func (s *stage) startRedis(addr string) error {
	s.start("redis", nil, "redis-server", "--bind", "127.0.0.1", "--port", port(addr),
		"--dir", s.dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always")
	dial := func() (err error) {
		s.board, err = dialRedis(addr)
		return err
	}
	if err := s.await(dial); err != nil {
		return err
	}
	worker, err := dialRedis(addr)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s.load.Worker = l.Addr().String()
	go func() {
		conn, err := l.Accept()
		for ; err == nil; conn, err = l.Accept() {
			if err := worker.ingest(conn, s.load.Players); err != nil {
				s.fail(err)
			}
		}
		s.fail(err)
	}()
	return nil
}

// startGateway starts a Centrifugo and its crowd. It takes three free addresses.
func (s *stage) startGateway(viewers int, redis string, free []string) error {
	env := append([]string{"ENGINE_REDIS_ADDRESS=" + redis, "HTTP_SERVER_ADDRESS=127.0.0.1",
		"HTTP_SERVER_PORT=" + port(free[0]), "HTTP_SERVER_INTERNAL_PORT=" + port(free[1])},
		settings...)
	for i := range env {
		env[i] = "CENTRIFUGO_" + env[i]
	}
	s.start("centrifugo", env, s.centrifugo)
	s.api, s.crowds = free[1], append(s.crowds, free[2])
	empty := state{Frame: game.Frame{Status: game.Status{Finds: [][4]uint32{}}}}
	if err := s.await(func() error { return s.publish(&empty, state{}) }); err != nil {
		return err
	}
	self, err := os.Executable()
	role := fmt.Sprintf("%s=%d %s %s", crowdVariable, viewers, free[2], free[0])
	s.start("viewers", []string{role}, self)
	return err
}

func port(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

// start starts a process. If it cannot, or if the process ends, the game fails.
func (s *stage) start(kind string, env []string, program string, args ...string) {
	log, err := os.Create(filepath.Join(s.dir, fmt.Sprint(kind, len(s.pids[kind]), ".log")))
	if err != nil {
		s.fail(err)
		return
	}
	defer log.Close()
	cmd := exec.CommandContext(s.ctx, program, args...)
	launch.Prepare(cmd, env...)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid = true // Redis has a child while it rewrites its log
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		s.fail(fmt.Errorf("start %s: %w", kind, err))
		return
	}
	s.pids[kind] = append(s.pids[kind], cmd.Process.Pid)
	s.running.Go(func() {
		err := cmd.Wait()
		s.fail(fmt.Errorf("%s has ended (%v); its log ends with:\n%s", kind, err,
			launch.LogTail(log.Name())))
	})
}

// clear waits for the processes, and removes their files. s.ctx must have ended.
func (s *stage) clear() {
	s.running.Wait()
	os.RemoveAll(s.dir)
}

// await tries until there is no error.
func (s *stage) await(try func() error) error {
	for began := time.Now(); ; {
		err := try()
		if err == nil || time.Since(began) > patience || !pause.For(s.ctx, 100*time.Millisecond) {
			return err
		}
	}
}

func (s *stage) askCrowds(path string) (crowd.Report, error) {
	reports, errs := make([]crowd.Report, len(s.crowds)), make([]error, len(s.crowds))
	var asking sync.WaitGroup
	for i, addr := range s.crowds {
		asking.Go(func() { reports[i], errs[i] = post[crowd.Report](s.ctx, addr+path, nil) })
	}
	asking.Wait()
	return crowd.Merge(reports), errors.Join(errs...)
}

// cpuSeconds returns the processor time that each kind of process has used.
func (s *stage) cpuSeconds() map[string]float64 {
	used := map[string]float64{}
	for kind, pids := range s.pids {
		for _, pid := range pids {
			if fields := proc(pid, "stat", ") "); len(fields) > 14 {
				for _, field := range fields[11:15] { // user and system, own and of ended children
					ticks, _ := strconv.Atoi(field)
					used[kind] += float64(ticks) / 100
				}
			}
		}
	}
	return used
}

// peakBytes returns the most memory that a process has had resident.
func peakBytes(pid int) uint64 {
	kib, _ := strconv.ParseUint(append(proc(pid, "status", "VmHWM:"), "0")[0], 10, 64)
	return kib << 10
}

// proc returns the words after a mark in a file of /proc, or none if the process has ended.
func proc(pid int, file, mark string) []string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	_, rest, _ := strings.Cut(string(text), mark)
	return strings.Fields(rest)
}
