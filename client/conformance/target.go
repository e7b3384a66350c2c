package conformance

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/must"
)

// timeout limits each wait for something that must happen.
const timeout = 2 * time.Minute

// Target is a running server or cluster. All tests share it, and each of them uses its own topics.
// A nil function means that the target does not support it; the tests that need it are skipped.
type Target struct {
	// Options are the options of a client for the target.
	Options client.Options
	// Trim removes the messages below seq, as retention does.
	Trim func(seq uint64)
	// MoveLeader makes another node the leader and returns when it is.
	MoveLeader func()
	// Backup makes a backup. The returned function replaces the cluster with one that was restored
	// from the backup, at the same addresses.
	Backup func() (restore func())
	// Replace replaces the cluster with a new one that has an empty stream, at the same addresses.
	Replace func()
	// DamageStates changes a byte in every copy of each checkpoint that is a file.
	DamageStates func()
	// NoGroups means that the target does not serve groups of workers.
	NoGroups bool
}

// Run runs all tests against one target.
func Run(t *testing.T, start func(t *testing.T) Target) {
	target := start(t)
	if !target.NoGroups {
		runGroups(t, target)
	}
	for _, c := range []struct {
		name string
		test func(*env)
	}{
		{"PublishAndRead", publishAndRead},
		{"Pipelined", pipelined},
		{"Headers", headers},
		{"Starts", starts},
		{"FilterUnion", filterUnion},
		{"ManySubscriptions", manySubscriptions},
		{"SlowReader", slowReader},
		{"LargeMessages", largeMessages},
		{"CaughtUp", caughtUp},
		{"Progress", progress},
		{"ResumeAtEveryPosition", resumeAtEveryPosition},
		{"ResumeAfterLostConnection", resumeAfterLostConnection},
		{"MinSeq", minSeq},
		{"Atomic", atomicBatches},
		{"Preconditions", preconditions},
		{"ExactlyOnceOverLostConnections", exactlyOnce},
		{"Fencing", fencing},
		{"NamedProducer", namedProducer},
		{"BadTopics", badTopics},
		{"BadFilters", badFilters},
		{"TooLarge", tooLarge},
		{"WrongCluster", wrongCluster},
		{"Get", get},
		{"GetMissing", getMissing},
		{"GetWaits", getWaits},
		{"GetAfterLostConnection", getAfterLostConnection},
		{"Snapshots", snapshots},
		{"TakeOver", takeOver},
		{"ProcessOverLostConnections", processOverLostConnections},
		{"ProcessOverLeaderChanges", processOverLeaderChanges},
		{"EmptySpan", emptySpan},
		{"ProcessFrom", processFrom},
		{"ChangedFilters", changedFilters},
		{"OutputTooLarge", outputTooLarge},
		{"SpanNotCommitted", spanNotCommitted},
		{"PostponedSpans", postponedSpans},
		{"UnknownProcessor", unknownProcessor},
		{"SmallCheckpoints", smallCheckpoints},
		{"LargeCheckpoint", largeCheckpoint},
		{"DamagedCheckpoint", damagedCheckpoint},
		{"RefusedCheckpoints", refusedCheckpoints},
		{"ChoiceOfCheckpoint", choiceOfCheckpoint},
		{"LeaderChanges", leaderChanges},
		{"RestoreTrimmed", restoreTrimmed}, // the last three trim the messages of all tests
		{"SubscribeToTrimmed", subscribeToTrimmed},
		{"GetTrimmed", getTrimmed},
	} {
		t.Run(c.name, func(t *testing.T) { c.test(newEnv(t, target, c.name)) })
	}
	runRestores(t, target)
}

// RunRestores runs only the tests that use Target.Backup and Target.Replace.
func RunRestores(t *testing.T, start func(t *testing.T) Target) { runRestores(t, start(t)) }

func runRestores(t *testing.T, target Target) {
	t.Run("Restored", func(t *testing.T) { restored(newEnv(t, target, "Restored")) })
	t.Run("RestoredAgain", func(t *testing.T) { restoredAgain(newEnv(t, target, "RestoredAgain")) })
	t.Run("RestoredProcessor", func(t *testing.T) {
		restoredProcessor(newEnv(t, target, "RestoredProcessor"))
	})
	t.Run("Replaced", func(t *testing.T) { replaced(newEnv(t, target, "Replaced")) })
}

// env is the environment of one test.
type env struct {
	*testing.T
	target Target
	root   string // prefix of the test's topics
	ctx    context.Context
	conns  *connCutter // the connections of the test's clients
}

func newEnv(t *testing.T, target Target, name string) *env {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	e := &env{T: t, target: target, ctx: ctx, conns: &connCutter{dial: target.Options.Dial}}
	e.root = fmt.Sprintf("conformance/%s %d", name, time.Now().UnixNano())
	return e
}

// connect returns a client whose connections are recorded in e.conns.
func (e *env) connect() *client.Client {
	e.Helper()
	o := e.target.Options
	o.Dial = e.conns.open
	c, err := client.Connect(e.ctx, o)
	e.must(err)
	e.Cleanup(func() { _ = c.Close() })
	return c
}

func (e *env) producer(c *client.Client, o client.ProducerOptions) *client.Producer {
	e.Helper()
	p, err := c.Producer(e.ctx, o)
	e.must(err)
	return p
}

func (e *env) subscribe(c *client.Client, o client.SubscribeOptions) *client.Subscription {
	e.Helper()
	s, err := c.Subscribe(e.ctx, o)
	e.must(err)
	e.Cleanup(func() { _ = s.Close() })
	return s
}

// all returns the filter for all topics of the test.
func (e *env) all() string { return e.root + "/**" }

func (e *env) topic(name string) string { return e.root + "/" + name }

func (e *env) must(err error) {
	e.Helper()
	must.Do(e, err)
}

// wantError fails the test unless errors.Is(err, want).
func (e *env) wantError(err, want error) {
	e.Helper()
	if !errors.Is(err, want) {
		e.Errorf("error is %v, want %v", err, want)
	}
}

// eventually polls ok until it returns true.
func (e *env) eventually(what string, ok func() bool) {
	e.Helper()
	must.Eventually(e, what, ok)
}

// publish publishes the payloads "0" to "n-1" to a topic, one at a time. It returns the acks.
func (e *env) publish(p *client.Producer, topic string, n int) []client.Ack {
	e.Helper()
	acks := make([]client.Ack, n)
	for i := range acks {
		a, err := p.PublishSync(e.ctx, topic, fmt.Append(nil, i))
		e.must(err)
		acks[i] = a
	}
	return acks
}

// read subscribes and returns the messages until it has caught up. The node must have everything
// that was published before, or o.Seen if that is set.
func (e *env) read(c *client.Client, o client.SubscribeOptions) []client.Message {
	e.Helper()
	if o.Seen.IsZero() {
		p := e.producer(c, client.ProducerOptions{})
		o.Seen = e.publish(p, "conformance end", 1)[0].Position()
		e.must(p.Close(e.ctx))
	}
	s := e.subscribe(c, o)
	defer s.Close()
	var list []client.Message
	for m, err := range s.ToCaughtUp(e.ctx) {
		e.must(err)
		list = append(list, m.Clone())
	}
	return list
}

// next reads the next n messages.
func (e *env) next(s *client.Subscription, n int) []client.Message {
	e.Helper()
	var list []client.Message
	for m, err := range s.Messages(e.ctx) {
		e.must(err)
		if list = append(list, m.Clone()); len(list) == n {
			break
		}
	}
	return list
}

// seqs returns the messages' seqs.
func seqs(list []client.Message) []uint64 {
	out := make([]uint64, len(list))
	for i, m := range list {
		out[i] = m.Seq
	}
	return out
}

// connCutter opens connections and can close all of them.
type connCutter struct {
	dial  client.DialFunc
	mu    sync.Mutex
	conns []net.Conn
}

func (c *connCutter) open(ctx context.Context, addr string) (net.Conn, error) {
	dial := c.dial
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	nc, err := dial(ctx, addr)
	if err == nil {
		c.mu.Lock()
		c.conns = append(c.conns, nc)
		c.mu.Unlock()
	}
	return nc, err
}

// cut closes all connections opened so far.
func (c *connCutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, nc := range c.conns {
		_ = nc.Close()
	}
	c.conns = nil
}
