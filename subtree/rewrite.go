package subtree

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// Rewrite writes a generation from the files that now hold its windows and replaces them. Readers
// do not have to wait. The old files are removed when no read uses them.
//
// If this generation or a later one is there already, or all of its windows were dropped, Rewrite
// does nothing. It returns ErrOutOfOrder if some of the windows are not sealed or were dropped, or
// if they do not cover whole files. After an error history is as before. l may be nil.
func (s *Store) Rewrite(ctx context.Context, g Generation, l Limiter) error {
	s.rewriting.Lock()
	defer s.rewriting.Unlock()
	err := s.tryRewrite(ctx, g, l)
	for errors.Is(err, errReplaced) {
		err = s.tryRewrite(ctx, g, l)
	}
	if err != nil {
		return fmt.Errorf("subtree: rewrite windows %d to %d as generation %d: %w", g.FirstWindow,
			g.LastWindow, g.Number, err)
	}
	return nil
}

// errReplaced says that an Install or a Drop has changed the files of a rewrite.
var errReplaced = errors.New("a file was replaced meanwhile")

func (s *Store) tryRewrite(ctx context.Context, g Generation, l Limiter) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if g.Format == Format2 && uint64(len(g.WindowEnds)) != g.LastWindow-g.FirstWindow+1 {
		return fmt.Errorf("the ends of %d windows are given", len(g.WindowEnds))
	}
	if first, _ := s.Windows(); g.FirstWindow > 0 && g.FirstWindow <= g.LastWindow &&
		g.LastWindow < first {
		return nil // dropped
	}
	files, err := s.filesOf(g.FirstWindow, g.LastWindow)
	if err != nil || isSuperseded(files, g) {
		return err
	}
	return s.rewrite(ctx, g, files, l)
}

// isSuperseded reports whether files is a single generation: this one or a later one.
func isSuperseded(files []*file, g Generation) bool {
	return len(files) == 1 && files[0].Meta.Kind == KindGeneration &&
		files[0].Meta.Number >= g.Number
}

// filesOf returns the files that hold a range of windows. They hold no other windows, unless the
// range is part of a single generation.
func (s *Store) filesOf(first, last uint64) ([]*file, error) {
	var list []*file
	for _, f := range s.snapshot() {
		if f.Meta.LastWindow >= first && f.Meta.FirstWindow <= last {
			list = append(list, f)
		}
	}
	oldest, newest := s.Windows()
	switch {
	case first == 0 || last < first || len(list) == 0 || list[0].Meta.FirstWindow > first ||
		list[len(list)-1].Meta.LastWindow < last:
		return nil, fmt.Errorf("history holds windows %d to %d: %w", oldest, newest, ErrOutOfOrder)
	case len(list) == 1 && list[0].Meta.Kind == KindGeneration:
		return list, nil
	case list[0].Meta.FirstWindow != first || list[len(list)-1].Meta.LastWindow != last:
		return nil, fmt.Errorf("the range cuts through a generation: %w", ErrOutOfOrder)
	}
	return list, nil
}

func (s *Store) rewrite(ctx context.Context, g Generation, files []*file, l Limiter) error {
	first, last := &files[0].Meta, &files[len(files)-1].Meta
	if first.FirstWindow != g.FirstWindow || last.LastWindow != g.LastWindow {
		return fmt.Errorf("generation %d holds windows %d to %d: %w", first.Number,
			first.FirstWindow, last.LastWindow, ErrOutOfOrder)
	}
	meta := Meta{
		Kind:        KindGeneration,
		Number:      g.Number,
		FirstWindow: g.FirstWindow,
		LastWindow:  g.LastWindow,
		FirstSeq:    first.FirstSeq,
		LastSeq:     last.LastSeq,
	}
	pace := &pacer{ctx: ctx, l: l}
	out, err := histfile.Create(s.fs, s.newFile(meta).Path(), meta, s.table, histfile.WriterOptions{
		Format: g.Format, WindowEnds: g.WindowEnds, SpillBytes: s.spillBytes, Copied: pace.read,
		Uncached: g.Uncached})
	if err != nil {
		return err
	}
	r := rewriter{s: s, pace: pace, out: out, merge: histfile.Merge{
		Reader: histfile.Reader{Op: "rewrite", Cache: s.cache},
		Budget: s.options.CursorBytes,
	}}
	times, err := r.run(files, g.Plans)
	if err != nil {
		out.Abort()
		return err
	}
	if meta, err = out.Finish(times); err != nil {
		return err
	}
	return s.addFile(meta, out.Partitions(), func() (from, to int, err error) {
		// An Install may have replaced the files. If the new ones hold exactly the same windows,
		// they hold the same messages.
		now := s.snapshot()
		from = slices.IndexFunc(now, func(f *file) bool {
			return f.Meta.FirstWindow == g.FirstWindow
		})
		to = 1 + slices.IndexFunc(now, func(f *file) bool {
			return f.Meta.LastWindow == g.LastWindow
		})
		if from < 0 || to <= from || isSuperseded(now[from:to], g) ||
			now[from].Meta.FirstSeq != meta.FirstSeq || now[to-1].Meta.LastSeq != meta.LastSeq {
			return 0, 0, errReplaced
		}
		return from, to, nil
	})
}

// rewriter writes the content of a generation.
type rewriter struct {
	s     *Store
	pace  *pacer
	out   *histfile.Writer
	merge histfile.Merge
}

func (r *rewriter) run(files []*file, plans []PartitionPlan) (times histfile.Times, err error) {
	if err := r.s.acquireAll(files); err != nil {
		return times, err
	}
	defer r.s.releaseAll(files)
	byNode := plansByNode(plans)
	nodes, err := r.partitionsOf(files)
	if err != nil {
		return times, err
	}
	for _, node := range nodes {
		if err := r.partition(files, node, byNode[node]); err != nil {
			return times, r.noteDamage(files, err)
		}
	}
	for _, f := range files {
		times.Append(f.Times())
	}
	return times, nil
}

// noteDamage notes the damage of the file that err names, if any, and returns err.
func (r *rewriter) noteDamage(files []*file, err error) error {
	var e *CorruptError
	for _, f := range files {
		if errors.As(err, &e) && e.File == f.Name {
			return r.s.noteDamage(f, err)
		}
	}
	return err
}

// acquireAll opens files and takes a reference on each, which releaseAll gives back. After an error
// it holds none. The error is errReplaced if one of the files has left the manifest.
func (s *Store) acquireAll(files []*file) error {
	for i, f := range files {
		if err := s.acquireKnown(f); err != nil {
			s.releaseAll(files[:i])
			return err
		}
	}
	return nil
}

// acquireKnown is acquire for a file whose topics must be in the topic table.
func (s *Store) acquireKnown(f *file) error {
	if int(f.Meta.MaxTopic) >= s.table.Nodes() {
		return fmt.Errorf("%s: topic %d: %w", f.Name, f.Meta.MaxTopic, ErrTableBehind)
	}
	got, err := s.acquire(f)
	if err == nil && got == nil {
		return fmt.Errorf("%s: %w", f.Name, errReplaced)
	}
	return err
}

func (s *Store) releaseAll(files []*file) {
	for _, f := range files {
		s.release(f)
	}
}

// partitionsOf returns the nodes of the partitions that files have messages of, in order.
func (r *rewriter) partitionsOf(files []*file) (list []topic.ID, err error) {
	seen := make([]bool, r.s.table.Nodes())
	for _, f := range files {
		err := r.merge.EachPartition(f.File, 0, f.Meta.LastSeq, func(p *histfile.Partition) error {
			if !seen[p.Node()] {
				seen[p.Node()], list = true, append(list, p.Node())
			}
			return nil
		})
		if err != nil {
			return nil, r.s.noteDamage(f, err)
		}
	}
	slices.Sort(list)
	return list, nil
}

// partition writes one partition: its records from the first file, then from the second, and so on.
func (r *rewriter) partition(files []*file, node topic.ID, plan Splitter) error {
	if err := r.out.BeginPartition(node, plan); err != nil {
		return err
	}
	for _, f := range files {
		part, err := r.merge.Partition(f.File, node)
		if err != nil {
			return err
		}
		if part == nil {
			continue
		}
		if part, err = r.out.Copy(f.File, part); err != nil {
			return err
		}
		r.merge.AddPartition(part, 0)
		r.merge.Begin(f.File, nil, 0)
		err = r.copyRecords()
		r.merge.Reset()
		if err != nil {
			return err
		}
	}
	return r.out.EndPartition()
}

// copyRecords copies all records of the merge to the new file.
func (r *rewriter) copyRecords() error {
	for {
		records, bound, err := r.merge.Head()
		if err != nil || len(records) == 0 {
			return err
		}
		n, last := 0, uint64(0)
		for n < len(records) {
			rec := records[n:]
			seq, size := record.Record(rec).Seq(), record.Scan(rec)
			if seq > bound {
				break
			}
			if err := r.out.Add(rec[:size]); err != nil {
				return err
			}
			n, last = n+size, seq
		}
		r.merge.Consume(n, last)
		if err := r.pace.read(n); err != nil {
			return err
		}
	}
}
