// Package crowd simulates browsers that watch a board.
//
// It shares the machine with what it measures, so it must be cheap. All viewers count their
// updates, but most read them only every few seconds. An even sample, the probes, reads at once,
// and measures how old events are when they arrive.
package crowd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cantus-bus/cantus/internal/pause"
)

const (
	dialers = 8 // viewers that connect at the same time
	probes  = 64

	// step is the time between two looks at the probes. Waiting in the kernel instead would make
	// the gateway pay for waking this process.
	step       = 10 * time.Millisecond
	sweepSteps = 800 // after so many steps, all viewers have read
)

// Options are the options of New.
type Options struct {
	Gateways []string // host:port
	Viewers  int
	// Request returns the HTTP request of a viewer, without the header Host and the empty line.
	Request func(viewer int) string
}

// Spectator returns the request of a spectator of the world.
func Spectator(int) string { return "GET /events HTTP/1.1\r\n" }

// Player returns the request of a player who watches the world.
func Player(player int) string {
	return fmt.Sprintf("GET /play?player=%d HTTP/1.1\r\nConnection: Upgrade\r\n"+
		"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n", player)
}

// Crowd is a number of viewers. All methods are safe for concurrent use.
type Crowd struct {
	o    Options
	away chan int // viewers without a connection; it has room for all

	mu        sync.Mutex
	viewers   []viewer
	probes    []int
	connected int
	problem   string
	meter     meter
	buffer    [64 << 10]byte
}

// New returns a crowd. The caller must call Watch.
func New(o Options) *Crowd {
	c := &Crowd{o: o, away: make(chan int, o.Viewers), viewers: make([]viewer, o.Viewers)}
	for i := range o.Viewers {
		c.away <- i
	}
	for i, n := 0, min(probes, o.Viewers); i < n; i++ {
		first, end := i*o.Viewers/n, (i+1)*o.Viewers/n
		probe := first + rand.N(end-first)
		c.viewers[probe].probe, c.probes = true, append(c.probes, probe)
	}
	c.meter.began = time.Now().UnixMilli()
	return c
}

// Watch lets the viewers watch until ctx ends. They connect again if they lose their connection.
func (c *Crowd) Watch(ctx context.Context) {
	var dialing sync.WaitGroup
	for range dialers {
		dialing.Go(func() { c.dial(ctx) })
	}
	polls := make([]unix.PollFd, len(c.probes))
	for n := 0; pause.For(ctx, step); n = (n + 1) % sweepSteps {
		c.mu.Lock()
		c.readProbesLocked(polls)
		for i := n * len(c.viewers) / sweepSteps; i < (n+1)*len(c.viewers)/sweepSteps; i++ {
			c.readLocked(i)
		}
		c.mu.Unlock()
	}
	dialing.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.viewers {
		c.leaveLocked(i)
	}
}

func (c *Crowd) readProbesLocked(polls []unix.PollFd) {
	for i, probe := range c.probes {
		polls[i] = unix.PollFd{Fd: int32(cmp.Or(c.viewers[probe].fd, -1)), Events: unix.POLLIN}
	}
	_, _ = unix.Poll(polls, 0) // if it is interrupted, the next step reads
	for i, probe := range c.probes {
		if polls[i].Revents != 0 {
			c.readLocked(probe)
		}
	}
}

// readLocked reads what has arrived for a viewer.
func (c *Crowd) readLocked(i int) {
	for v := &c.viewers[i]; v.fd != 0; {
		n, err := unix.Read(v.fd, c.buffer[:])
		switch {
		case n > 0:
			c.meter.see(v, c.buffer[:n], time.Now())
		case err != unix.EAGAIN && err != unix.EINTR:
			c.leaveLocked(i)
			c.away <- i
		}
		if n < len(c.buffer) {
			return
		}
	}
}

func (c *Crowd) leaveLocked(i int) {
	if v := &c.viewers[i]; v.fd != 0 {
		unix.Close(v.fd)
		v.fd, c.connected = 0, c.connected-1
	}
}

// dial connects the viewers who are away, until ctx ends.
func (c *Crowd) dial(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case i := <-c.away:
			fd, err := connect(ctx, c.o.Gateways[i%len(c.o.Gateways)], c.o.Request(i))
			c.mu.Lock()
			if err == nil {
				c.viewers[i].fd, c.connected = fd, c.connected+1
			} else if ctx.Err() == nil {
				c.problem = err.Error()
			}
			c.mu.Unlock()
			if err != nil {
				pause.For(ctx, 100*time.Millisecond)
				c.away <- i
			}
		case <-ctx.Done():
		}
	}
}

// connect sends a request. It returns the socket, which the Go runtime does not watch any more.
func connect(ctx context.Context, addr, request string) (fd int, err error) {
	conn, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	status := make([]byte, len("HTTP/1.1 200"))
	fmt.Fprintf(conn, "%sHost: %s\r\n\r\n", request, addr)
	if _, err := io.ReadFull(conn, status); err != nil {
		return 0, err
	}
	if code := string(status[len(status)-3:]); code != "200" && code != "101" {
		return 0, fmt.Errorf("%s answers %q", addr, status)
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(s uintptr) { fd, err = unix.FcntlInt(s, unix.F_DUPFD_CLOEXEC, 3) })
	return fd, errors.Join(closed, err)
}
