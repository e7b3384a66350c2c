package transport_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/cluster/publish"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
	"github.com/cantus-bus/cantus/transport"
	"github.com/cantus-bus/cantus/transport/transporttest"
)

// patience limits every wait of a test. It is long, because the machine may be busy.
const patience = 30 * time.Second

// fixture is a server with a broker without raft, on loopback.
type fixture struct {
	t        testing.TB
	broker   *transporttest.Broker
	server   *transport.Server
	registry *prometheus.Registry
	addr     string // "": connect uses a pipe
	serving  sync.WaitGroup

	mu    sync.Mutex
	names []string          // topics of publish
	index map[string]uint32 // of names
}

type setup struct {
	options transport.Options
	stream  stream.Options
	window  uint64 // bytes in a window of history
	piped   bool   // connect uses a pipe instead of a port
}

// piped makes a test work with virtual time, which sockets do not support.
func piped(s *setup) { s.piped = true }

// smallRing sets a tip that wraps after a few MB.
func smallRing(s *setup) {
	s.stream.Tip = tipstore.Options{SizeBytes: 8 << 20, ChunkBytes: 2 << 20}
}

// overHistory sets a small tip in front of history, so that most messages leave the tip soon.
// Changes to FS must come after it.
func overHistory(s *setup) {
	s.stream.Tip = tipstore.Options{SizeBytes: 1 << 20, ChunkBytes: 256 << 10}
	s.stream.History = &stream.HistoryOptions{Dir: "history", FS: vfs.NewMem()}
}

// inTipAndHistory runs a test twice: with all messages in the tip, and with nearly all in history.
func inTipAndHistory(t *testing.T, test func(t *testing.T, place func(*setup))) {
	t.Run("tip", func(t *testing.T) { test(t, func(*setup) {}) })
	t.Run("history", func(t *testing.T) { test(t, overHistory) })
}

// wantHistory checks that readers have read from history, if the stream keeps one.
func (f *fixture) wantHistory() {
	f.t.Helper()
	if st := f.broker.Stream().HistoryStatus(); st != nil && st.ReadMessages == 0 {
		f.t.Error("nothing was read from history, so the test proves nothing")
	}
}

func start(t testing.TB, changes ...func(*setup)) *fixture {
	t.Helper()
	s := setup{window: 128 << 10}
	s.stream.Tip = tipstore.Options{SizeBytes: 64 << 20, ChunkBytes: 2 << 20}
	s.options.Linger = 5 * time.Second
	for _, change := range changes {
		change(&s)
	}
	b, err := transporttest.New(s.stream)
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, broker: b, registry: prometheus.NewRegistry(), index: map[string]uint32{}}
	if s.stream.History != nil {
		c := fsm.StreamConfig{ProducerLease: 1, WindowBytes: s.window}
		if r, err := b.Command(t.Context(), record.KindConfig, fsm.ConfigBody(c)); err != nil ||
			r.Code != fsm.OK {
			t.Fatal(r.Code, err)
		}
	}
	s.options.Broker, s.options.Registry = b, f.registry
	f.server = transport.NewServer(s.options)
	t.Cleanup(func() {
		f.server.Close()
		f.serving.Wait()
		if err := b.Close(); err != nil {
			t.Errorf("close the broker: %v", err)
		}
	})
	if !s.piped {
		f.listen()
	}
	return f
}

func (f *fixture) listen() {
	f.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}
	f.addr = l.Addr().String()
	f.serving.Go(func() {
		if err := f.server.Serve(l); err != nil && !errors.Is(err, transport.ErrClosed) {
			f.t.Errorf("serve: %v", err)
		}
	})
}

// message is a message to publish.
type message struct {
	topic   string
	payload string
}

// publish submits messages to the broker as one batch, without the server, and returns the first
// seq.
func (f *fixture) publish(list ...message) uint64 {
	f.t.Helper()
	r := <-f.submit(list...)
	if r.Code != fsm.OK {
		f.t.Fatalf("publish: %v", r.Code)
	}
	return r.FirstSeq
}

func (f *fixture) submit(list ...message) <-chan fsm.Result {
	f.t.Helper()
	var b record.BatchBuilder
	b.Reset(nil, nil)
	f.mu.Lock()
	for _, m := range list {
		n, ok := f.index[m.topic]
		if !ok {
			n = uint32(len(f.names))
			f.index[m.topic] = n
			f.names = append(f.names, m.topic)
		}
		if err := b.Add(record.NewTopic|n, nil, []byte(m.payload)); err != nil {
			f.t.Fatal(err)
		}
	}
	names := f.names
	f.mu.Unlock()
	done := make(chan fsm.Result, 1)
	s := &publish.Submission{
		Batch: b.Finish(record.ProducerID{}, 0, 0, false), Names: names,
		Complete: func(_ *publish.Submission, r fsm.Result) { done <- r },
	}
	if err := f.broker.Submit(context.Background(), s); err != nil {
		f.t.Fatal(err)
	}
	return done
}

// fill publishes n messages with size bytes each to one topic.
func (f *fixture) fill(topic string, n, size int) {
	f.t.Helper()
	payload := strings.Repeat("x", size)
	per := max(1, min(n, 200<<10/(size+64)))
	for n > 0 {
		list := make([]message, min(n, per))
		for i := range list {
			list[i] = message{topic, payload}
		}
		f.publish(list...)
		n -= len(list)
	}
}

// head returns the newest seq.
func (f *fixture) head() uint64 { return f.broker.Stream().Machine().LastSeq() }

// metric returns the sum of a metric's samples that have all the given label values.
func (f *fixture) metric(name string, labels ...string) float64 {
	f.t.Helper()
	families, err := f.registry.Gather()
	if err != nil {
		f.t.Fatal(err)
	}
	sum, found := 0.0, false
	for _, family := range families {
		if family.GetName() != "cantus_transport_"+name {
			continue
		}
		for _, m := range family.GetMetric() {
			values := map[string]bool{}
			for _, l := range m.GetLabel() {
				values[l.GetValue()] = true
			}
			all := true
			for _, want := range labels {
				all = all && values[want]
			}
			if all {
				found = true
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	if !found && len(labels) == 0 {
		f.t.Fatalf("no metric %s", name)
	}
	return sum
}

func topicName(parts ...any) string {
	s := make([]string, len(parts))
	for i, p := range parts {
		s[i] = fmt.Sprint(p)
	}
	return strings.Join(s, "/")
}
