package subtree

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// TestReadersSkipNotedWindows destroys the windows that have no match. Nobody notices.
func TestReadersSkipNotedWindows(t *testing.T) {
	s, fs := newStream(), vfs.NewMem()
	st := mustOpen(t, fs, s, Options{OpenFiles: 1})
	defer st.Close()
	for i := range 6 {
		if i%3 == 0 { // windows 1 and 4
			s.add(t, "a/b/rare", nil)
			s.add(t, "rare/partition/x", nil)
		}
		s.add(t, fmt.Sprint("a/b/", i), nil)
		mustSeal(t, st, s, s.cut())
	}
	must.Do(t, st.NoteTopics(1, 6))
	for _, f := range st.snapshot() {
		if f.Meta.Number%3 != 1 {
			fs.SetBytes(f.Path(), nil)
		}
	}
	for _, filter := range []string{"a/b/rare", "a/b/rare/**",
		"rare/**", "rare/partition/**", "x"} {
		filters := mustFilters(t, filter)
		got, err := readAll(st, filters, 1, noLimit)
		must.Do(t, errors.Join(err, same(got, s.want(filters, 1, s.last()))))
	}
	rare, _ := s.table.Lookup("a/b/rare")
	rec, err := st.LastOf(rare, 0)
	must.Do(t, err)
	refs, err := st.LastSeqs(t.Context(), []topic.ID{rare}, s.last())
	if err != nil || len(refs) != 1 || refs[0].Seq != 6 || rec.Seq() != 6 {
		t.Errorf("last messages: %v and seq %d, %v; want seq 6", refs, rec.Seq(), err)
	}
	if _, err := readAll(st, mustFilters(t, "a/b/1"), 1, noLimit); err == nil {
		t.Error("the topic of a destroyed window was read")
	}
}
