// Package testnode starts a node for the tests of the examples.
package testnode

import (
	"context"
	"testing"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/daemon"
	"github.com/cantus-bus/cantus/internal/config"
)

// Start starts a cluster of one node in this process, on free ports of loopback. It returns a
// client and the address for more. Both are closed at the end of the test.
func Start(t testing.TB) (c *client.Client, server string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	env := []string{"CANTUS_NODE_DATA=" + t.TempDir(), "CANTUS_TIP_SIZE=64MiB",
		"CANTUS_CLUSTER_BOOTSTRAP_EXPECT=1"}
	for _, port := range []string{"CLIENT", "HTTP", "RAFT", "GOSSIP"} {
		env = append(env, "CANTUS_LISTEN_"+port+"=127.0.0.1:0")
	}
	loaded, err := config.Load(config.Inputs{Environ: env})
	check(err)
	d, err := daemon.Start(daemon.Options{Config: loaded, Version: "test"})
	check(err)
	t.Cleanup(func() { check(d.Shutdown(context.Background())) })
	check(d.WaitReady(t.Context()))
	c, err = client.Connect(t.Context(), client.Options{Servers: []string{d.ClientAddr()}})
	check(err)
	t.Cleanup(func() { c.Close() })
	return c, d.ClientAddr()
}
