package config

import (
	"encoding/base64"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// problem is one rule that a configuration breaks.
type problem struct{ path, text string }

// problems checks the rules that the syntax of a single value does not cover.
func (c *Config) problems() []problem {
	v := &validator{}
	v.node(c)
	v.cluster(c)
	v.listen(c)
	v.tip(c.Tip)
	v.publish(c.Publish)
	v.history(c.History)
	age := c.Retention.Age.Std()
	v.check(age == 0 || age >= time.Second, "retention.age", "must be 0s (no limit) or at least 1s")
	v.limits(c.Limits)
	v.raft(c.Raft)
	v.http(c.HTTP)
	return v.list
}

type validator struct{ list []problem }

// check adds a problem with the value of the key at path unless ok.
func (v *validator) check(ok bool, path, format string, args ...any) {
	if !ok {
		v.list = append(v.list, problem{path, fmt.Sprintf(format, args...)})
	}
}

func (v *validator) node(c *Config) {
	v.check(c.Node.Data != "", "node.data", "must not be empty")
}

func (v *validator) cluster(c *Config) {
	v.check(c.Cluster.Name != "", "cluster.name", "must not be empty")
	const maxVoters = 9
	v.check(c.Cluster.BootstrapExpect <= maxVoters, "cluster.bootstrap_expect",
		"must be at most %d", maxVoters)
	if len(c.Cluster.Join) == 0 {
		v.check(!c.Node.Replica, "cluster.join", "must name a node, because node.replica is true")
		v.check(c.Node.Replica || c.Cluster.BootstrapExpect == 1, "cluster.join",
			"must name another node, because cluster.bootstrap_expect is not 1")
	}
	for _, addr := range c.Cluster.Join {
		v.address("cluster.join", addr, false)
	}
	if key := c.Cluster.GossipKey; key != "" {
		b, err := base64.StdEncoding.DecodeString(key)
		v.check(err == nil && (len(b) == 16 || len(b) == 24 || len(b) == 32), "cluster.gossip_key",
			"must be 16, 24 or 32 bytes in base64: make one with \"openssl rand -base64 32\"")
	}
}

func (v *validator) listen(c *Config) {
	seen := map[string]string{}
	for _, l := range []struct {
		path, addr string
		peers      bool // only other nodes connect to it
	}{
		{"listen.client", c.Listen.Client, false},
		{"listen.http", c.Listen.HTTP, false},
		{"listen.raft", c.Listen.Raft, true},
		{"listen.gossip", c.Listen.Gossip, true},
	} {
		if !v.address(l.path, l.addr, true) {
			continue
		}
		host, port, _ := net.SplitHostPort(l.addr)
		known := c.Cluster.Advertise != "" || len(c.Cluster.Join) > 0 // package daemon looks there
		v.check(!l.peers || known || !IsWildcard(host), l.path,
			"%q is all addresses of the host: set cluster.advertise to the one that other nodes "+
				"should use", l.addr)
		if port != "0" {
			other, taken := seen[l.addr]
			v.check(!taken, l.path, "%q is already the address of %s", l.addr, other)
			seen[l.addr] = l.path
		}
	}
}

// IsWildcard reports whether a listen host stands for all addresses of the machine.
func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// address reports whether addr is host:port, and adds a problem if not. Only addresses to listen on
// may have port 0 or no host.
func (v *validator) address(path, addr string, listen bool) bool {
	host, port, err := net.SplitHostPort(addr)
	n, portErr := strconv.ParseUint(port, 10, 16)
	ok := err == nil && portErr == nil && (listen || n != 0 && host != "")
	v.check(ok, path, "%q is not host:port, as in 127.0.0.1:4790", addr)
	return ok
}

func (v *validator) http(h HTTP) {
	for _, name := range h.Hosts {
		v.check(name == "*" || name != "" && !strings.ContainsAny(name, ":/*"), "http.hosts",
			"%q is not a name such as cantus.example.com, without scheme, port or wildcard", name)
	}
}

func (v *validator) tip(t Tip) {
	v.check(t.Size >= 4<<20, "tip.size", "must be at least 4MiB")
	// the largest batch must fit into a chunk
	v.check(t.Chunk >= 2<<20 && t.Chunk <= 1<<30, "tip.chunk", "must be between 2MiB and 1GiB")
}

func (v *validator) publish(p Publish) {
	v.check(p.MaxInflight >= 2<<20, "publish.max_inflight",
		"must be at least 2MiB, so that the largest message fits")
	v.check(p.EntriesInflight >= 1 && p.EntriesInflight <= 64, "publish.entries_inflight",
		"must be between 1 and 64")
}

func (v *validator) history(h History) {
	v.check(h.WindowBytes >= 4<<10 && h.WindowBytes <= 4<<30, "history.window_bytes",
		"must be between 4KiB and 4GiB")
	v.check(h.WindowAge.Std() >= time.Second, "history.window_age", "must be at least 1s")
	v.check(h.PlanWindows <= 1<<20, "history.plan_windows", "must be at most 1048576")
	v.check(h.InPlaceWindows <= 4096, "history.in_place_windows", "must be at most 4096")
	v.check(h.StoresPerPartition >= 1 && h.StoresPerPartition <= 1024,
		"history.stores_per_partition", "must be between 1 and 1024")
}

func (v *validator) limits(l Limits) {
	for _, limit := range []struct {
		path  string
		value Count
		most  Count
	}{
		{"limits.topics", l.Topics, 16_000_000},
		{"limits.producers", l.Producers, 1 << 30},
		{"limits.connections", l.Connections, 1 << 20},
		{"limits.subscriptions", l.Subscriptions, 1 << 20},
		{"limits.event_streams", l.EventStreams, 1 << 20},
	} {
		v.check(limit.value >= 1 && limit.value <= limit.most, limit.path,
			"must be between 1 and %d", limit.most)
	}
	v.check(l.ConnectionInflight >= 1<<20 && l.ConnectionInflight <= 1<<30,
		"limits.connection_inflight", "must be between 1MiB and 1GiB")
	v.check(l.MatchCache >= 1<<20 && l.MatchCache <= 64<<30, "limits.match_cache",
		"must be between 1MiB and 64GiB")
}

func (v *validator) raft(r Raft) {
	for _, t := range []struct {
		path  string
		value Duration
		least time.Duration
	}{
		{"raft.heartbeat_timeout", r.HeartbeatTimeout, 50 * time.Millisecond},
		{"raft.election_timeout", r.ElectionTimeout, 50 * time.Millisecond},
		{"raft.lease_timeout", r.LeaseTimeout, 50 * time.Millisecond},
		{"raft.commit_timeout", r.CommitTimeout, time.Millisecond},
		{"raft.stall_limit", r.StallLimit, time.Second},
	} {
		v.check(t.value.Std() >= t.least, t.path, "must be at least %s", t.least)
	}
	v.check(r.LeaseTimeout <= r.HeartbeatTimeout, "raft.lease_timeout",
		"must not exceed raft.heartbeat_timeout: an old leader could still lead after an election")
	v.check(r.ElectionTimeout >= r.HeartbeatTimeout, "raft.election_timeout",
		"must be at least raft.heartbeat_timeout")
}
