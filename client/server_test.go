package client_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/conformance"
	"github.com/cantus-bus/cantus/cluster"
	"github.com/cantus-bus/cantus/cluster/clustertest"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/tipstore"
	"github.com/cantus-bus/cantus/transport"
	"github.com/cantus-bus/cantus/transport/transporttest"
)

// serve starts the real server for a broker on loopback.
func serve(b transport.Broker) (addr string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	s := transport.NewServer(transport.Options{Broker: b, Progress: 20 * time.Millisecond})
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Serve(l)
	}()
	return l.Addr().String(), func() {
		_ = s.Close()
		<-done
	}, nil
}

// singleNode starts the real server with a broker without raft. It returns the server's address.
func singleNode(t testing.TB) string {
	_, addr := singleBroker(t)
	return addr
}

// newBroker starts a broker without raft.
func newBroker(t testing.TB) *transporttest.Broker {
	b, err := transporttest.New(stream.Options{Tip: tipstore.Options{SizeBytes: 64 << 20,
		ChunkBytes: 4 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return b
}

// singleBroker is like singleNode, and also returns the broker.
func singleBroker(t testing.TB) (*transporttest.Broker, string) {
	b := newBroker(t)
	addr, stop, err := serve(b)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return b, addr
}

func TestConformanceOfServer(t *testing.T) {
	conformance.Run(t, func(t *testing.T) conformance.Target {
		b, addr := singleBroker(t)
		return conformance.Target{Options: client.Options{Servers: []string{addr}},
			DamageStates: b.DamageStates}
	})
}

// startCluster starts three real nodes. It returns the cluster, the nodes' addresses, and a
// function that moves the leader.
func startCluster(t *testing.T) (c *clustertest.Cluster, addrs []string, move func()) {
	c = clustertest.Start(t, 3,
		clustertest.Options{Serve: func(n *cluster.Node) (string, func(), error) {
			return serve(n)
		}})
	for _, n := range c.Leader().Topology().Nodes {
		addrs = append(addrs, n.ClientAddr)
	}
	return c, addrs, func() {
		old := c.Leader()
		c.Eventually("another leader", func() bool {
			if c.Leader() == old { // again if the last transfer failed
				ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
				defer cancel()
				if err := old.TransferLeader(ctx, ""); err != nil {
					t.Logf("transfer: %v", err)
				}
			}
			return c.Leader() != old
		})
	}
}

func TestConformanceOfCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three nodes")
	}
	conformance.Run(t, func(t *testing.T) conformance.Target {
		_, addrs, move := startCluster(t)
		return conformance.Target{Options: client.Options{Servers: addrs}, MoveLeader: move}
	})
}
