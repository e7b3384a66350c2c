package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/cantus-bus/cantus/examples/internal/testnode"
	"github.com/cantus-bus/cantus/internal/chromium"
	"github.com/cantus-bus/cantus/internal/loopback"
	"github.com/cantus-bus/cantus/internal/must"
)

// startPart runs a part in this process until the test ends, and returns its address.
func startPart(t *testing.T, name string, args ...string) string {
	addrs, err := loopback.Addrs(1)
	must.Do(t, err)
	f := newFlags(name, false)
	run := commands[name](f)
	must.Do(t, f.parse(append(args, "--listen", addrs[0])))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := run(t.Context()); t.Context().Err() == nil {
			t.Errorf("%s has ended: %v", name, err)
		}
	}()
	t.Cleanup(func() { <-ended })
	must.Eventually(t, name, func() bool {
		conn, err := net.Dial("tcp", addrs[0])
		return err == nil && conn.Close() == nil
	})
	return addrs[0]
}

// tunnel is a network between browser and gateway that can fail.
type tunnel struct {
	net.Listener
	down sync.RWMutex // locked while new connections must wait

	mu       sync.Mutex
	conns    []net.Conn
	requests strings.Builder
}

func newTunnel(t *testing.T, to string) *tunnel {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(t, err)
	n := &tunnel{Listener: l}
	context.AfterFunc(t.Context(), func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go n.pass(conn, to)
		}
	}()
	return n
}

func (n *tunnel) pass(conn net.Conn, to string) {
	defer conn.Close()
	n.down.RLock()
	gateway, err := net.Dial("tcp", to)
	if err == nil {
		n.mu.Lock()
		n.conns = append(n.conns, gateway)
		n.mu.Unlock()
	}
	if n.down.RUnlock(); err == nil {
		defer gateway.Close()
		go io.Copy(io.MultiWriter(n, gateway), conn)
		_, _ = io.Copy(conn, gateway)
	}
}

func (n *tunnel) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests.Write(b)
}

// cut ends all connections. New ones wait until the caller calls mend.
func (n *tunnel) cut() (mend func()) {
	n.down.Lock()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.conns {
		conn.Close()
	}
	return n.down.Unlock
}

func (n *tunnel) hasPassed(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.requests.String(), text)
}

const (
	top = `[...document.querySelectorAll('#top li')]
		.map((row) => row.dataset.player + ':' + row.dataset.score).join()`
	state = `document.body.dataset.state`
	own   = `document.querySelector('#rank').dataset.rank`
)

func TestBrowser(t *testing.T) {
	t.Parallel()
	b := chromium.Open(t).NewTab(t)
	_, server := testnode.Start(t)
	boards := startPart(t, "board", "--servers", server)
	network := newTunnel(t, startPart(t, "gateway", "--servers", server, "--board", boards))
	worker, err := net.Dial("tcp", startPart(t, "ingest", "--servers", server))
	must.Do(t, err)
	defer worker.Close()
	id := 0
	find := func(player, points int) {
		id++
		fmt.Fprintf(worker, `{"id":%d,"time":1,"player":%d,"kind":"item","points":%d}`+"\n", id,
			player, points)
		_, err := bufio.NewReader(worker).ReadString('\n')
		must.Do(t, err)
	}
	// outage checks that the page gets what it has missed, once it is connected again.
	outage := func(player, points int, want string) {
		mend := network.cut()
		b.Await(state, "lost")
		version := b.Eval("document.body.dataset.version") // no frame can change it now
		find(player, points)
		mend()
		b.Await(top, want)
		b.Await(state, "live")
		if !network.hasPassed("&version=" + url.QueryEscape(version)) {
			t.Error("the page has not said which version it has")
		}
	}

	b.Resize(375, 800)
	b.Go("http://" + network.Addr().String() + "/")
	find(1, 10)
	b.Await(top, "1:10")
	find(5, 20)
	find(6, 10)
	b.Await(top, "5:20,1:10,6:10")
	outage(6, 15, "6:25,5:20,1:10")

	b.Eval(`document.querySelector('#top li[data-player="1"]').click()`)
	b.Await(own, "3")
	outage(1, 12, "6:25,1:22,5:20")
	b.Await(own, "2")
	b.Eval(`document.querySelector('[data-board=asia]').click()`)
	b.Await(top, "6:25,1:22")
	b.Await("document.documentElement.scrollWidth <= innerWidth", "true")
	if list := b.Complaints(); len(list) > 0 {
		t.Errorf("the console has %q", list)
	}
}
