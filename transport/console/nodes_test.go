package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cmd/cantus/daemon"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/internal/loopback"
	"github.com/cantus-bus/cantus/internal/must"
)

// node is a node of a test.
type node struct {
	t                          testing.TB
	client, http, raft, gossip string // addresses
	env                        []string
	process                    *launch.Process // nil if it runs in this process
}

func newNode(t testing.TB, name string, env ...string) *node {
	a, err := loopback.Addrs(4)
	must.Do(t, err)
	return &node{t: t, client: a[0], http: a[1], raft: a[2], gossip: a[3], env: append([]string{
		"CANTUS_NODE_NAME=" + name, "CANTUS_NODE_DATA=" + t.TempDir(), "CANTUS_TIP_SIZE=64MiB",
		"CANTUS_LISTEN_CLIENT=" + a[0], "CANTUS_LISTEN_HTTP=" + a[1], "CANTUS_LISTEN_RAFT=" + a[2],
		"CANTUS_LISTEN_GOSSIP=" + a[3]}, env...)}
}

// startNode starts a cluster of one node in this process.
func startNode(t testing.TB, env ...string) *node {
	n := newNode(t, "a", append(env, "CANTUS_CLUSTER_BOOTSTRAP_EXPECT=1")...)
	loaded, err := config.Load(config.Inputs{Environ: n.env})
	must.Do(t, err)
	d, err := daemon.Start(daemon.Options{Config: loaded, Version: "test"})
	must.Do(t, err)
	t.Cleanup(func() { must.Do(t, d.Shutdown(context.Background())) })
	must.Do(t, d.WaitReady(t.Context()))
	return n
}

// startCluster starts the nodes a, b and c as processes, and waits until they are healthy.
func startCluster(t testing.TB, binary string, env ...string) (nodes []*node) {
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, newNode(t, name, append(env, "CANTUS_CLUSTER_BOOTSTRAP_EXPECT=3")...))
	}
	for _, n := range nodes {
		n.env = append(n.env, "CANTUS_CLUSTER_JOIN="+nodes[0].gossip+","+nodes[1].gossip)
		n.run(binary)
	}
	for _, n := range nodes {
		_, err := n.process.WaitReady(t.Context())
		must.Do(t, err)
	}
	must.Eventually(t, "a healthy cluster", func() bool { return nodes[0].status().Healthy })
	return nodes
}

// run starts the node as a process.
func (n *node) run(binary string) {
	log := filepath.Join(n.t.TempDir(), "log")
	cmd := exec.Command(binary, "serve", "--config", os.DevNull)
	p, err := launch.Start(cmd, launch.Options{Env: n.env, Log: log})
	must.Do(n.t, err)
	n.process = p
	n.t.Cleanup(func() { p.End(syscall.SIGKILL) })
}

func (n *node) url(path string) string { return "http://" + n.http + path }

// call returns the status and the body of an answer of the API. A request with a body is a POST.
func (n *node) call(path, body string) (int, string) {
	n.t.Helper()
	r, err := http.NewRequest("GET", n.url(path), strings.NewReader(body))
	must.Do(n.t, err)
	if r.Close = true; body != "" {
		r.Method = "POST"
	}
	answer, err := http.DefaultClient.Do(r)
	must.Do(n.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must.Do(n.t, err)
	return answer.StatusCode, string(text)
}

// has ends the test unless the answer of the API has a text.
func (n *node) has(path, want string) {
	n.t.Helper()
	if _, got := n.call(path, ""); !strings.Contains(got, want) {
		n.t.Fatalf("%s lacks %s: %.500s", path, want, got)
	}
}

func (n *node) status() (s report.Status) {
	_, text := n.call("/v1/status", "")
	must.Do(n.t, json.Unmarshal([]byte(text), &s))
	return s
}

func (n *node) connect() *client.Client {
	c, err := client.Connect(n.t.Context(), client.Options{Servers: []string{n.client}})
	must.Do(n.t, err)
	n.t.Cleanup(func() { c.Close() })
	return c
}

// fill publishes count messages, and waits until they are acknowledged.
func (n *node) fill(count int, message func(i int) (topic, payload string)) {
	ctx := n.t.Context()
	p, err := n.connect().Producer(ctx, client.ProducerOptions{})
	must.Do(n.t, err)
	for i := range count {
		topic, payload := message(i)
		if err := p.Publish(ctx, topic, []byte(payload)); err != nil {
			n.t.Fatal(err)
		}
	}
	must.Do(n.t, p.Close(ctx))
}

// order is a message for fill.
func order(i int) (topic, payload string) {
	return fmt.Sprintf("shop/%s/orders", []string{"berlin", "paris"}[i%2]),
		fmt.Sprintf(`{"order":{"id":%d},"note":"number %d."}`, 1<<53+i, i)
}

// addReaders gives a stream of orders a subscription, the processor "totals" at its end, and the
// group "packers" with two dead letters.
func (n *node) addReaders() {
	ctx, c, filters := n.t.Context(), n.connect(), []string{"shop/**"}
	_, err := c.Subscribe(ctx, client.SubscribeOptions{Filters: filters})
	must.Do(n.t, err)
	p, err := c.Processor(ctx, "totals",
		client.ProcessorOptions{Filters: filters, From: client.Now()})
	must.Do(n.t, err)
	must.Do(n.t, p.Close(ctx))
	m, err := c.Join(ctx, "packers", client.GroupOptions{Filters: filters})
	must.Do(n.t, err)
	for dead := 0; dead < 2; {
		jobs, err := m.Fetch(ctx, 1, time.Second)
		must.Do(n.t, err)
		for _, job := range jobs {
			must.Do(n.t, job.Term(ctx, "<b>out of stock</b>"))
			dead++
		}
	}
	must.Do(n.t, m.Leave(ctx))
}

// idIfUp returns the id of the node, or "" if it does not listen yet.
func (n *node) idIfUp() string {
	conn, err := net.Dial("tcp", n.http)
	if err != nil {
		return ""
	}
	conn.Close()
	return n.status().NodeID
}
