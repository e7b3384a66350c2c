package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/internal/leak"
	"github.com/cantus-bus/cantus/internal/loopback"
)

var nullLogger = hclog.NewNullLogger()

func TestMain(m *testing.M) { leak.VerifyTestMain(m) }

// freeAddrs returns n free addresses on loopback.
func freeAddrs(t *testing.T, n int) []string {
	t.Helper()
	addrs, err := loopback.Addrs(n)
	if err != nil {
		t.Fatal(err)
	}
	return addrs
}

// loadConfig returns the configuration of a node with short timeouts on free ports of loopback. set
// overrides keys, as KEY=VALUE.
func loadConfig(t *testing.T, set ...string) *config.Loaded {
	t.Helper()
	var flags []config.Flag
	addrs := freeAddrs(t, 4)
	for _, s := range append([]string{
		"node.data=" + t.TempDir(),
		"tip.size=64MiB",
		"listen.client=" + addrs[0],
		"listen.http=" + addrs[1],
		"listen.raft=" + addrs[2],
		"listen.gossip=" + addrs[3],
		"raft.heartbeat_timeout=300ms",
		"raft.election_timeout=300ms",
		"raft.lease_timeout=300ms",
	}, set...) {
		path, value, _ := strings.Cut(s, "=")
		flags = append(flags, config.Flag{Name: "--set", Path: path, Value: value})
	}
	l, err := config.Load(config.Inputs{Flags: flags})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func start(t *testing.T, set ...string) *Daemon {
	t.Helper()
	d, err := Start(Options{Config: loadConfig(t, set...), Version: "test"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { shutdown(t, d) })
	return d
}

func shutdown(t *testing.T, d *Daemon) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := d.Shutdown(ctx); err != nil {
		t.Errorf("shutdown: %v", err)
	}
}

func waitReady(t *testing.T, d *Daemon) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := d.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestThreeNodes checks that three nodes find each other through gossip, and that clients can
// publish and read at each of them.
func TestThreeNodes(t *testing.T) {
	join := freeAddrs(t, 3)
	var nodes []*Daemon
	for _, gossip := range join {
		nodes = append(nodes, start(t, "listen.gossip="+gossip, "cluster.bootstrap_expect=3",
			"cluster.join="+strings.Join(join, ",")))
	}
	for _, d := range nodes {
		waitReady(t, d)
	}
	for i, d := range nodes {
		publishAndRead(t, d, fmt.Sprintf("app/node%d", i))
	}
}

func publishAndRead(t *testing.T, d *Daemon, topic string) {
	t.Helper()
	c, err := client.Connect(t.Context(), client.Options{Servers: []string{d.ClientAddr()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p, err := c.Producer(t.Context(), client.ProducerOptions{})
	if err != nil {
		t.Fatal(err)
	}
	ack, err := p.PublishSync(t.Context(), topic, []byte("x"))
	if err != nil {
		t.Fatal(err)
	}
	sub, err := c.Subscribe(t.Context(), client.SubscribeOptions{
		Filters:  []string{topic},
		Seen:     client.At(ack.Seq),
		SeenWait: 30 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	for m, err := range sub.ToCaughtUp(t.Context()) {
		if err != nil || m.Seq != ack.Seq {
			t.Errorf("read %d, %v; published %d", m.Seq, err, ack.Seq)
		}
		return
	}
	t.Errorf("nothing read at %s", topic)
}

func TestPortInUseLeavesNothing(t *testing.T) {
	first := start(t)
	waitReady(t, first)
	for _, key := range []string{"listen.client", "listen.http"} {
		_, err := Start(Options{Config: loadConfig(t, key+"="+first.ClientAddr())})
		if !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", key, err)
		}
	}
	if _, err := Start(Options{Config: loadConfig(t, "listen.client=192.0.2.1:0")}); err == nil ||
		!strings.Contains(err.Error(), "CANTUS_LISTEN_CLIENT") {
		t.Errorf("an address of another machine: %v", err)
	}
}

// TestNotReady checks that WaitReady ends with ctx if the node finds no others.
func TestNotReady(t *testing.T) {
	d := start(t, "cluster.bootstrap_expect=3", "cluster.join=127.0.0.1:1")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := d.WaitReady(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("one node of three: %v", err)
	}
}

func TestReachable(t *testing.T) {
	for _, test := range []struct{ bound, advertise, raft, want string }{
		{"10.0.0.1:4790", "", "10.0.0.1:1", "10.0.0.1:4790"},
		{"0.0.0.0:4790", "", "10.0.0.2:1", "10.0.0.2:4790"},
		{"[::]:4790", "host.example", "0.0.0.0:1", "host.example:4790"},
		{"10.0.0.1:4790", "host.example", "10.0.0.1:1", "host.example:4790"},
	} {
		addr, err := net.ResolveTCPAddr("tcp", test.bound)
		if err != nil {
			t.Fatal(err)
		}
		c := &config.Config{Cluster: config.Cluster{Advertise: test.advertise},
			Listen: config.Listen{Raft: test.raft}}
		if got := reachable(c, addr); got != test.want {
			t.Errorf("bound %s, advertise %q: %s, want %s", test.bound, test.advertise, got,
				test.want)
		}
	}
}

// TestEveryKeyHasAnEffect checks that every configuration key changes some option.
func TestEveryKeyHasAnEffect(t *testing.T) {
	different := map[string]string{
		"node.name":                    "x",
		"node.data":                    "/x",
		"node.replica":                 "true",
		"node.on_damage":               "refuse",
		"cluster.name":                 "x",
		"cluster.bootstrap_expect":     "3",
		"cluster.join":                 "x:1",
		"cluster.advertise":            "x",
		"cluster.stabilization":        "1s",
		"cluster.cleanup_dead_after":   "1h",
		"cluster.gossip_key":           "MDEyMzQ1Njc4OWFiY2RlZg==",
		"listen.raft":                  "127.0.0.1:7",
		"listen.gossip":                "127.0.0.1:8",
		"tip.size":                     "65MiB",
		"tip.index":                    "off",
		"tip.chunk":                    "8MiB",
		"log.codec":                    "zstd",
		"log.min_free":                 "1GiB",
		"log.snapshot_bytes":           "1MiB",
		"log.keep_bytes":               "2MiB",
		"publish.max_inflight":         "3MiB",
		"publish.entries_inflight":     "3",
		"publish.wait":                 "1s",
		"limits.topics":                "5",
		"limits.producers":             "6",
		"limits.connections":           "7",
		"limits.connection_inflight":   "2MiB",
		"limits.subscriptions":         "8",
		"limits.event_streams":         "9",
		"limits.match_cache":           "2MiB",
		"raft.heartbeat_timeout":       "700ms",
		"raft.election_timeout":        "2s",
		"raft.lease_timeout":           "200ms",
		"raft.commit_timeout":          "7ms",
		"raft.stall_limit":             "9s",
		"log.store":                    "bolt",
		"log.dir":                      "/fast",
		"http.hosts":                   "broker.example",
		"http.pprof":                   "true",
		"history.window_bytes":         "1MiB",
		"history.window_age":           "1m",
		"history.plan_windows":         "0",
		"history.in_place_windows":     "0",
		"history.stores_per_partition": "9",
		"history.rewrite_rate":         "0",
		"history.scrub_interval":       "1h",
		"history.scrub_rate":           "0",
		"plan.weigh_reads":             "true",
		"retention.age":                "1h",
		"retention.bytes":              "1GiB",
		"retention.count":              "1M",
	}
	elsewhere := map[string]bool{
		"listen.client": true, "listen.http": true, // used by Start
		"logging.level": true, "logging.json": true, // used by the command
	}
	options := func(set ...string) string {
		fixed := []string{"node.data=/d", "cluster.join=y:1", "raft.election_timeout=5s"}
		o := Options{Config: loadConfig(t, append(fixed, set...)...)}
		http := httpOptions(Options{Config: o.Config, Logger: nullLogger}, nil, nil)
		http.Config = nil // contains every key anyway
		cl, history := clusterOptions(&o.Config.Config, Options{Logger: nullLogger}, nil), "none"
		if h := cl.Stream.History; h != nil {
			// a pointer would print as its address
			history, cl.Stream.History = fmt.Sprintf("%+v", *h), nil
		}
		return fmt.Sprintf("%+v %+v %+v %+v", cl, history,
			transportOptions(&o.Config.Config, nil, nullLogger, nil), http)
	}
	plain := options()
	for _, key := range config.Keys() {
		if elsewhere[key.Path] {
			continue
		}
		value, ok := different[key.Path]
		if !ok {
			t.Errorf("%s: add a value that differs from the default to this test", key.Path)
			continue
		}
		if options(key.Path+"="+value) == plain {
			t.Errorf("%s=%s changes no option", key.Path, value)
		}
	}
}

// TestRemovedNodeClosesConnections checks that the clients of a removed node continue on other
// nodes, and that it accepts no new ones.
func TestRemovedNodeClosesConnections(t *testing.T) {
	join := freeAddrs(t, 3)
	var nodes []*Daemon
	var servers []string
	for _, gossip := range join {
		d := start(t, "listen.gossip="+gossip, "cluster.bootstrap_expect=3",
			"cluster.join="+strings.Join(join, ","))
		nodes, servers = append(nodes, d), append(servers, d.ClientAddr())
	}
	for _, d := range nodes {
		waitReady(t, d)
	}
	gone := nodes[0]
	c, err := client.Connect(t.Context(), client.Options{Servers: servers[:1]})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	sub, err := c.Subscribe(t.Context(),
		client.SubscribeOptions{Filters: []string{"**"}, From: client.First(), Node: gone.NodeID()})
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	remove(t, gone, nodes...)
	publishAndRead(t, nodes[1], "app/after")
	for m, err := range sub.Messages(ctx) {
		if err != nil || m.Topic != "app/after" {
			t.Errorf("the reader of the removed node got %v, %v", m, err)
		}
		break
	}
	waitClientPortClosed(t, gone)
}
