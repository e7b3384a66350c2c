package subtree

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"testing"

	"github.com/cantus-bus/cantus/internal/vfs"
)

var errUnreadable = errors.New("the disk cannot be read")

// unreadable is a file system on which files cannot be read while they are written.
type unreadable struct{ vfs.FS }

func (u unreadable) Create(name string) (vfs.File, error) {
	f, err := u.FS.Create(name)
	return unreadableFile{f}, err
}

type unreadableFile struct{ vfs.File }

func (unreadableFile) ReadAt([]byte, int64) (int, error) { return 0, errUnreadable }

// TestRewriteNeedsItsSpilledBlocks: a rewrite fails if it cannot read blocks that it has written to
// a temporary file. Otherwise their messages would be lost.
func TestRewriteNeedsItsSpilledBlocks(t *testing.T) {
	s := newStream()
	payload := make([]byte, 5000)
	for i := range 200 {
		// Random bytes do not compress. Read never fails.
		_, _ = rand.New(rand.NewSource(int64(i))).Read(payload)
		s.add(t, fmt.Sprintf("app/part/%d", i%20), payload)
	}
	st := mustOpen(t, unreadable{vfs.NewMem()}, s, Options{})
	defer st.Close()
	mustSeal(t, st, s, s.cut())
	err := st.Rewrite(context.Background(),
		Generation{Number: 1, FirstWindow: 1, LastWindow: 1,
			Plans: []PartitionPlan{{s.table.PartitionNode(0), hashPlan{3, 1}}}}, nil)
	if !errors.Is(err, errUnreadable) {
		t.Errorf("rewritten without the spilled blocks: %v", err)
	}
}
