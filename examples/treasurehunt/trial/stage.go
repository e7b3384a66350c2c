package trial

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cantus-bus/cantus/internal/loopback"
)

const (
	nodes = 3
	// perGateway is the most viewers of a gateway. Many machines let a process open 20,000 files.
	perGateway = 19_000
)

// stage is the processes of a trial.
type stage struct {
	servers                 []string
	worker, board           *process
	nodes, gateways, crowds []*process
}

func (s *stage) all() []*process {
	return slices.Concat(s.crowds, s.gateways, []*process{s.worker, s.board}, s.nodes)
}

// newStage configures the processes, with free ports of loopback and data in a folder.
func newStage(o Options, dir string) (*stage, error) {
	gateways := max(1, (o.Viewers+perGateway-1)/perGateway)
	free, err := loopback.Addrs(5*nodes + 4 + 4*gateways)
	if err != nil {
		return nil, err
	}
	take := func() (addr string) {
		addr, free = free[0], free[1:]
		return addr
	}
	s := &stage{servers: o.Servers}
	if len(s.servers) == 0 {
		s.addNodes(dir, take)
	}
	part := func(name string, listen []string, args ...string) *process {
		return &process{name: name, addr: listen[0], debug: take(), args: append(args,
			"--servers", strings.Join(s.servers, ","), "--listen", strings.Join(listen, ","))}
	}
	s.worker = part("worker", []string{take()}, "ingest", "--players", strconv.Itoa(o.Load.Players))
	s.board = part("board", []string{take()}, "board")
	if o.KillParts {
		s.board.args = append(s.board.args, "--checkpoint", (o.Load.For / 8).String())
	}
	for i := range gateways {
		// With one port, the system would search long for the last free ports of the clients.
		listen := []string{take(), take()}
		if i == 0 {
			listen[0] = cmp.Or(o.Listen, listen[0])
		}
		s.gateways = append(s.gateways,
			part(fmt.Sprint("gateway-", i+1), listen, "gateway", "--board", s.board.addr))
		if first, end := o.Viewers*i/gateways, o.Viewers*(i+1)/gateways; first < end {
			s.crowds = append(s.crowds, &process{name: fmt.Sprint("viewers-", i+1), debug: take(),
				args: []string{"viewers", "--gateways", strings.Join(listen, ","),
					"--first", strconv.Itoa(first), "--viewers", strconv.Itoa(end - first),
					"--spectators", strconv.Itoa(o.Spectators),
					"--players", strconv.Itoa(o.Load.Players)}})
		}
	}
	return s, nil
}

func (s *stage) addNodes(dir string, take func() string) {
	gossip := []string{take(), take(), take()}
	for i := range nodes {
		p := &process{name: "node-" + string(rune('a'+i)), args: []string{"node"}, addr: take(),
			debug: take()}
		p.env = []string{
			"CANTUS_NODE_NAME=" + p.name,
			"CANTUS_NODE_DATA=" + filepath.Join(dir, p.name),
			"CANTUS_CLUSTER_BOOTSTRAP_EXPECT=" + strconv.Itoa(nodes),
			"CANTUS_CLUSTER_JOIN=" + strings.Join(gossip, ","),
			"CANTUS_LISTEN_CLIENT=" + p.addr,
			"CANTUS_LISTEN_HTTP=" + take(),
			"CANTUS_LISTEN_RAFT=" + take(),
			"CANTUS_LISTEN_GOSSIP=" + gossip[i],
			// Shorter than the defaults, because there is no network between the nodes.
			"CANTUS_RAFT_HEARTBEAT_TIMEOUT=500ms",
			"CANTUS_RAFT_ELECTION_TIMEOUT=500ms",
			"CANTUS_RAFT_LEASE_TIMEOUT=500ms",
		}
		s.nodes, s.servers = append(s.nodes, p), append(s.servers, p.addr)
	}
}
