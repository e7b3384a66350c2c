package checkpoints

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/task"
)

const (
	// upkeepInterval is how often the folder is compared with the log. Both are in memory.
	upkeepInterval = 500 * time.Millisecond
	// maxRetryPause is the longest pause after an attempt that failed.
	maxRetryPause = 30 * time.Second
)

// Values of entry.expires that are no times.
const (
	unknown = 0  // the file was held after the last barrier began
	asked   = -1 // it was held before a barrier that has not succeeded yet
)

// Run fetches the named files that are missing or damaged, removes the others, and scrubs, until
// ctx ends. It must be called only once.
func (s *Store) Run(ctx context.Context) {
	var loops sync.WaitGroup
	repeat := func(doing string, work func(context.Context) error) {
		retry := task.NewRetry(s.o.Log, doing, upkeepInterval, maxRetryPause)
		loops.Go(func() { retry.Repeat(ctx, upkeepInterval, func() error { return work(ctx) }) })
	}
	repeat("fetching files of checkpoints", s.complete)
	repeat("removing files of checkpoints", s.sweep)
	for s.o.ScrubInterval > 0 && s.o.ScrubRate > 0 && pause.For(ctx, s.o.ScrubInterval) {
		for _, f := range s.o.Cluster.Named() {
			s.scrub(ctx, f)
		}
	}
	loops.Wait()
}

// complete tries once to check or fetch each named file that needs it. It does nothing while the
// node replays its log, because old entries name files that no node has any more.
func (s *Store) complete(ctx context.Context) error {
	if !s.o.Cluster.CaughtUp() {
		return nil
	}
	var errs []error
	for _, f := range s.o.Cluster.Named() {
		errs = append(errs, s.await(ctx, f))
		if ctx.Err() != nil {
			return nil
		}
	}
	return errors.Join(errs...)
}

// Lacking returns the number of named files that are missing or known to be damaged.
func (s *Store) Lacking() (n int) {
	for _, f := range s.o.Cluster.Named() {
		if e, _, damaged := s.lookUp(f.Sum); e == nil || damaged {
			n++
		}
	}
	return n
}

// Damaged returns the named files that are known to be damaged.
func (s *Store) Damaged() (files []File) {
	for _, f := range s.o.Cluster.Named() {
		if _, _, damaged := s.lookUp(f.Sum); damaged {
			files = append(files, f)
		}
	}
	return files
}

// sweep removes old parts, and the files that no entry names or can name any more. DESIGN.md has
// the argument. Only one sweep may run at a time.
func (s *Store) sweep(ctx context.Context) error {
	s.dropParts(partLife)
	s.learnExpiry(ctx)
	now := s.o.Cluster.LogTime() // before Named, so that Named has all entries with an earlier time
	expired := s.expired(now)
	if len(expired) == 0 {
		return nil
	}
	for _, f := range s.o.Cluster.Named() {
		delete(expired, f.Sum)
	}
	for sum := range expired {
		if err := s.step(func() error { return s.removeIfExpired(sum, now) }); err != nil {
			return fmt.Errorf("remove state %v: %w", sum, err)
		}
	}
	return nil
}

// learnExpiry gives the files that were held their time of expiry. Without a leader it cannot.
func (s *Store) learnExpiry(ctx context.Context) {
	if s.replaceExpiry(unknown, asked) && s.o.Cluster.Barrier(ctx) == nil {
		s.replaceExpiry(asked, s.o.Cluster.LogTime()+int64(processor.SaveWindow))
	}
}

// replaceExpiry changes entry.expires of all files that have the value from. It reports whether any
// file has the value to afterwards.
func (s *Store) replaceExpiry(from, to int64) (found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.mu.files {
		if e.expires == from || e.expires == to {
			e.expires, found = to, true
		}
	}
	return found
}

func (s *Store) expired(logTime int64) map[processor.Sum]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	sums := map[processor.Sum]bool{}
	for sum, e := range s.mu.files {
		if s.isExpiredLocked(e, logTime) {
			sums[sum] = true
		}
	}
	return sums
}

// isExpiredLocked also asks the node's clock, because the log's time leaps after a quiet period.
// Otherwise a file could expire right after its upload, and the client would have to send it again.
func (s *Store) isExpiredLocked(e *entry, logTime int64) bool {
	return e.expires > 0 && logTime > e.expires &&
		s.o.Now().Sub(e.held).Abs() >= processor.SaveWindow
}

// removeIfExpired must run in a step.
func (s *Store) removeIfExpired(sum processor.Sum, logTime int64) error {
	s.mu.Lock()
	expired := s.isExpiredLocked(s.mu.files[sum], logTime)
	if expired {
		delete(s.mu.files, sum)
	}
	s.mu.Unlock()
	if !expired {
		return nil
	}
	err := s.o.FS.Remove(s.path(sum))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.files[sum] = s.newEntry(nil)
	return err
}
