package subtree

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cantus-bus/cantus/subtree/histfile"
)

// sealSpillBytes lets the blocks of a usual window wait in memory, even if they do not compress.
const sealSpillBytes = 80 << 20

// Seal writes a window. next must return runs of complete records with topic id, seq and time set:
// all from FirstSeq to LastSeq, in order. The runs must stay valid until Seal returns. If next
// returns an error, even io.EOF, Seal fails.
//
// If the window is there already, Seal does nothing and does not call next. If its file is damaged,
// Seal writes it again. It returns ErrOutOfOrder if the window does not follow the last one.
// After an error history is as before, and Seal may be called again.
//
// Seal does not copy the runs. It takes up to 32 bytes of memory for each record, and the
// compressed size of the largest partition that is split.
func (s *Store) Seal(w Window, next func() (run []byte, err error)) error {
	s.sealing.Lock()
	defer s.sealing.Unlock()
	if err := s.seal(w, next); err != nil {
		return fmt.Errorf("subtree: seal window %d: %w", w.Number, err)
	}
	return nil
}

func (s *Store) seal(w Window, next func() ([]byte, error)) error {
	if at, err := s.windowIndex(w); err != nil || at < 0 {
		return err
	}
	records := windowRecords{w: w, table: s.table, spare: &s.spare}
	defer records.release()
	if err := records.collect(next); err != nil {
		return err
	}
	meta := Meta{
		Kind:        KindWindow,
		Number:      w.Number,
		FirstWindow: w.Number,
		LastWindow:  w.Number,
		FirstSeq:    w.FirstSeq,
		LastSeq:     w.LastSeq,
	}
	out, err := histfile.Create(s.fs, s.newFile(meta).Path(), meta, s.table, histfile.WriterOptions{
		Format: w.Format, SpillBytes: cmp.Or(s.spillBytes, sealSpillBytes), Uncached: w.Uncached,
		Copied: records.unspilled})
	if err != nil {
		return err
	}
	if err := records.write(out); err != nil {
		out.Abort()
		return err
	}
	if meta, err = out.Finish(records.times); err != nil {
		return err
	}
	return s.addFile(meta, out.Partitions(), func() (from, to int, err error) {
		// An Install may have changed the files meanwhile.
		at, err := s.windowIndex(w)
		files := s.snapshot()
		switch {
		case err != nil || at < 0:
			return -1, -1, err
		case at == len(files):
			return at, at, nil
		case files[at].Meta != meta:
			return 0, 0, errors.New("the damaged file was made from other messages")
		}
		return at, at + 1, nil
	})
}

// windowIndex returns the index that the window's file gets in the list of files: the index of its
// damaged file, or the end. It returns -1 if the window is there, or was dropped.
func (s *Store) windowIndex(w Window) (int, error) {
	files, oldest := s.extent()
	for i, f := range files {
		if w.Number < f.Meta.FirstWindow || w.Number > f.Meta.LastWindow {
			continue
		}
		if f.Meta.Kind != KindWindow || !s.isDamaged(f) {
			return -1, nil
		}
		if w.FirstSeq != f.Meta.FirstSeq || w.LastSeq != f.Meta.LastSeq {
			return 0, fmt.Errorf("seqs %d to %d, but the damaged file holds %d to %d: %w",
				w.FirstSeq, w.LastSeq, f.Meta.FirstSeq, f.Meta.LastSeq, ErrOutOfOrder)
		}
		return i, nil
	}
	if w.Number == 0 || w.FirstSeq == 0 || w.LastSeq < w.FirstSeq {
		return 0, fmt.Errorf("an empty range of seqs, %d to %d: %w", w.FirstSeq, w.LastSeq,
			ErrOutOfOrder)
	}
	if w.Number < oldest.window {
		return -1, nil
	}
	if len(files) == 0 {
		// An empty history may begin with any window. After a drop, the window that comes next must
		// begin where history ended.
		if w.FirstSeq < oldest.seq ||
			w.Number == oldest.window && w.FirstSeq != oldest.seq && oldest.window > 1 {
			return 0, fmt.Errorf(
				"it begins at seq %d, history goes on with window %d at seq %d: %w",
				w.FirstSeq, oldest.window, oldest.seq, ErrOutOfOrder)
		}
		return 0, nil
	}
	last := &files[len(files)-1].Meta
	if w.Number != last.LastWindow+1 || w.FirstSeq != last.LastSeq+1 {
		return 0, fmt.Errorf("it begins at seq %d, history holds %d to %d and windows up to %d: %w",
			w.FirstSeq, oldest.seq, last.LastSeq, last.LastWindow, ErrOutOfOrder)
	}
	return len(files), nil
}
