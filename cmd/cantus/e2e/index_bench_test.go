package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/launch"
)

// The load of BenchmarkIndexBesidePublishing. Each reader repeatedly reads one partition from the
// first message until it has caught up.
const (
	indexKept    = 1_000_000       // messages in the tip at the start
	indexParts   = 100             // partitions
	indexRate    = 50_000          // messages published per second
	indexReaders = 100             // concurrent readers
	indexEvery   = 6 * time.Second // time between two reads of a reader
	indexFor     = 18 * time.Second
)

// BenchmarkIndexBesidePublishing compares a node with and without the index of the tip (tip.index).
// It measures the CPU time of the node, which is a separate process, under load. Run it with
// -benchtime 1x.
func BenchmarkIndexBesidePublishing(b *testing.B) {
	binary := nodeBinary(b)
	for _, index := range []string{"on", "off"} {
		b.Run("index="+index, func(b *testing.B) {
			for b.Loop() {
				measureIndex(b, binary, index)
			}
		})
	}
}

func measureIndex(b *testing.B, binary, index string) {
	p, addr := startNode(b, binary, "CANTUS_TIP_INDEX="+index)
	connect := client.Options{Servers: []string{addr}}
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	publish := load.PublishOptions{
		Connect:  connect,
		Clients:  2,
		Messages: indexKept,
		Size:     128,
		Topics:   indexParts * 1000,
		Payload:  dataset.Text,
	}
	if _, err := load.Publish(ctx, publish); err != nil {
		b.Fatal(err)
	}
	publish.Messages, publish.Rate = int64(indexRate*indexFor.Seconds()), indexRate
	var recoveries, read atomic.Uint64
	var readers sync.WaitGroup
	reading, stop := context.WithCancel(ctx)
	for i := range indexReaders {
		readers.Go(func() { recoverOften(b, reading, connect, i, &recoveries, &read) })
	}
	before := cpuTime(b, p)
	result, err := load.Publish(ctx, publish)
	used := cpuTime(b, p) - before
	stop()
	readers.Wait()
	if err != nil || result.Refused > 0 {
		b.Fatalf("publish: %v, %d refused", err, result.Refused)
	}
	b.ReportMetric(used.Seconds(), "cpu-s")
	b.ReportMetric(result.P99MS, "publish-p99-ms")
	b.ReportMetric(result.PerSecond, "publishes/s")
	b.ReportMetric(float64(recoveries.Load()), "recoveries")
	b.ReportMetric(float64(read.Load()), "messages-read")
	b.ReportMetric(0, "ns/op")
}

// recoverOften reads the partition of reader i every indexEvery until ctx ends. It counts the reads
// and the messages.
func recoverOften(b *testing.B, ctx context.Context, connect client.Options, i int,
	recoveries, read *atomic.Uint64) {
	pace := time.NewTicker(indexEvery)
	defer pace.Stop()
	filters := []string{fmt.Sprintf("bench/p%d/**", i%indexParts)}
	for {
		r, err := load.Read(ctx, load.ReadOptions{
			Connect:   connect,
			CaughtUp:  true,
			Subscribe: client.SubscribeOptions{Filters: filters, From: client.First()},
		})
		if ctx.Err() != nil {
			return
		}
		if err != nil || r.Messages < indexKept/indexParts {
			b.Errorf("reader %d: %d messages, %v", i, r.Messages, err)
			return
		}
		recoveries.Add(1)
		read.Add(r.Messages)
		select {
		case <-pace.C:
		case <-ctx.Done():
			return
		}
	}
}

// nodeBinary returns the binary that CANTUS_E2E_BINARY names, or builds one.
func nodeBinary(b *testing.B) string {
	if binary := os.Getenv("CANTUS_E2E_BINARY"); binary != "" {
		return binary
	}
	binary := filepath.Join(b.TempDir(), "cantus")
	if err := launch.Build(".", binary, ""); err != nil {
		b.Fatal(err)
	}
	return binary
}

// startNode starts a node in its own process. It returns the process and the client address.
func startNode(b *testing.B, binary string, env ...string) (*launch.Process, string) {
	env = append(env, "CANTUS_LISTEN_CLIENT=127.0.0.1:0", "CANTUS_LISTEN_HTTP=127.0.0.1:0",
		"CANTUS_LISTEN_RAFT=127.0.0.1:0", "CANTUS_LISTEN_GOSSIP=127.0.0.1:0")
	p, err := launch.Start(exec.Command(binary, "serve", "--dev"),
		launch.Options{Env: env, Log: filepath.Join(b.TempDir(), "node.log")})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { p.End(syscall.SIGTERM) })
	node, err := p.WaitReady(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	return p, node.Client
}

// cpuTime returns the CPU time of a process so far, user and system.
func cpuTime(b *testing.B, p *launch.Process) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
	if err != nil {
		b.Skipf("read the CPU time of the node: %v", err)
	}
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	var user, system int64
	if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err != nil {
		b.Fatal(err)
	}
	// the unit of this file is a hundredth of a second
	return time.Duration(user+system) * (time.Second / 100)
}
