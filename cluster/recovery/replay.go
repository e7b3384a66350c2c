package recovery

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftfsm"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
	"github.com/cantus-bus/cantus/tipstore"
)

// openStream opens a stream on the linked history. If the manifest of history is damaged, it makes
// a new one from the files.
func (r *recovery) openStream() (err error) {
	o := stream.Options{
		Tip: tipstore.Options{SizeBytes: 64 << 20, ChunkBytes: 4 << 20},
		History: &stream.HistoryOptions{
			Dir:    filepath.Join(r.work, datadir.HistoryDir),
			Logger: r.o.Logger.Named("history"),
		},
	}
	r.stream, err = stream.Open(o)
	if d := datadir.DamageOf(err); d == nil || d.Part != datadir.PartManifest {
		return err
	}
	if _, err := subtree.Rebuild(vfs.OS(), o.History.Dir, r.work); err != nil {
		return err
	}
	r.stream, err = stream.Open(o)
	return err
}

// loadSnapshot restores the newest undamaged snapshot and returns its manifest. It returns nil if
// there is none.
func (r *recovery) loadSnapshot(machine *raftfsm.FSM) (*snapshot.Manifest, error) {
	if err := r.snaps.RepairNewest(); err != nil {
		return nil, err
	}
	for i, dir := range r.o.Also {
		if err := r.borrowSnapshot(dir, filepath.Join(r.work, fmt.Sprint("also", i))); err != nil {
			return nil, fmt.Errorf("snapshots of %s: %w", dir, err)
		}
	}
	list := r.snaps.Usable()
	if len(list) == 0 {
		if id, err := datadir.ReadIdentity(vfs.OS(), r.dir); err == nil {
			r.cluster = id.ClusterID
		}
		return nil, nil
	}
	r.cluster = list[0].Manifest.Cluster
	return list[0].Manifest, machine.Restore(io.NopCloser(bytes.NewReader(list[0].Blob)))
}

// applyLog applies the log after the snapshot from, as far as it can be read. from may be nil.
// applyLog returns the index and the term of the last entry that the stream includes.
func (r *recovery) applyLog(ctx context.Context, machine *raftfsm.FSM,
	from *snapshot.Manifest) (last raft.Log) {
	if from != nil {
		last = raft.Log{Index: from.Index, Term: from.Term}
	}
	const unreadable = "the log cannot be read, so what came after the snapshot is missing: %v"
	logs, closeLogs, err := raftlog.OpenSeveral(append([]string{r.dir}, r.o.Also...))
	if err != nil {
		r.addMissing(unreadable, err)
		return last
	}
	defer closeLogs()
	if logs.Doubt != nil {
		r.addMissing("the log may lack its newest entries: %v", logs.Doubt)
	}
	first, end, err := raftlog.Bounds(logs)
	switch {
	case err != nil:
		r.addMissing(unreadable, err)
		return last
	case end <= last.Index:
		return last
	case first > last.Index+1:
		r.addMissing("the log begins with entry %d, but the newest undamaged snapshot ends with "+
			"entry %d: copy the files in %s from another node of the cluster, and try again",
			first, last.Index, datadir.SnapshotDir)
		return last
	}
	if from != nil {
		behind, err := raftlog.Behind(logs, end, from.Index, from.Term)
		if err != nil {
			r.addMissing("the log cannot be joined to the snapshot, "+
				"and the %d entries after it are missing: %v", end-from.Index, err)
			return last
		}
		if behind {
			return last // the node got the snapshot from another one, and the log is older
		}
	}
	for i := last.Index + 1; i <= end && ctx.Err() == nil; i++ {
		l := new(raft.Log)
		if err := logs.GetLog(i, l); err != nil {
			r.addMissing("entry %d of the log cannot be read, "+
				"and %d entries from there on are missing: %v", i, end-i+1, err)
			return last
		}
		if machine.ApplyBatch([]*raft.Log{l}); r.applyErr != nil {
			r.addMissing("entry %d of the log cannot be applied, "+
				"and %d entries from there on are missing: %v", i, end-i+1, r.applyErr)
			return last
		}
		last = raft.Log{Index: l.Index, Term: l.Term}
	}
	if logs.Guess > 0 {
		r.addMissing("the log cannot be read from entry %d on: "+
			"the entries are from another node, and may differ from what was acknowledged",
			logs.Guess)
	}
	return last
}

// addMissing adds a text to Result.Missing.
func (r *recovery) addMissing(format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), ": "+datadir.HowToMend, "")
	r.result.Missing = strings.TrimPrefix(r.result.Missing+"; "+text, "; ")
}
