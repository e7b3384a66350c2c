package main

import (
	"context"
	"errors"
	"log"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/client"
)

// work does one job after another. It fetches only one at a time, because the lease of a job runs
// while it waits. For short jobs, fetch a hundred and use AckAsync.
func work(ctx context.Context, m *client.Member, lease time.Duration) error {
	for {
		jobs, err := m.Fetch(ctx, 1, time.Minute)
		if err != nil {
			return err
		}
		for _, job := range jobs {
			err := handle(ctx, &job, lease)
			if errors.Is(err, client.ErrLate) { // the group has taken the job back
				log.Printf("job %d: too late", job.Seq)
			} else if err != nil {
				return err
			}
		}
	}
}

// handle does a job, and tells the group the outcome.
func handle(ctx context.Context, job *client.Job, lease time.Duration) error {
	leased, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(keepLease(leased, job, lease/3)) }()

	result, err := download(leased, string(job.Payload))
	switch {
	case leased.Err() != nil: // the lease is lost, or the program stops: the job has not failed
		return context.Cause(leased)
	case errors.Is(err, errHopeless):
		log.Printf("job %d: given up: %v", job.Seq, err)
		return job.Term(ctx, err.Error())
	case err != nil:
		log.Printf("job %d: attempt %d has failed: %v", job.Seq, job.Attempt, err)
		return job.Nak(ctx, 0) // 0: after the group's back-off
	}
	log.Printf("job %d: %s", job.Seq, result)
	// The result is part of the ack, so it is published once, however often the job was done.
	topic := resultTopics + strings.TrimPrefix(job.Topic, jobTopics)
	err = job.Ack(ctx, client.Outgoing{Topic: topic, Payload: result})
	if errors.Is(err, client.ErrBadTopic) || errors.Is(err, client.ErrTooLarge) ||
		errors.Is(err, client.ErrTooManyTopics) {
		// An error would stop the program, and this job would then stop each of the others.
		return job.Term(ctx, err.Error())
	}
	return err
}

// keepLease extends the lease of a job until that fails or ctx ends.
func keepLease(ctx context.Context, job *client.Job, interval time.Duration) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(interval):
		}
		if err := job.Extend(ctx); err != nil {
			return err
		}
	}
}
