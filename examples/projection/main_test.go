package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/internal/testnode"
	"github.com/cantus-bus/cantus/internal/launch"
)

// asProgram is the environment variable that makes the test binary run as the example.
const asProgram = "TEST_BINARY_AS_PROJECTION"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bank is a node with bookings, and what the program must make of them.
type bank struct {
	*testing.T
	server, folder string
	c              *client.Client
	cents          [7]int64
	outputs, mails []string // that are wanted, in order
}

func newBank(t *testing.T) *bank {
	c, server := testnode.Start(t)
	return &bank{T: t, server: server, folder: t.TempDir(), c: c}
}

// book publishes a booking that is not valid, and n that are.
func (b *bank) book(n int) {
	p, err := b.c.Producer(b.Context(), client.ProducerOptions{})
	check(b.T, err)
	check(b.T, p.Publish(b.Context(), bookingTopics+"a0", []byte("no JSON")))
	for range n {
		i := len(b.outputs)
		account := i % len(b.cents)
		before, after := b.cents[account], int64(i+1)
		if i%5 == 0 {
			after = -after
		}
		check(b.T, p.Publish(b.Context(), fmt.Sprint(bookingTopics, "a", account),
			fmt.Appendf(nil, `{"cents":%d}`, after-before)))
		b.cents[account] = after
		b.outputs = append(b.outputs,
			fmt.Sprintf(`%sa%d {"cents":%d}`, balanceTopics, account, after))
		if before >= 0 && after < 0 {
			b.mails = append(b.mails,
				fmt.Sprintf("Account a%d is overdrawn by %d cents.", account, -after))
		}
	}
	check(b.T, p.Close(b.Context()))
}

// runUntil starts the program, and kills it as soon as done returns true.
func (b *bank) runUntil(checkpoint string, done func() bool) {
	var log strings.Builder
	cmd := exec.Command(os.Args[0], "-server", b.server, "-mails", b.folder,
		"-checkpoint", checkpoint)
	launch.Prepare(cmd, asProgram+"=1")
	cmd.Stderr = &log
	check(b.T, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for !done() {
		select {
		case err := <-ended:
			b.Fatalf("the program ended: %v\n%s", err, &log)
		case <-time.After(time.Millisecond):
		}
	}
	check(b.T, cmd.Process.Kill())
	<-ended
}

// sent returns the files of the mails, in the order of their keys.
func (b *bank) sent() []string {
	files, err := filepath.Glob(filepath.Join(b.folder, "mailer-*"))
	check(b.T, err)
	return files
}

// finished reports whether a processor has committed all messages of the stream.
func (b *bank) finished(name string) bool {
	p, err := b.c.DescribeProcessor(b.Context(), name)
	return err == nil && p.Position == p.Head
}

func (b *bank) checkResult() {
	sub, err := b.c.Subscribe(b.Context(),
		client.SubscribeOptions{Filters: []string{balanceTopics + "**"}})
	check(b.T, err)
	defer sub.Close()
	var outputs, mails []string
	for m, err := range sub.ToCaughtUp(b.Context()) {
		check(b.T, err)
		outputs = append(outputs, m.Topic+" "+string(m.Payload))
	}
	for _, file := range b.sent() {
		text, err := os.ReadFile(file)
		check(b.T, err)
		mails = append(mails, string(text))
	}
	if !slices.Equal(outputs, b.outputs) {
		b.Errorf("the %d balances are not the %d that are wanted", len(outputs), len(b.outputs))
	}
	if !slices.Equal(mails, b.mails) {
		b.Errorf("the %d mails are not the %d that are wanted", len(mails), len(b.mails))
	}
}

// TestKillAndRestart kills the program several times while it works. The first run saves only
// its empty state, and only the second saves more. So the runs restore from nothing, from all
// bookings, and from a checkpoint and the bookings after it.
func TestKillAndRestart(t *testing.T) {
	b := newBank(t)
	for _, checkpoint := range []string{"1h", "0s", "1h", "1h"} {
		before := len(b.mails)
		b.book(1000)
		b.runUntil(checkpoint, func() bool {
			p, _ := b.c.DescribeProcessor(t.Context(), "balances") // it may not exist yet
			sent := len(b.sent()) > before || b.finished("balances") && b.finished("mailer")
			if p.Position.Seq() > 0 && len(p.Checkpoints) == 0 {
				t.Error("without a checkpoint, retention may drop bookings that a restart needs")
				return true
			}
			return sent && (checkpoint != "0s" || len(p.Checkpoints) > 1)
		})
		t.Logf("killed after %d of %d mails", len(b.sent()), len(b.mails))
	}
	b.runUntil("1h", func() bool { return b.finished("balances") && b.finished("mailer") })
	b.checkResult()
}
