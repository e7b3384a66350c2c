package stream

import (
	"cmp"
	"context"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire"
	"github.com/cantus-bus/cantus/subtree"
)

const (
	// MaxLastCount is the largest number of messages in a page of LastEach in the order of topics.
	// lookBack puts all topics of such a page into one list of filters.
	MaxLastCount = topic.MaxFilters
	// DefaultLastBytes is the default size of a page of LastEach.
	DefaultLastBytes = 256 << 10

	// maxWalk is the largest number of topics under the filters for which LastEach walks the topic
	// tree. If there are more, it scans the topic table in the order of ids.
	maxWalk = 4096
	// maxScan limits the ids that LastEach scans for one page.
	maxScan = 1 << 20
	// scansPerCheck is how many ids LastEach scans between two looks at the context.
	scansPerCheck = 1 << 16
)

// LastQuery asks for the last message of each topic.
type LastQuery struct {
	Filters topic.Filters
	Seq     uint64 // as of which the stream is read. 0: the newest visible seq
	After   uint64 // Next of the page before, 0 for the first page
	Count   int    // largest number of messages. 0: as many as a page can hold
	// Bytes limits the bytes of records and topics. A page has at least one message, however large.
	// 0: DefaultLastBytes
	Bytes int
	// BySeq orders the messages by seq instead of by topic id. Then After and Next are seqs, and a
	// page holds up to wire.MaxAnswerCount messages.
	BySeq bool
}

// LastPage is a part of the answer to a LastQuery. The order of messages is the same on all nodes,
// so the next page may come from another node. A page may be empty although more pages follow.
type LastPage struct {
	Seq      uint64 // as of which the stream was read. The query for the next page must have it
	Messages []Message
	Next     uint64 // After of the query for the next page. 0: this is the last page
}

// LastEach returns the last message of each topic under filters as of one seq, page by page. It
// leaves out topics whose last message at that seq is no longer kept. It returns the same errors as
// MessageAt.
//
// In the order of seqs, all pages together are one pass over the topics and one over the blocks
// with their messages. In the order of topics, the first page comes sooner, but each page decodes
// its blocks anew. Topics that got messages after the seq cost a search: see lookBack.
func (s *Stream) LastEach(ctx context.Context, q LastQuery) (LastPage, error) {
	s.readers.Add(1)
	defer s.readers.Add(-1)
	if q.Seq != 0 {
		if err := s.checkSnapshot(q.Seq); err != nil {
			return LastPage{}, err
		}
	} else if q.Seq = s.newest(); q.Seq == 0 {
		return LastPage{}, nil
	}
	read, most := s.pageByTopic, MaxLastCount
	if q.BySeq {
		read, most = s.pageBySeq, wire.MaxAnswerCount
	}
	if q.Count <= 0 || q.Count > most {
		q.Count = most
	}
	if q.Bytes <= 0 {
		q.Bytes = DefaultLastBytes
	}
	return read(ctx, &q)
}

// pageByTopic returns a page in the order of topic ids.
func (s *Stream) pageByTopic(ctx context.Context, q *LastQuery) (LastPage, error) {
	ids, next, err := s.topicsAfter(ctx, q)
	if err != nil {
		return LastPage{}, err
	}
	refs, err := s.lastRefs(ctx, ids, nil, q.Seq)
	if err != nil {
		return LastPage{}, err
	}
	list, n, err := s.readFirstTopics(ctx, *q, ids, refs)
	if err != nil {
		return LastPage{}, err
	}
	if n < len(ids) {
		next = uint64(ids[n-1])
	}
	slices.SortFunc(list, func(a, b Message) int {
		return cmp.Compare(a.Record.Topic(), b.Record.Topic())
	})
	return LastPage{Seq: q.Seq, Messages: list, Next: next}, nil
}

// readFirstTopics returns the messages of ids[:n], which fit into a page. refs are for all ids.
//
// Messages are read in seq order, so a range of topics is of use only if all of it fits. The first
// range shrinks until it does. One large message can make it far too short. So ranges that grow
// follow it, until the page is half full.
func (s *Stream) readFirstTopics(ctx context.Context, q LastQuery, ids []topic.ID,
	refs []subtree.Ref) (all []Message, n int, err error) {
	for step, half := len(ids), q.Bytes/2; n < len(ids) && q.Bytes > half; {
		part := slices.DeleteFunc(slices.Clone(refs), func(r subtree.Ref) bool {
			return r.Topic < ids[n] || r.Topic > ids[n+step-1]
		})
		pass := lastPass{refs: part}
		list, err := pass.read(ctx, s, &q)
		if err != nil {
			return nil, 0, err
		}
		room := q.Bytes
		for _, m := range list {
			room -= len(m.Record) + len(m.Topic)
		}
		switch {
		case len(all) > 0 && (len(pass.refs) > 0 || room < 0):
			return all, n, nil
		case len(pass.refs) > 0:
			step = max(1, min(step*3/4, step*len(list)/len(part)))
		default:
			all, n, q.Bytes = append(all, list...), n+step, room
			step = min(2*step, len(ids)-n)
		}
	}
	return all, n, nil
}

// lastRefs returns the last message at or below upTo of each topic that has one, in seq order.
// within is for lookBack.
func (s *Stream) lastRefs(ctx context.Context, ids []topic.ID, within topic.Filters,
	upTo uint64) ([]subtree.Ref, error) {
	refs := make([]subtree.Ref, 0, len(ids))
	var moved []topic.ID // with messages after upTo
	for _, id := range ids {
		// upTo is visible, so the table counts all messages up to it.
		if _, _, seq := s.table.Stats(id); seq > upTo {
			moved = append(moved, id)
		} else if seq > 0 {
			refs = append(refs, subtree.NewRef(s.table, id, seq))
		}
	}
	found, err := s.lookBack(ctx, moved, within, upTo)
	if err != nil {
		return nil, err
	}
	for id, seq := range found {
		refs = append(refs, subtree.NewRef(s.table, id, seq))
	}
	subtree.SortBySeq(refs)
	return refs, nil
}

// topicsAfter returns up to q.Count topics under the filters with ids above q.After, in order. next
// is the After of the next page, or 0 if there are no more topics.
func (s *Stream) topicsAfter(ctx context.Context,
	q *LastQuery) (ids []topic.ID, next uint64, err error) {
	if s.topicsUnder(q.Filters) <= maxWalk {
		ids = s.walkTree(q.Filters, q.After)
	} else if ids, next, err = s.scanTable(ctx, q); err != nil {
		return nil, 0, err
	}
	if len(ids) > q.Count {
		ids = ids[:q.Count]
		next = uint64(ids[q.Count-1])
	}
	return ids, next, nil
}

// topicsUnder returns the number of topics under the filters. It may be too high by one for each
// filter without a subtree.
func (s *Stream) topicsUnder(fs topic.Filters) (n int) {
	for _, f := range fs {
		id, ok := s.table.Lookup(f.Path())
		switch {
		case !ok:
		case f.Subtree():
			n += s.table.TopicsBelow(id)
		default:
			n++
		}
	}
	return n
}

// walkTree returns the topics with ids above after by walking the topic tree down from the path
// of each filter. The filters do not overlap.
func (s *Stream) walkTree(fs topic.Filters, after uint64) (ids []topic.ID) {
	take := func(id topic.ID) {
		if s.table.IsTopic(id) && uint64(id) > after {
			ids = append(ids, id)
		}
	}
	for _, f := range fs {
		id, ok := s.table.Lookup(f.Path())
		if !ok {
			continue
		}
		if !f.Subtree() {
			take(id)
			continue
		}
		for stack := []topic.ID{id}; len(stack) > 0; {
			id, stack = stack[len(stack)-1], stack[:len(stack)-1]
			take(id)
			for c := range s.table.Children(id) {
				stack = append(stack, c)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// scanTable returns the topics with ids above q.After by scanning the topic table. It stops
// when it has one topic more than the page holds. If it stops after maxScan ids, next is
// the last id that it looked at.
func (s *Stream) scanTable(ctx context.Context,
	q *LastQuery) (ids []topic.ID, next uint64, err error) {
	end := uint64(s.table.Nodes())
	if q.After >= end {
		return nil, 0, nil
	}
	for id := q.After + 1; id < end; id++ {
		if id-q.After > maxScan {
			return ids, id - 1, nil
		}
		if id%scansPerCheck == 0 && ctx.Err() != nil {
			return nil, 0, ctx.Err()
		}
		if s.isTopicUnder(topic.ID(id), q.Filters) {
			if ids = append(ids, topic.ID(id)); len(ids) > q.Count {
				break
			}
		}
	}
	return ids, 0, nil
}

func (s *Stream) isTopicUnder(id topic.ID, fs topic.Filters) bool {
	return s.table.IsTopic(id) && fs.Match(s.table.Name(id))
}
