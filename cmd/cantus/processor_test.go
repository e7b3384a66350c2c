package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// asProcessor is the environment variable that makes the test binary call makeProcessor with this
// name.
const asProcessor = "TEST_BINARY_AS_PROCESSOR"

// makeProcessor publishes the messages 1 to 5, and runs a processor over them. It saves checkpoints
// after the second and the fourth.
func makeProcessor(ctx context.Context, server, name string) error {
	c, err := client.Connect(ctx, client.Options{Servers: []string{server}})
	if err != nil {
		return err
	}
	defer c.Close()
	producer, err := c.Producer(ctx, client.ProducerOptions{})
	for i := 1; i <= 5 && err == nil; i++ {
		_, err = producer.PublishSync(ctx, "in/"+name, fmt.Append(nil, i))
	}
	if err != nil {
		return err
	}
	p, err := c.Processor(ctx, name,
		client.ProcessorOptions{Filters: []string{"in/" + name}, SpanMessages: 1})
	if err != nil {
		return err
	}
	n := 0
	for span, err := range p.Spans(ctx) {
		if err != nil {
			return err
		}
		err = span.Output().Commit(ctx)
		if n += span.Len(); err == nil && n%2 == 0 {
			err = p.Checkpoint(ctx, span.To, "v1", strings.NewReader(fmt.Sprint("after ", n)))
		}
		if err != nil || n == 5 {
			return errors.Join(err, p.Close(ctx))
		}
	}
	return nil
}

// serveProcessor starts a node with the processor p of makeProcessor.
func serveProcessor(t *testing.T, args ...string) *server {
	s := startServer(t, append([]string{"--dev"}, args...)...)
	if err := makeProcessor(t.Context(), s.client, "p"); err != nil {
		t.Fatal(err)
	}
	return s
}

// says runs a command line, and checks its exit code and that it prints all parts.
func (s *server) says(t *testing.T, line string, code int, parts ...string) result {
	t.Helper()
	r := cantus(t, s.env, strings.Fields(line)...)
	if r.code != code {
		t.Fatalf("cantus %s: exit code %d, want %d\n%s%s", line, r.code, code, r.out, r.err)
	}
	for _, part := range parts {
		if !strings.Contains(r.out+r.err, part) {
			t.Errorf("cantus %s: want %q in\n%s%s", line, part, r.out, r.err)
		}
	}
	return r
}

func TestProcessorCommands(t *testing.T) {
	s := serveProcessor(t)
	s.says(t, "pub other x", 0)
	p := decode[httpapi.Processor](t, s.says(t, "processor show p --json", 0))
	if p.Name != "p" || p.Position.Seq() != 5 || p.Lag != 1 || p.Epoch != 1 {
		t.Errorf("got %+v", p)
	}
	s.says(t, "processor list", 0, p.Position.String(), "in/p")
	s.says(t, "processor show p", 0, "(seq 5)", p.Checkpoints[1].SHA256)
	s.says(t, "processor show q", 1, "cantus processor list")
	for line, want := range map[string]string{
		"processor show ":          "p",
		"processor travel p --to ": fmt.Sprint(p.Checkpoints[0].Position, p.Checkpoints[1].Position),
	} {
		if got, _ := offered(t, s.env, line); strings.Join(got, " ") != want {
			t.Errorf("%q: %q, want %s", line, got, want)
		}
	}
	s.says(t, "processor rewind p --to 3 --dry-run", 0, "would rewind p", "1 would be dropped")
	s.says(t, "processor rewind p --to 3", 0, "(seq 5), epoch 1", "(seq 3), epoch 2", "1 dropped")
	s.says(t, "processor rewind p --to first --epoch 1", 1, "has begun epoch 2")
	r := decode[rewound](t, s.says(t, "processor rewind p --to first --json", 0))
	if r.Old.Seq != 3 || r.New.Seq != 0 || r.Address == "" {
		t.Errorf("got %+v", r)
	}
	s.says(t, "processor remove p --epoch 2", 1, "has begun epoch 3")
	s.says(t, "processor remove p", 0, "removed p")
	s.says(t, "processor list", 0, "no processors")
	s.says(t, "processor list --json", 0, `"processors": []`)
}

// TestRewindWithLostAnswer follows the advice that rewind gives if its answer is lost.
// losingAnswers returns the URL of a proxy for the control plane that drops the answer to a POST.
func (s *server) losingAnswers(t *testing.T) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.http})
	lossy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(lossy.Close)
	return lossy.URL
}

func TestRewindWithLostAnswer(t *testing.T) {
	s := serveProcessor(t)
	s.says(t, "processor rewind p --to 3 --http "+s.losingAnswers(t), 1, "add --epoch 1")
	s.says(t, "processor rewind p --to 3 --epoch 1", 0, "already rewound", "(seq 3), epoch 2")
}

func TestTravel(t *testing.T) {
	s := serveProcessor(t)
	file := filepath.Join(t.TempDir(), "state")
	for _, c := range []struct{ to, state, messages string }{
		{"5", "after 4", "5\n"},
		{"4", "after 4", ""},
		{"3", "after 2", "3\n"},
		{"1", "", "1\n"},
		{"2", "after 2", ""},
		{"0", "", ""},
	} {
		r := s.says(t, "processor travel p --raw --state "+file+" --to "+c.to, 0)
		if state, err := os.ReadFile(file); err != nil || string(state) != c.state ||
			r.out != c.messages {
			t.Errorf("to %s: state %q (%v) and messages %q, want %+v", c.to, state, err, r.out, c)
		}
	}
	if r := s.says(t, "processor travel p --raw --to 3", 0); r.out != "1\n2\n3\n" {
		t.Errorf("without a file: %q", r.out)
	}
	r := s.says(t, "processor travel p --json --to 3 --state "+file, 0)
	first, second, _ := strings.Cut(r.out, "\n")
	c := decode[travelStart](t, result{out: first}).Checkpoint
	m := decode[received](t, result{out: second})
	if c.Seq != 2 || c.Version != "v1" || m.Seq != 3 {
		t.Errorf("got %s", r.out)
	}
	s.says(t, "processor travel p --to 6", 1, "newest message has seq 5")
	s.says(t, "processor travel p --to 1 --state "+file+"/x", 1, "cantus: --state: open")
	s.says(t, "processor travel q --to 1", 1, "cantus processor list")
}

func TestProcessorHoldsRetention(t *testing.T) {
	s := serveProcessor(t, "--set", "retention.count=1", "--set", "history.window_bytes=1MiB")
	const warning = "kept for processor p:"
	if r := s.says(t, "status", 0); strings.Contains(r.out, warning) {
		t.Errorf("nothing is beyond retention yet:\n%s", r.out)
	}
	s.says(t, "bench publish --msgs 400 --size 10000 --clients 1 --inflight 50", 0)
	s.says(t, "status", 0, warning)
	s.says(t, "processor list", 0, "p holds retention up")
	s.hasMetrics(t, "cantus_processors 1", "cantus_processor_max_lag_messages 400")
}

// hasMetrics checks that the metrics of the node have all lines.
func (s *server) hasMetrics(t *testing.T, lines ...string) {
	t.Helper()
	resp, err := http.Get("http://" + s.http + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(resp.Body)
	for _, want := range lines {
		if !strings.Contains(string(metrics), "\n"+want+"\n") {
			t.Errorf("the metrics lack %q", want)
		}
	}
}

// TestBenchProcessor runs it several times, so that the messages of earlier runs are in the way.
func TestBenchProcessor(t *testing.T) {
	s := startServer(t, "--dev")
	for _, n := range []int64{99, 5050, 1, 300} {
		r := decode[load.ProcessResult](t, s.says(t, fmt.Sprint("bench processor --json --msgs ", n), 0))
		if r.Messages != n || r.Outputs != n/100 || r.Commits == 0 || r.PerSecond <= 0 {
			t.Errorf("%d messages: %+v", n, r)
		}
	}
	s.says(t, "processor list", 0, "no processors")
}
