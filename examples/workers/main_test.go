package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/internal/testnode"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start publishes jobs to one topic, and runs a pool until stop is called. running ends with
// the pool.
func start(t *testing.T, c *client.Client, o client.GroupOptions,
	urls ...string) (running context.Context, stop func()) {
	p, err := c.Producer(t.Context(), client.ProducerOptions{})
	check(t, err)
	for _, url := range urls {
		check(t, p.Publish(t.Context(), jobTopics+"ada", []byte(url)))
	}
	check(t, p.Close(t.Context()))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- run(ctx, c, o, 3)
	}()
	return ctx, func() {
		cancel()
		check(t, <-ended)
	}
}

// TestOutcomes has a job for each way to end. The slow one takes longer than a lease, so it never
// ends without Extend. On a busy machine, jobs only take more deliveries.
func TestOutcomes(t *testing.T) {
	const lease = 450 * time.Millisecond
	var failed atomic.Bool
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/missing":
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/flaky" && !failed.Swap(true):
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/slow":
			time.Sleep(lease * 4 / 3)
		}
		io.WriteString(w, r.URL.Path)
	}))
	defer web.Close()
	c, _ := testnode.Start(t)
	o := groupOptions()
	o.Lease, o.Backoff, o.Deliveries = lease, -1, 100
	running, stop := start(t, c, o, web.URL+"/flaky", "nonsense", web.URL+"/slow",
		web.URL+"/missing")
	defer stop()

	want := []string{
		"downloads/results/ada /flaky has 6 bytes",
		`dead/downloads nonsense: hopeless: "nonsense" is not a URL`,
		"downloads/results/ada /slow has 5 bytes",
		"dead/downloads /missing: hopeless: 404 Not Found",
	}
	sub, err := c.Subscribe(t.Context(),
		client.SubscribeOptions{Filters: []string{resultTopics + "**", "dead/**"}})
	check(t, err)
	defer sub.Close()
	var got []string
	for m, err := range sub.Messages(running) {
		check(t, err)
		line := m.Topic + " " + strings.TrimPrefix(string(m.Payload), web.URL)
		for _, h := range m.Headers() {
			if h.Key == "cantus-dead-reason" {
				line += ": " + h.Value
			}
		}
		if got = append(got, line); len(got) == len(want) {
			break
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}

	// This topic is as long as a topic can be, so that of its result is too long.
	p, err := c.Producer(t.Context(), client.ProducerOptions{})
	check(t, err)
	check(t, p.Publish(t.Context(), jobTopics+strings.Repeat("x", 512-len(jobTopics)),
		[]byte(web.URL)))
	check(t, p.Close(t.Context()))
	for m, err := range sub.Messages(running) {
		if check(t, err); m.Topic != "dead/downloads" {
			t.Errorf("a job whose result cannot be published ends in %s", m.Topic)
		}
		break
	}
}

// TestStop stops the pool in the middle of a job. The job must be free long before its lease ends,
// and must not have lost a delivery.
func TestStop(t *testing.T) {
	begun := make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(begun)
		<-r.Context().Done()
	}))
	defer web.Close()
	c, _ := testnode.Start(t)
	o := groupOptions()
	o.Lease = time.Hour
	running, stop := start(t, c, o, web.URL)
	select {
	case <-begun:
	case <-running.Done():
	}
	stop()

	m, err := c.Join(t.Context(), groupName, o)
	check(t, err)
	jobs, err := m.Fetch(t.Context(), 1, time.Minute)
	if check(t, err); len(jobs) != 1 || jobs[0].Attempt != 1 {
		t.Errorf("got %+v, want the job in its first attempt", jobs)
	}
	check(t, m.Leave(t.Context()))
}
