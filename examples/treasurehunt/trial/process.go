package trial

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cantus-bus/cantus/internal/launch"
)

// process is a part of the game. It runs this binary with a command.
type process struct {
	name      string
	args, env []string
	addr      string // where it listens
	debug     string // see ServeDebug

	cmd    *exec.Cmd     // nil: never started
	ready  chan struct{} // closed when it has printed a line
	exited chan struct{}
	killed atomic.Bool
	before usage // when the measurement began; nothing but the time if it was started later
}

// start starts a process, or starts it again. If it exits by itself, the trial fails.
func (t *trial) start(p *process) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	logPath := filepath.Join(t.dir, p.name+".log")
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(binary, append(p.args, "--debug", p.debug)...)
	launch.Prepare(cmd, p.env...)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid = true // Ctrl+C must not end it, because the checks come after that
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	p.cmd, p.before = cmd, usage{At: time.Now()}
	p.ready, p.exited = make(chan struct{}), make(chan struct{})
	p.killed.Store(false)
	go func() {
		defer close(p.exited)
		if bufio.NewScanner(out).Scan() {
			close(p.ready)
		}
		if err := cmd.Wait(); !p.killed.Load() {
			t.fail(fmt.Errorf("%s has ended (%v); its log ends with:\n%s", p.name, err,
				launch.LogTail(logPath)))
		}
	}()
	return nil
}

// startAll starts processes, and waits until they are ready.
func (t *trial) startAll(list ...*process) error {
	for _, p := range list {
		if err := t.start(p); err != nil {
			return err
		}
	}
	for _, p := range list {
		select {
		case <-p.ready:
		case <-t.ctx.Done():
			return t.ctx.Err()
		case <-time.After(patience):
			return fmt.Errorf("%s is not ready after %v; its log ends with:\n%s", p.name, patience,
				launch.LogTail(filepath.Join(t.dir, p.name+".log")))
		}
	}
	return nil
}

// kill ends the process with SIGKILL, and waits until it has exited.
func (p *process) kill() {
	if p.cmd != nil {
		p.killed.Store(true)
		_ = p.cmd.Process.Kill() // it may have exited
		<-p.exited
	}
}
