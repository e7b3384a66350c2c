package daemon

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
)

// TestSlowClientDoesNotKeepTheLeadership checks that publishes continue on other nodes while a
// leader that shuts down waits for a client that has sent half a request.
func TestSlowClientDoesNotKeepTheLeadership(t *testing.T) {
	nodes, _ := threeDaemons(t)
	i := slices.IndexFunc(nodes, func(d *Daemon) bool {
		return d.instance().node.Status(t.Context()).Leader == d.NodeID()
	})
	if i < 0 {
		t.Fatal("no node leads")
	}
	leader := nodes[i]
	nodes[i] = nil // this test shuts it down
	var others []string
	for _, d := range nodes {
		if d != nil {
			others = append(others, d.ClientAddr())
		}
	}
	c, err := client.Connect(t.Context(), client.Options{Servers: others})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p, err := c.Producer(t.Context(), client.ProducerOptions{})
	if err != nil {
		t.Fatal(err)
	}
	slow, err := net.Dial("tcp", leader.HTTPAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	// The server asks for the body when it handles the request, and then waits for it.
	fmt.Fprint(slow, "POST /v1/producers HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n"+
		"Expect: 100-continue\r\n\r\n")
	if _, err := slow.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	down := make(chan struct{})
	go func() {
		defer close(down)
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
		defer cancel()
		if err := leader.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
	}()
	defer func() {
		slow.Close()
		<-down
	}()
	waitClientPortClosed(t, leader)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := p.PublishSync(ctx, "small", nil); err != nil {
		t.Errorf("publish while a leader waits for a slow client: %v", err)
	}
	select {
	case <-down:
		t.Error("the leader did not wait for the client, so the test proves nothing")
	default:
	}
}
