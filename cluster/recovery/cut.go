package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
)

// cutHistory makes a copy of history in dir that ends with the window last. The files before that
// end are links. If a file has windows before and after the end, cutHistory writes those before it
// as new files, one for each window. It returns the files in dir.
func (r *recovery) cutHistory(dir string, last uint64) (files []subtree.Meta, err error) {
	if err := vfs.OS().MkdirAll(dir); err != nil {
		return nil, err
	}
	linked := uint64(0) // last window in the linked files
	for _, m := range r.stream.HistoryFiles() {
		if m.LastWindow > last {
			break
		}
		linked = m.LastWindow
		if err := linkFile(filepath.Join(r.work, datadir.HistoryDir, m.Name()),
			filepath.Join(dir, m.Name())); err != nil {
			return nil, err
		}
	}
	if linked > 0 {
		if _, err := subtree.Rebuild(vfs.OS(), dir, r.work); err != nil {
			return nil, err
		}
	}
	store, err := subtree.Open(vfs.OS(), dir, r.stream.Table(), subtree.Options{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	for _, w := range r.stream.Machine().Windows() {
		if w.Number <= linked || w.Number > last {
			continue
		}
		if err := r.copyWindow(store, w); err != nil {
			return nil, err
		}
	}
	return store.Files(), nil
}

// copyWindow reads a window from the complete history and seals it in another store.
func (r *recovery) copyWindow(to *subtree.Store, w fsm.Window) error {
	everything, err := topic.ParseFilters([]string{"**"})
	if err != nil {
		return err
	}
	c := r.stream.History().NewCursor(topic.NewMatcher(r.stream.Table(), everything), w.FirstSeq)
	defer c.Close()
	var v subtree.View
	defer v.Release()
	parts := 0 // parts of v that the function below has returned
	return to.Seal(subtree.Window{Number: w.Number, FirstSeq: w.FirstSeq, LastSeq: w.LastSeq},
		func() ([]byte, error) {
			for parts == len(v.Parts) {
				v.Release()
				err := c.Read(&v, subtree.Limit{Bytes: 1 << 20, UpTo: w.LastSeq})
				if err != nil {
					return nil, err
				}
				if parts = 0; v.Count == 0 && c.Position() >= w.LastSeq {
					return nil, fmt.Errorf("history ended before seq %d", w.LastSeq)
				}
			}
			parts++
			return bytes.Clone(v.Parts[parts-1]), nil
		})
}
