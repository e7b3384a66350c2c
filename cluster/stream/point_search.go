package stream

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/tipstore"
)

const (
	// searchSpan is the number of seqs in the first stretch of the tip that lookBack searches. Each
	// following stretch is searchGrowth times as long.
	searchSpan   = 4096
	searchGrowth = 4
	// fewTopics is the number of topics up to which lookBack prefers a filter for each.
	fewTopics = 16
)

// lookBack returns, for topics with messages after seq upTo, the seq of each topic's last
// message at or below upTo. The result does not contain topics without such a message, or
// whose message is no longer kept.
//
// It searches for all topics together, in three steps:
//
//  1. If upTo is nearer to the end of the stream than to the beginning of the tip, it counts the
//     messages after upTo. Topics with no other messages need no search.
//  2. It searches the tip backwards by its index, in stretches that grow. So topics with frequent
//     messages cost little, and the tip is searched at most once.
//  3. It looks up the remaining topics in history, in one pass over the directories.
//
// within must match all the topics. It may be nil if they are at most topic.MaxFilters.
func (s *Stream) lookBack(ctx context.Context, ids []topic.ID, within topic.Filters,
	upTo uint64) (map[topic.ID]uint64, error) {
	b := &backSearch{
		s:      s,
		ctx:    ctx,
		within: within,
		wanted: make(map[topic.ID]bool, len(ids)),
		found:  make(map[topic.ID]uint64, len(ids)),
	}
	for _, id := range ids {
		b.wanted[id] = true
	}
	if err := b.dropLaterTopics(upTo); err != nil {
		return nil, err
	}
	rest, err := b.searchTip(upTo)
	if err != nil {
		return nil, err
	}
	if err := b.searchHistory(rest); err != nil {
		return nil, err
	}
	oldest := s.machine.FirstSeq()
	maps.DeleteFunc(b.found, func(_ topic.ID, seq uint64) bool { return seq < oldest })
	return b.found, nil
}

// backSearch is the state of one lookBack. Invariant: each topic is in wanted or in found, or has
// no message at or below upTo.
type backSearch struct {
	s      *Stream
	ctx    context.Context
	within topic.Filters
	wanted map[topic.ID]bool
	found  map[topic.ID]uint64
}

// dropLaterTopics removes the topics from wanted whose messages all came after upTo. It does
// nothing if the end of the stream is further from upTo than the beginning of the tip.
func (b *backSearch) dropLaterTopics(upTo uint64) error {
	first, last := b.s.tip.Bounds()
	if upTo < first || last-upTo > upTo-first {
		return nil
	}
	later := make(map[topic.ID]uint64, len(b.wanted))
	err := b.scan(upTo+1, last, func(id topic.ID, _ uint64) { later[id]++ })
	if isGone(err) {
		return nil
	}
	if err != nil {
		return err
	}
	// The counts of the table are loaded after the scan, so they include at least all messages that
	// the scan saw. If a topic has no more messages than that, it had none at or below upTo.
	for id := range b.wanted {
		if messages, _, _ := b.s.table.Stats(id); messages <= later[id] {
			delete(b.wanted, id)
		}
	}
	return nil
}

// searchTip searches the tip from a seq back to its beginning. It returns the seq from which
// history must be searched, or 0 if nothing is left to search.
func (b *backSearch) searchTip(from uint64) (rest uint64, err error) {
	for span := uint64(searchSpan); len(b.wanted) > 0; {
		first, _ := b.s.tip.Bounds()
		if from < first {
			return from, nil
		}
		start := first
		if from-first >= span {
			start = from - span + 1
		}
		seen := make(map[topic.ID]uint64)
		err := b.scan(start, from, func(id topic.ID, seq uint64) { seen[id] = seq })
		if isGone(err) {
			continue // the tip has dropped a part of the stretch: search what is left of it
		}
		if err != nil {
			return 0, err
		}
		for id, seq := range seen {
			b.found[id] = seq
			delete(b.wanted, id)
		}
		from, span = start-1, span*searchGrowth
	}
	return 0, nil
}

// searchHistory looks up the wanted topics in history, at or below a seq. If it is 0, there is
// nothing to search.
func (b *backSearch) searchHistory(from uint64) error {
	if b.s.history == nil || from == 0 {
		return nil
	}
	refs, err := b.s.history.store.LastSeqs(b.ctx, slices.Collect(maps.Keys(b.wanted)), from)
	if err != nil {
		return fmt.Errorf("cluster: last messages at or below seq %d: %w", from, err)
	}
	for _, r := range refs {
		b.found[r.Topic] = r.Seq
	}
	return nil
}

// scan calls fn for the messages of the wanted topics from seq first to last, in order. first must
// not be 0, and last must be visible.
func (b *backSearch) scan(first, last uint64, fn func(id topic.ID, seq uint64)) error {
	if first > last || len(b.wanted) == 0 {
		return nil
	}
	fs, err := b.filters()
	if err != nil {
		return fmt.Errorf("cluster: look back for %d topics: %w", len(b.wanted), err)
	}
	c := b.s.tip.NewCursor(topic.NewMatcher(b.s.table, fs), first)
	defer c.Close()
	var v tipstore.View
	defer v.Release()
	for c.Position() < last {
		if err := b.ctx.Err(); err != nil {
			return err
		}
		if err := c.Read(&v, tipstore.Limit{UpTo: last}); err != nil {
			return err
		}
		for _, run := range v.Parts {
			for ; len(run) > 0; run = run[record.Scan(run):] {
				if id := topic.ID(record.Record(run).Topic()); b.wanted[id] {
					fn(id, record.Record(run).Seq())
				}
			}
		}
	}
	return nil
}

// filters returns filters that match at least the wanted topics.
func (b *backSearch) filters() (topic.Filters, error) {
	if b.within != nil && len(b.wanted) > fewTopics {
		return b.within, nil
	}
	names := make([]string, 0, len(b.wanted))
	for id := range b.wanted {
		names = append(names, b.s.table.Name(id))
	}
	return topic.ParseFilters(names)
}
