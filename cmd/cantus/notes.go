package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/cmd/cantus/load"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// note is Note for packages that print only whole texts.
func (a *app) note(text string) { a.Note("%s", text) }

// whileRead calls f with a context that ends when nobody reads the output any more. That is a quiet
// end and no error.
func (a *app) whileRead(ctx context.Context, f func(context.Context) error) error {
	ctx, stop := a.UntilClosed(ctx)
	err := f(ctx)
	if stop() && (errors.Is(err, context.Canceled) || errors.Is(err, syscall.EPIPE)) {
		return nil
	}
	return err
}

const (
	// notedFilters is how many filters of a command are checked.
	notedFilters = 4
	// lateNote is how long a command that has read nothing waits for the reason.
	lateNote = 500 * time.Millisecond
)

// explainEmpty tells the user about filters that match no topic, while the command reads. The
// caller must call end with the number of messages that it has read.
func (a *app) explainEmpty(ctx context.Context, t client.Topology,
	filters []string) (end func(messages uint64)) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.noteEmptyAt(ctx, t, filters)
	}()
	return func(messages uint64) {
		if messages > 0 {
			cancel()
		}
		defer time.AfterFunc(lateNote, cancel).Stop()
		<-done
		cancel()
	}
}

// noteEmptyAt is noteEmpty for the cluster with the nodes in t.
func (a *app) noteEmptyAt(ctx context.Context, t client.Topology, filters []string) (told bool) {
	c, err := load.ControlOf(t)
	if err != nil {
		return false
	}
	defer c.Close()
	return a.noteEmpty(ctx, c, filters)
}

// noteEmpty tells the user about each filter that matches no topic, and what to type instead. It
// returns whether there was one.
func (a *app) noteEmpty(ctx context.Context, c *control.Client, filters []string) (told bool) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	for _, f := range filters[:min(len(filters), notedFilters)] {
		if n, err := countTopics(ctx, c, f); err != nil || n > 0 {
			continue
		}
		text := fmt.Sprintf("no topic matches '%s'", f)
		if !strings.HasSuffix(f, "**") {
			text = fmt.Sprintf("topic '%s' has no messages", f)
		}
		spelled, foreign := spelling(f)
		n, err := countTopics(ctx, c, spelled)
		found := err == nil && n > 0 && spelled != f
		if _, err := os.Stat(f); err == nil && !found && ctx.Err() == nil {
			a.note(text + ", but a file here has this name: if you typed **, your shell replaced " +
				"it: put the filter in quotes, as in 'a/b/**'")
			return true // the other filters are files, too
		}
		if foreign != "" {
			text += fmt.Sprintf(": %s is for other brokers", foreign)
		}
		if found {
			text += fmt.Sprintf("; '%s' has %s", spelled, units.Counted(n, "topic"))
		} else if foreign != "" {
			text += fmt.Sprintf("; if you mean a part of the tree, type '%s'", spelled)
		}
		if ctx.Err() == nil {
			a.note(text)
			told = true
		}
	}
	return told
}

// countTopics returns how many topics match a filter.
func countTopics(ctx context.Context, c *control.Client, filter string) (int, error) {
	var page httpapi.TopicPage
	query := url.Values{"filter": {filter}, "limit": {"1"}}
	err := c.Get(ctx, "/v1/topics?"+query.Encode(), &page)
	return page.Total, err
}

// spelling returns the subtree that the user of another broker may mean by a filter. foreign names
// the wildcard or the separator of another broker that the filter has, if any.
func spelling(filter string) (subtree, foreign string) {
	path := strings.TrimSuffix(filter, "/**")
	if !strings.Contains(path, "/") && strings.Contains(path, ".") {
		path, foreign = strings.ReplaceAll(path, ".", "/"), "the separator ."
	}
	var kept []string
	for part := range strings.SplitSeq(path, "/") {
		if at := strings.IndexAny(part, "*>#+"); at >= 0 {
			foreign = "the wildcard " + part[at:at+1]
			break
		}
		if part != "" {
			kept = append(kept, part)
		}
	}
	return strings.Join(append(kept, "**"), "/"), foreign
}

// withSpelling adds to the error for a bad filter what the user may have meant.
func withSpelling(err error, filters []string) error {
	var bad *topic.Error
	var refused *control.Refused
	if !errors.As(err, &bad) && !errors.As(err, &refused) && !errors.Is(err, client.ErrBadTopic) {
		return err
	}
	for _, f := range filters {
		if _, wrong := topic.ParseFilter(f); wrong == nil {
			continue
		}
		if spelled, foreign := spelling(f); foreign != "" {
			return fmt.Errorf("%w\nA filter is a topic or a subtree: for all topics of this part, "+
				"type '%s'", err, spelled)
		}
	}
	return err
}
