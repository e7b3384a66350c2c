package stream

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/tipstore"
)

// TestLastBySeqIsOnePass: all pages together decode little more than their messages, although the
// keys were written in random order, and are written again between the pages.
func TestLastBySeqIsOnePass(t *testing.T) {
	t.Run("all pages", func(t *testing.T) { testOnePass(t, 0) })
	t.Run("other nodes serve some", func(t *testing.T) { testOnePass(t, 1480) })
}

// testOnePass leaves out some messages after each page.
func testOnePass(t *testing.T, elsewhere uint64) {
	const keys, recordBytes = 8000, 128
	s, err := New(Options{Tip: tipstore.Options{ChunkBytes: 64 << 10, SizeBytes: 512 << 10},
		History: &HistoryOptions{Dir: "history", FS: vfs.NewMem()}})
	must.Do(t, err)
	f, r := feederOf(s), rand.New(rand.NewSource(1))
	defer f.Close(t)
	must.Do(t, f.Windows(200<<10))
	write := func(list []int) {
		var names []string
		for _, k := range list {
			names = append(names, fmt.Sprintf("k/%d/%d", k%3, k))
		}
		must.Do(t, f.Publish(1, make([]byte, 100), names...))
	}
	for list := range slices.Chunk(append(r.Perm(keys), r.Perm(keys)...), 100) {
		write(list)
	}
	q, next := LastQuery{Filters: allTopics, Count: 100, BySeq: true}, uint64(keys+1)
	for more := true; more; more = q.After != 0 {
		page, err := s.LastEach(t.Context(), q)
		must.Do(t, err)
		for _, m := range page.Messages {
			if m.Record.Seq() != next {
				t.Fatalf("seq %d, want %d", m.Record.Seq(), next)
			}
			next++
		}
		if q.Seq, q.After = page.Seq, page.Next; page.Next != 0 {
			q.After, next = q.After+elsewhere, next+elsewhere
		}
		write(r.Perm(keys)[:100])
	}
	if n := s.passes.memoryBytes(); n != 0 {
		t.Errorf("passes of %d bytes were left behind", n)
	}
	_, decoded := s.History().ReadStats()
	if next != 2*keys+1 || decoded == 0 || decoded > keys*recordBytes*5/4 {
		t.Errorf("the pages end before seq %d and have decoded %d bytes", next, decoded)
	}
}

func TestKeptPassesAreBounded(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		var k keptPasses
		for listed, room := range map[int]uint64{1: maxPasses, maxPassBytes / refBytes / 3: 3} {
			for i := range room + 1 {
				k.keep(passKey{after: i}, &lastPass{listed: listed})
			}
			if k.take(passKey{after: 0}) != nil || k.take(passKey{after: 1}) == nil {
				t.Errorf("want room for the newest %d passes of %d topics", room, listed)
			}
			time.Sleep(passLife + 1)
			if n := k.memoryBytes(); n != 0 {
				t.Errorf("%d bytes do not expire", n)
			}
		}
	})
}

// keyStream returns a stream with an empty message on each of n topics, and their names.
func keyStream(t *testing.T, n int) (f *feeder, names []string) {
	s, err := New(Options{Tip: tipstore.Options{ChunkBytes: 1 << 20, SizeBytes: 8 << 20}})
	must.Do(t, err)
	f = feederOf(s)
	t.Cleanup(func() { f.Close(t) })
	for i := range n {
		names = append(names, fmt.Sprint("k/a/", i))
	}
	for batch := range slices.Chunk(names, 1000) {
		must.Do(t, f.Publish(1, nil, batch...))
	}
	return f, names
}

// TestLargePassesWaitForTheirTurn: a new pass waits while others are made. A kept one does not.
func TestLargePassesWaitForTheirTurn(t *testing.T) {
	f, _ := keyStream(t, maxWalk+1)
	q := LastQuery{Filters: allTopics, Count: 1, BySeq: true}
	page, err := f.s.LastEach(t.Context(), q)
	must.Do(t, err)
	for range maxListing {
		f.s.listing <- struct{}{}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := f.s.LastEach(ctx, q); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a new pass did not wait: %v", err)
	}
	q.Seq, q.After = page.Seq, page.Next
	_, err = f.s.LastEach(t.Context(), q)
	must.Do(t, err)
}

// TestOneLargeValueLeavesPagesLong: the oldest value fills a page and belongs to the last topic.
func TestOneLargeValueLeavesPagesLong(t *testing.T) {
	f, names := keyStream(t, 1000)
	must.Do(t, f.Publish(1, make([]byte, DefaultLastBytes), names[999]))
	must.Do(t, f.Publish(1, nil, names[:999]...))
	q, pages, messages := LastQuery{Filters: allTopics}, 0, 0
	for more := true; more; more = q.After != 0 {
		page, err := f.s.LastEach(t.Context(), q)
		must.Do(t, err)
		q.After, pages, messages = page.Next, pages+1, messages+len(page.Messages)
	}
	if pages > 12 || messages != len(names) {
		t.Errorf("%d messages in %d pages", messages, pages)
	}
}
