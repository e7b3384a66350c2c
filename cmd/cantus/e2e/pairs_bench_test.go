package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/launch"
)

// BenchmarkPairs compares this build with the binary whose absolute path is CANTUS_E2E_BEFORE. Each
// has three nodes and uses its own client. Both work at the same time, so that a noisy machine
// slows them alike. The figures are CPU times of nodes and client, as this build over the other:
// the median of the rounds, and its standard error. Run it with -benchtime 40x -timeout 0.
func BenchmarkPairs(b *testing.B) {
	before := os.Getenv("CANTUS_E2E_BEFORE")
	if before == "" {
		b.Skip("CANTUS_E2E_BEFORE names no binary")
	}
	binaries, f := [2]string{nodeBinary(b), before}, figures{}
	for b.Loop() {
		var pair [2]*trio
		first := rand.N(2)
		for place, i := range []int{first, 1 - first} {
			pair[i] = startTrio(b, binaries[i], 23100+place*100)
		}
		runPair(b, pair, "bench", "publish", "--msgs", "100000") // waits for the leader
		f.add("publish", runPair(b, pair, "bench", "publish", "--msgs", "2000000"))
		runPair(b, pair, "bench", "recover", "**", "--readers", "4") // until history is rewritten
		f.add("read", runPair(b, pair, "bench", "recover", "**", "--readers", "16"))
		pair[0].stop(b)
		pair[1].stop(b)
	}
	for name, ratios := range f {
		b.Logf("%s: %.3f", name, ratios)
		median, squares := percentile(ratios, 50), 0.0
		for _, r := range ratios {
			squares += (r - median) * (r - median)
		}
		b.ReportMetric(median, name+"-ratio")
		// The error of a median is 1.25 times that of a mean.
		b.ReportMetric(1.25*math.Sqrt(squares)/float64(len(ratios)), name+"-error")
	}
}

// runPair runs a command against both clusters at once, and returns the ratio of their CPU times.
func runPair(b *testing.B, pair [2]*trio, args ...string) float64 {
	var spent [2]time.Duration
	var commands [2]*exec.Cmd
	for i, t := range pair {
		spent[i] = -t.cpuTime(b)
		commands[i] = exec.Command(t.binary, append(args, "--server", t.addr)...)
		commands[i].Stderr = os.Stderr
		launch.Prepare(commands[i])
		noError(b, commands[i].Start())
	}
	for _, c := range commands {
		noError(b, c.Wait())
	}
	time.Sleep(time.Second) // the nodes finish their windows
	for i, c := range commands {
		spent[i] += pair[i].cpuTime(b) + c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	}
	return float64(spent[0]) / float64(spent[1])
}

// trio is a cluster of three processes.
type trio struct {
	binary, dir, addr string
	nodes             []*launch.Process
}

// startTrio starts a cluster on the 30 ports from port on.
func startTrio(b *testing.B, binary string, port int) *trio {
	at := func(offset int) string { return fmt.Sprint("127.0.0.1:", port+offset) }
	t := &trio{binary: binary, dir: b.TempDir(), addr: at(0)}
	for i := range 3 {
		data := filepath.Join(t.dir, fmt.Sprint(i))
		serve := exec.Command(binary, "serve", "--config", os.DevNull)
		p, err := launch.Start(serve, launch.Options{Log: data + ".log",
			Env: []string{fmt.Sprint("CANTUS_NODE_NAME=n", i), "CANTUS_NODE_DATA=" + data,
				"CANTUS_CLUSTER_NAME=pairs", "CANTUS_CLUSTER_BOOTSTRAP_EXPECT=3",
				"CANTUS_CLUSTER_JOIN=" + at(3), "CANTUS_TIP_SIZE=128MiB",
				"CANTUS_LISTEN_CLIENT=" + at(10*i), "CANTUS_LISTEN_HTTP=" + at(10*i+1),
				"CANTUS_LISTEN_RAFT=" + at(10*i+2), "CANTUS_LISTEN_GOSSIP=" + at(10*i+3)}})
		noError(b, err)
		b.Cleanup(func() { p.End(syscall.SIGKILL) })
		t.nodes = append(t.nodes, p)
	}
	for _, p := range t.nodes {
		_, err := p.WaitReady(b.Context())
		noError(b, err)
	}
	return t
}

func (t *trio) cpuTime(b *testing.B) (sum time.Duration) {
	for _, p := range t.nodes {
		sum += cpuTime(b, p)
	}
	return sum
}

func (t *trio) stop(b *testing.B) {
	for _, p := range t.nodes {
		p.End(syscall.SIGKILL)
	}
	noError(b, os.RemoveAll(t.dir))
}
