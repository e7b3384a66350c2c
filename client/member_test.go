package client_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/transport"
)

// pipes is a listener for connections in memory.
type pipes struct {
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func (l *pipes) Accept() (net.Conn, error) {
	select {
	case nc := <-l.conns:
		return nc, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipes) dial(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipes) Close() error   { l.close(); return nil }
func (l *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipes"} }

// joinInBubble starts the real server in memory, because the fake one has no groups. It returns a
// member of a group with n jobs, and a function that stops the server.
func joinInBubble(t *testing.T, n int) (r *rig, m *client.Member, stop func()) {
	r = &rig{TB: t, ctx: t.Context()}
	l := &pipes{conns: make(chan net.Conn)}
	l.closed, l.close = context.WithCancel(context.Background())
	s := transport.NewServer(transport.Options{Broker: newBroker(t)})
	go func() { _ = s.Serve(l) }()
	stop = func() { _ = s.Close() }
	t.Cleanup(stop)
	c, err := client.Connect(r.ctx, client.Options{Servers: []string{"node:1"}, Dial: l.dial})
	r.must(err)
	r.c = c
	t.Cleanup(func() { _ = c.Close() })
	p := r.producer(client.ProducerOptions{})
	for range n {
		r.must(p.Publish(r.ctx, "in", nil))
	}
	r.must(p.Close(r.ctx))
	m, err = c.Join(r.ctx, "g", client.GroupOptions{Filters: []string{"in"}})
	r.must(err)
	return r, m, stop
}

// TestMemberGivesUp stops the cluster for good. Also after the first ack that is given up, no
// action may wait much longer than RetryTimeout, however many wait before it.
func TestMemberGivesUp(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r, m, stop := joinInBubble(t, 10)
		jobs, err := m.Fetch(r.ctx, 10, time.Minute)
		r.must(err)
		stop()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(r.ctx, 4*client.DefaultRetryTimeout)
		defer cancel()
		r.wantError(jobs[0].Ack(ctx), client.ErrUnavailable)
		for _, j := range jobs {
			r.must(j.AckAsync(ctx, nil, client.Outgoing{Topic: "out"}))
		}
		r.wantError(m.Leave(ctx), client.ErrUnavailable)
		r.must(ctx.Err())
	})
}

// TestFetchBehindAnother checks that a Fetch does not wait as long as the one before it.
func TestFetchBehindAnother(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		r, m, _ := joinInBubble(t, 0)
		go func() { _, _ = m.Fetch(r.ctx, 1, time.Minute) }()
		synctest.Wait()
		began := time.Now()
		jobs, err := m.Fetch(r.ctx, 1, 2*time.Second)
		if took := time.Since(began); len(jobs) > 0 || err != nil || took != 2*time.Second {
			t.Errorf("%d jobs and the error %v after %v", len(jobs), err, took)
		}
		r.must(m.Leave(r.ctx))
	})
}
