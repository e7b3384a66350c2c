package recovery

import (
	"bytes"
	"testing"

	"github.com/cantus-bus/cantus/cluster/feed"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// TestCopyOfALargeWindow copies a window that takes several reads, which reuse their buffer.
func TestCopyOfALargeWindow(t *testing.T) {
	fs := vfs.NewMem()
	s, err := stream.New(stream.Options{MaxTopics: 10, MaxProducers: 1,
		Tip:     tipstore.Options{SizeBytes: 8 << 20, ChunkBytes: 2 << 20},
		History: &stream.HistoryOptions{Dir: "from", FS: fs}})
	must.Do(t, err)
	f := feed.Feeder{Stream: s}
	defer s.Close()
	must.Do(t, f.Windows(3<<20))
	for i := byte(0); stream.LastWindow(s.Machine()).Number == 0; i++ {
		must.Do(t, f.Publish(1, bytes.Repeat([]byte{i}, 30_000), "a/b"))
	}
	must.Do(t, s.AwaitArchived(t.Context(), 1))
	to, err := subtree.Open(fs, "to", s.Table(), subtree.Options{})
	must.Do(t, err)
	defer to.Close()
	must.Do(t, (&recovery{stream: s}).copyWindow(to, stream.LastWindow(s.Machine())))
	if got, want := to.Files()[0], s.HistoryFiles()[0]; got != want {
		t.Errorf("the copy is %+v, want %+v", got, want)
	}
}
