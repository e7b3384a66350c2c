package stream

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree"
)

// walkCost is about how many ids can be scanned in the time that walking to one topic takes.
const walkCost = 8

// maxListing is the number of passes over more than maxWalk topics that are made at the same time.
// Each needs 36 bytes or more a topic before keptPasses counts it. Further queries wait.
const maxListing = 4

// lastPass reads a list of last messages in seq order, page by page. It holds neither files nor
// memory of the tip between reads.
type lastPass struct {
	refs   []subtree.Ref   // not read yet; seqs ascend and are visible
	listed int             // length of the array that refs is the end of
	picker *subtree.Picker // nil: history was not needed yet
}

// pageBySeq returns a page in the order of seqs. It continues the pass of an earlier page, if this
// node has kept it.
func (s *Stream) pageBySeq(ctx context.Context, q *LastQuery) (LastPage, error) {
	key := passKey{q.Filters.Key(), q.Seq, q.After}
	pass := s.passes.take(key)
	if pass == nil && s.topicsUnder(q.Filters) > maxWalk {
		select {
		case s.listing <- struct{}{}:
			defer func() { <-s.listing }()
		case <-ctx.Done():
			return LastPage{}, ctx.Err()
		}
	}
	if pass == nil {
		refs, err := s.lastRefs(ctx, s.allTopicsUnder(q.Filters), q.Filters, q.Seq)
		if err != nil {
			return LastPage{}, err
		}
		pass = &lastPass{refs: refs, listed: cap(refs)}
	}
	pass.skipThrough(q.After)
	list, err := pass.read(ctx, s, q)
	if err != nil {
		return LastPage{}, err
	}
	page := LastPage{Seq: q.Seq, Messages: list}
	if len(pass.refs) > 0 {
		page.Next = list[len(list)-1].Record.Seq()
		key.after = page.Next
		s.passes.keep(key, pass)
	}
	return page, nil
}

// allTopicsUnder returns all topics that match, in time that grows with their number.
func (s *Stream) allTopicsUnder(fs topic.Filters) []topic.ID {
	n, nodes := s.topicsUnder(fs), s.table.Nodes()
	if n*walkCost < nodes {
		return s.walkTree(fs, 0)
	}
	ids := make([]topic.ID, 0, n)
	for id := range topic.ID(nodes) {
		if s.isTopicUnder(id, fs) {
			ids = append(ids, id)
		}
	}
	return ids
}

// skipThrough leaves out the messages up to a seq.
func (p *lastPass) skipThrough(seq uint64) {
	p.refs = p.refs[sort.Search(len(p.refs), func(i int) bool { return p.refs[i].Seq > seq }):]
}

// read returns the next messages that are still kept, within the limits of q. It returns at least
// one unless none is left.
func (p *lastPass) read(ctx context.Context, s *Stream, q *LastQuery) ([]Message, error) {
	page := pageBuilder{table: s.table, count: min(q.Count, len(p.refs)), bytes: q.Bytes}
	for ctx.Err() == nil {
		oldest, _ := s.Bounds()
		if p.skipThrough(oldest - 1); len(p.refs) == 0 || page.full {
			return page.list, nil
		}
		page.expect(p.refs)
		if p.readTip(s, &page) {
			continue
		}
		if err := p.readHistory(s, &page); err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

// readTip fills a page from the tip. It returns false if the next message is not there.
func (p *lastPass) readTip(s *Stream, page *pageBuilder) bool {
	return s.tip.Visit(p.refs[0].Seq, func(rec []byte) (next uint64) {
		if !page.add(rec) {
			return 0
		}
		if p.refs = p.refs[1:]; len(p.refs) == 0 {
			return 0
		}
		return p.refs[0].Seq
	}) == nil
}

// readHistory fills a page from one file. The next message must have left the tip. So if history
// does not have it, it is no longer kept.
func (p *lastPass) readHistory(s *Stream, page *pageBuilder) error {
	if !s.inHistory(p.refs[0].Seq) {
		p.refs = p.refs[1:]
		return nil
	}
	if p.picker == nil {
		p.picker = s.history.store.NewPicker()
	}
	n, err := p.picker.Read(p.refs, page.add)
	p.refs = p.refs[n:]
	if err != nil && s.inHistory(p.refs[0].Seq) {
		return fmt.Errorf("cluster: read seq %d: %w", p.refs[0].Seq, err)
	}
	return nil
}

// pageBuilder copies the messages of a page.
type pageBuilder struct {
	table        *topic.Table
	count, bytes int  // that still fit
	full         bool // a message was refused; then list is not empty
	list         []Message
	buf          []byte // holds the newest records of list

	// The records that add gets next are those of names, followed by those of unnamed.
	names   []string // an end of batch
	unnamed []subtree.Ref
	batch   [128]string
}

// expect says which messages will be added next.
func (b *pageBuilder) expect(refs []subtree.Ref) { b.names, b.unnamed = nil, refs }

// nextName returns the topic of the next message. Most names cost a cache miss. So it looks up
// many in a short loop, where the processor waits for them at the same time.
func (b *pageBuilder) nextName() (name string) {
	if len(b.names) == 0 {
		b.names = b.batch[:min(len(b.batch), len(b.unnamed))]
		for i := range b.names {
			b.names[i] = b.table.Name(b.unnamed[i].Topic)
		}
		b.unnamed = b.unnamed[len(b.names):]
	}
	name, b.names = b.names[0], b.names[1:]
	return name
}

// add adds a padded record, or returns false if it does not fit.
func (b *pageBuilder) add(padded []byte) bool {
	m := Message{Topic: b.nextName(), Record: record.First(padded)}
	size := len(m.Record) + len(m.Topic)
	if b.full = b.count == 0 || size > b.bytes && len(b.list) > 0; b.full {
		return false
	}
	if len(padded) > cap(b.buf)-len(b.buf) {
		// Make room for the rest of the page, as if all its messages had this size.
		n := min(b.count, b.bytes/size+1)
		b.buf, b.list = make([]byte, 0, n*len(padded)), slices.Grow(b.list, n)
	}
	b.buf = append(b.buf, padded...)
	m.Record = record.First(b.buf[len(b.buf)-len(padded):])
	b.list, b.count, b.bytes = append(b.list, m), b.count-1, b.bytes-size
	return true
}
