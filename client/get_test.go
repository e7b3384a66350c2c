package client_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/internal/wire"
)

// TestGetAllWithoutOptions reads more than one page.
func TestGetAllWithoutOptions(t *testing.T) {
	r := newRig(t, fake.Options{})
	const n = 3000
	for i := range n {
		_, err := r.b.Publish(fmt.Sprint("t/", i), make([]byte, 300))
		r.must(err)
	}
	seen := map[string]bool{}
	for m, err := range r.c.GetAll(r.ctx, []string{"t/**"}) {
		r.must(err)
		seen[m.Topic] = true
	}
	if len(seen) != n {
		t.Errorf("%d topics, want %d", len(seen), n)
	}
}

// version2Conn replaces the HELLO of a connection, so that the server speaks version 2.
type version2Conn struct {
	net.Conn
	greeted bool
}

func (c *version2Conn) Write(b []byte) (int, error) {
	if c.greeted {
		return c.Conn.Write(b)
	}
	c.greeted = true
	_, err := c.Conn.Write(wire.AppendHello(nil, &wire.Hello{MinVersion: 2, MaxVersion: 2}))
	return len(b), err
}

// TestGetAllAcrossVersions continues on a node that has no pages by seq, and then on one that has.
func TestGetAllAcrossVersions(t *testing.T) {
	var old atomic.Bool
	r := newRig(t, fake.Options{Nodes: 1}, func(o *client.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := dial(ctx, addr)
			if err == nil && old.Load() {
				c = &version2Conn{Conn: c}
			}
			return c, err
		}
	})
	const n = 50
	want := map[string]uint64{}
	for i := range n + n/2 {
		name := fmt.Sprint("t/", i*(1+i/n*6)%n)
		seq, err := r.b.Publish(name, make([]byte, 100<<10))
		r.must(err)
		want[name] = seq
	}
	last, ordered := uint64(0), true
	for m, err := range r.c.GetAll(r.ctx, []string{"t/**"}) {
		r.must(err)
		if want[m.Topic] != m.Seq {
			t.Fatalf("%s has seq %d, want %d", m.Topic, m.Seq, want[m.Topic])
		}
		last, ordered = m.Seq, ordered && m.Seq > last
		if delete(want, m.Topic); len(want) == n-1 || len(want) == n/2 {
			old.Store(!old.Load())
			r.b.DropConns(0)
		}
	}
	if len(want) > 0 || ordered {
		t.Errorf("missing: %v; all pages were by seq: %t", want, ordered)
	}
}

// spiedConn reports each write.
type spiedConn struct {
	net.Conn
	wrote func([]byte)
}

func (c spiedConn) Write(b []byte) (int, error) {
	c.wrote(b)
	return c.Conn.Write(b)
}

// TestGetAllStaysOnItsNode: another node would have to list all topics again for the next page.
func TestGetAllStaysOnItsNode(t *testing.T) {
	for range 10 { // a client gets a second connection if its first is not to the leader
		var asked sync.Map
		r := newRig(t, fake.Options{Nodes: 3}, func(o *client.Options) {
			dial := o.Dial
			o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := dial(ctx, addr)
				return spiedConn{c, func(b []byte) {
					if bytes.Contains(b, []byte("keys/**")) {
						asked.Store(addr, true)
					}
				}}, err
			}
		})
		r.producer(client.ProducerOptions{})
		for i := range 8 {
			_, err := r.b.Publish(fmt.Sprint("keys/", i), make([]byte, 300<<10))
			r.must(err)
		}
		for _, err := range r.c.GetAll(r.ctx, []string{"keys/**"}) {
			r.must(err)
		}
		if nodes := maps.Collect(asked.Range); len(nodes) != 1 {
			t.Fatalf("the pages came from %v", nodes)
		}
	}
}
