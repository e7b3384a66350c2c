package cluster

import (
	"context"
	"errors"
	flags "flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/jepsen/check"
	trace "github.com/cantus-bus/cantus/jepsen/history"
)

var (
	simRuns = flags.Int("sim.runs", 6, "simulated runs of TestSimulation")
	simTime = flags.Duration("sim.time", 10*time.Second,
		"virtual time with faults in each run of TestSimulation")
	simSeed     = flags.Uint64("sim.seed", 0, "seed of the first run; 0: taken from the clock")
	simSameSeed = flags.Bool("sim.same", false, "all runs of TestSimulation have the same seed")
)

const (
	simQuietEnd = time.Second // virtual time without faults before the end
	simPause    = 100 * time.Millisecond
	simPatience = 60 * time.Second // virtual time in which all nodes must then be equal
	// simProbe is longer, in virtual time, than gossip waits for the answer of a node that has
	// ended.
	simProbe    = time.Minute
	simManyRuns = 1000 // in so many runs each kind of fault and event must happen
)

// TestSimulation runs clusters of whole nodes in virtual time, on a network and disks that fail,
// and checks what their clients saw. A seed determines the faults of a run, but not the order in
// which goroutines run. So a run with the same seed does not always fail in the same way.
func TestSimulation(t *testing.T) {
	seed := *simSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	var (
		mu    sync.Mutex
		total check.Counts
		seen  = simCounts{}
	)
	t.Run("runs", func(t *testing.T) {
		workers := runtime.GOMAXPROCS(0)
		for w := range workers {
			t.Run(fmt.Sprint("worker ", w), func(t *testing.T) {
				t.Parallel()
				for i := w; i < *simRuns && !t.Failed(); i += workers {
					run := simulateOne(t, simSeedOf(seed, i))
					mu.Lock()
					total.Published += run.Published
					total.Refused += run.Refused
					total.Unknown += run.Unknown
					total.Deliveries += run.Deliveries
					total.Readers += run.Readers
					total.Reads += run.Reads
					total.Faults += run.Faults
					total.Duration += run.Duration
					for name, n := range run.seen {
						seen[name] += n
					}
					mu.Unlock()
				}
			})
		}
	})
	t.Logf("seeds %d to %d: %s\n%s", seed, simSeedOf(seed, *simRuns-1), total, seen)
	if missing := seen.missing(); len(missing) > 0 && *simRuns >= simManyRuns && !*simSameSeed &&
		!t.Failed() {
		t.Errorf("in %d runs this never happened, so they did not test it: %s",
			*simRuns, strings.Join(missing, ", "))
	}
}

// simSeedOf returns the seed of a run.
func simSeedOf(first uint64, run int) uint64 {
	if *simSameSeed {
		return first
	}
	return first + uint64(run)
}

// simRun is the result of a run.
type simRun struct {
	check.Counts
	seen simCounts
}

// simulateOne makes one run and fails the test if the cluster broke a promise.
func simulateOne(t *testing.T, seed uint64) simRun {
	var c *simCluster
	r, errs, list := simulate(t, seed, func(made *simCluster) { c = made })
	if !r.OK() || len(errs) > 0 || t.Failed() {
		writeReport(t, seed, list)
		t.Fatalf("seed %d\n%s\nand %v\nto repeat the faults 20 times: go test -run '^TestSimulation$' ./cluster -v -sim.same -sim.runs 20 -sim.seed %d -sim.time %v",
			seed, r.String(), errs, seed, *simTime)
	}
	if testing.Verbose() && *simRuns == 1 {
		writeReport(t, seed, list)
		t.Log(r.String())
	}
	return simRun{r.Counts, c.seen}
}

// TestSimulationFindsSkippedSyncs checks that the simulation can find a fault: disks that report
// success before a write is durable lose acknowledged messages when all machines lose power.
func TestSimulationFindsSkippedSyncs(t *testing.T) {
	for i := range uint64(50) {
		seed := 2*i + 1 // the members do not change
		r, errs, _ := simulate(t, seed, func(c *simCluster) {
			c.limit, c.schedule = 12*time.Second, nil
			for at := 3 * time.Second; at < c.limit; at += 3 * time.Second {
				c.schedule = append(c.schedule, simFault{at: at, kind: simKindOf(simCutOfAll)})
			}
			for _, n := range c.nodes {
				n.disk.skips = true
			}
		})
		if !r.OK() || len(errs) > 0 {
			t.Logf("seed %d: %v, and %v", seed, r.Broken(), errs)
			return
		}
	}
	t.Error("no run has shown the fault")
}

// TestFailedBootstrapIsNotRepeated checks that a node that cannot store its first configuration
// fails, instead of trying again without a pause.
func TestFailedBootstrapIsNotRepeated(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		c := newSimCluster(t, 0, 1)
		n := c.nodes[0]
		n.disk.broken = errors.New("input/output error")
		n.host = c.net.boot(n.ip)
		node, err := Open(n.options())
		if err != nil {
			t.Fatal(err)
		}
		<-node.Failed()
		time.Sleep(10 * time.Second) // ends at once, unless a goroutine loops without a pause
		if err := node.Crash(); err != nil {
			t.Log(err)
		}
	})
}

// TestLostBootstrapIsNotRepeated starts founders that have already voted, and so cannot store a
// first configuration. They must wait for the entries of a leader, instead of trying again without
// a pause.
func TestLostBootstrapIsNotRepeated(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		c := newSimCluster(t, 1, simFounders)
		for _, n := range c.nodes {
			if err := n.disk.open().SetUint64([]byte("CurrentTerm"), 1); err != nil {
				t.Fatal(err)
			}
		}
		c.start()
		time.Sleep(10 * time.Second) // ends at once, unless a goroutine loops without a pause
		for _, n := range c.nodes {
			if p := n.process(); p == nil || p.node.ClusterID() == "" ||
				p.node.raft.LastIndex() > 0 {
				t.Errorf("%s did not try to start a cluster, or has entries", n.name)
			}
		}
		c.end()
		if len(c.errs) > 0 {
			t.Error(c.errs)
		}
	})
}

// simulate makes one run. It returns the report about what clients saw, other errors, and the
// history of the run.
func simulate(t *testing.T, seed uint64, change func(*simCluster)) (r check.Report, errs []error,
	list []trace.Event) {
	t.Helper()
	bubble.Test(t, fmt.Sprintf("simulation with seed %d", seed), func(t *testing.T) {
		c := newSimCluster(t, seed, simFounders)
		if change != nil {
			change(c)
		}
		c.start()
		c.run(seed)
		var err error
		r, err = check.All(&trace.Memory{Head: simHeader(seed), List: c.list})
		if err != nil {
			t.Error(err)
		}
		errs, list = c.errs, c.list
	}, stuckTransfer...)
	return r, errs, list
}

func simHeader(seed uint64) trace.Header {
	return trace.Header{Seed: seed, Workload: "simulation", Nemeses: []string{"random faults"},
		Linearizable: []string{"reg/**"}, Processors: simProcessors(seed), Groups: simGroups(seed)}
}

// run lets clients work while faults happen, then ends all faults and waits until all nodes have
// the same state.
func (c *simCluster) run(seed uint64) {
	publishing, stopPublishing := context.WithCancel(context.Background())
	reading, stopReading := context.WithCancel(context.Background())
	var publishers, running sync.WaitGroup
	for i := range 4 {
		p := c.newPublisher(i, seed)
		publishers.Go(func() { p.run(publishing) })
	}
	for i := range 3 {
		r := &simRegister{p: c.newPublisher(10+i, seed),
			rng: rand.New(rand.NewPCG(seed, uint64(300+i)))}
		publishers.Go(func() { r.run(publishing) })
	}
	publishers.Go(func() { c.rewindGroup(publishing, seed) })
	finishProcessors := c.startProcessors(publishing, seed)
	finishGroups := c.startGroups(publishing, seed)
	var readers []*simReader
	for i, filters := range []string{"**", "**", "app/**", "app/b,other/**", "none/**"} {
		r := c.newReader(i, seed, strings.Split(filters, ",")...)
		readers = append(readers, r)
		running.Go(func() { r.run(reading) })
	}
	running.Go(func() { c.scan(reading, seed) })
	c.nemesis(c.schedule, c.limit)
	time.Sleep(simQuietEnd)
	stopPublishing()
	publishers.Wait()
	finishProcessors()
	finishGroups()
	v := c.settle(simPatience)
	c.record(v)
	time.Sleep(simPause)
	close(c.quiet)
	for _, r := range readers {
		for end := time.Now().Add(simPatience); r.after.Load() < v.Nodes[0].Seq &&
			time.Now().Before(end); {
			time.Sleep(simPause)
		}
	}
	stopReading()
	running.Wait()
	c.record(&trace.End{At: c.now()})
	c.end()
}

// end closes all nodes.
func (c *simCluster) end() {
	var closing sync.WaitGroup
	for _, n := range c.nodes {
		closing.Go(func() { n.retire(false) })
	}
	closing.Wait()
	c.watching.Wait()
	time.Sleep(simProbe) // virtual time stops when this goroutine ends
}

// reportDir is where the histories of failed runs are stored. It is set before TestMain changes the
// temporary folder.
var reportDir = os.TempDir()

// writeReport stores the history of a run, for people.
func writeReport(t *testing.T, seed uint64, list []trace.Event) {
	w, err := trace.Create(fmt.Sprintf("%s/simulation-%d.jsonl", reportDir, seed),
		simHeader(seed))
	if err != nil {
		t.Error(err)
		return
	}
	for _, e := range list {
		if _, end := e.(*trace.End); !end {
			w.Write(e)
		}
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}
