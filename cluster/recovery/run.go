package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/backup"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftfsm"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
)

// A cluster that has lost the logs or the votes of a majority cannot continue. Run makes the first
// node of a new cluster from the data folder of one of its nodes, while no node runs:
//
//  1. Link the files of the snapshots and of history into <folder>.recovering, or copy them. The
//     data folder itself is only read.
//  2. Load the newest undamaged snapshot there, and apply all later entries of the log, committed
//     or not.
//  3. Take a snapshot, and make a backup of it whose files are links.
//  4. Restore the backup.
//  5. Remove <folder>.recovering.
//
// The node with the newest log entry has every acknowledged message. The newest entry is the one
// with the highest term and, among equal terms, the highest index. After a crash, the same call
// starts from the beginning.

// workSuffix is the end of the name of the folder with the links.
const workSuffix = ".recovering"

// ErrPartial means that some messages or checkpoints cannot be recovered from the data folder.
var ErrPartial = errors.New("not everything can be recovered from this folder")

// Options are the options of Run.
type Options struct {
	// Dir is the data folder of a stopped node.
	Dir string
	// Also are the data folders of other nodes of the cluster. They replace a snapshot, log
	// entries or files of checkpoints that are damaged in Dir.
	Also []string
	// DataDir is the folder to make. It must be empty or not exist. If DataDir is "", Run only
	// reports what can be recovered.
	DataDir string
	// Partial lets Run continue without what cannot be recovered.
	Partial  bool
	Progress func(done, total int64) // see backup.Restore; may be nil
	Logger   hclog.Logger            // default: no log
}

// Result describes what can be recovered from a data folder.
type Result struct {
	Dir       string                `json:"dir"`
	LastTerm  uint64                `json:"last_term"`          // of the newest readable log entry
	LastIndex uint64                `json:"last_index"`         // of the same entry
	FirstSeq  uint64                `json:"first_seq"`          // oldest message
	Seq       uint64                `json:"seq"`                // newest message
	Missing   string                `json:"missing,omitempty"`  // what cannot be recovered, and why
	Restored  *backup.RestoreResult `json:"restored,omitempty"` // nil if Options.DataDir is ""
}

// Run recovers the stream from the data folder of a stopped node, and makes the first node of a new
// cluster from it. If messages are known to be missing and o.Partial is false, it returns
// ErrPartial and a Result that describes the rest.
func Run(ctx context.Context, o Options) (Result, error) {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	dir := filepath.Clean(o.Dir)
	r := recovery{o: o, dir: dir, work: dir + workSuffix, result: Result{Dir: o.Dir}}
	if err := r.run(ctx); err != nil {
		return r.result, fmt.Errorf("recover %s: %w", o.Dir, err)
	}
	return r.result, nil
}

// recovery is one call of Run.
type recovery struct {
	o       Options
	dir     string // the data folder
	work    string // the folder of the links
	cluster string // id of the old cluster
	result  Result

	snaps    *snapshot.Store // in work
	stream   *stream.Stream  // its history is in work
	applyErr error           // an entry could not be applied
}

func (r *recovery) run(ctx context.Context) (err error) {
	if _, err := os.Stat(r.dir); err != nil {
		return err
	}
	if r.o.DataDir != "" {
		if err := backup.CheckVacant(r.o.DataDir); err != nil {
			return err
		}
	}
	lock, err := datadir.Lock(r.dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := os.RemoveAll(r.work); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.work)) }()
	if err := linkFolders(r.dir, r.work, datadir.HistoryDir, datadir.SnapshotDir,
		datadir.SpareDir); err != nil {
		return err
	}
	dir, err := r.makeBackup(ctx)
	if err != nil {
		return err
	}
	if r.result.Missing != "" && !r.o.Partial {
		return fmt.Errorf("%w: %s", ErrPartial, r.result.Missing)
	}
	if r.o.DataDir == "" {
		return nil
	}
	restored, err := backup.Restore(ctx, dir, r.o.DataDir, r.o.Progress)
	if err != nil {
		return fmt.Errorf("%w: to replace damaged files in %s, copy them from the same folder of "+
			"another node", err, filepath.Join(r.dir, datadir.HistoryDir))
	}
	r.result.Restored = &restored
	return nil
}

// makeBackup performs steps 2 and 3. It returns the folder of the backup.
func (r *recovery) makeBackup(ctx context.Context) (dir string, err error) {
	if err := r.openStream(); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, r.stream.Close()) }()
	if r.snaps, err = snapshot.Open(vfs.OS(), filepath.Join(r.work, datadir.SnapshotDir),
		r.o.Logger, snapshot.Options{
			Spare:  filepath.Join(r.work, datadir.SpareDir),
			Covers: func(m *snapshot.Manifest) bool { return r.stream.Covers(m.WindowSeq) },
		}); err != nil {
		return "", err
	}
	machine := raftfsm.New(raftfsm.Options{
		Stream:    r.stream,
		Snapshots: r.snaps,
		Context:   ctx,
		Cluster:   func() string { return r.cluster },
		Fail:      func(err error) { r.applyErr = err },
	})
	from, err := r.loadSnapshot(machine)
	if err != nil {
		return "", err
	}
	r.stream.Start()
	last := r.applyLog(ctx, machine, from)
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	r.result.LastIndex, r.result.LastTerm = last.Index, last.Term
	r.result.FirstSeq = r.stream.Machine().FirstSeq()
	r.result.Seq = r.stream.Machine().LastSeq()
	switch {
	case r.result.Seq == 0 && r.result.Missing != "":
		return "", fmt.Errorf("%w: %s", ErrPartial, r.result.Missing)
	case r.result.Seq == 0:
		return "", errors.New("the folder has no messages")
	}
	if from == nil || last.Index > from.Index {
		if err := r.takeSnapshot(machine, last); err != nil {
			return "", err
		}
	}
	return r.backUpNewest(ctx)
}

func (r *recovery) takeSnapshot(machine *raftfsm.FSM, last raft.Log) error {
	sink, err := r.snaps.Begin(snapshot.Manifest{Index: last.Index, Term: last.Term})
	if err != nil {
		return err
	}
	s, err := machine.Snapshot()
	if err == nil {
		err = s.Persist(sink)
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// backUpNewest makes a backup of the newest snapshot. Its files are links. It returns the folder of
// the backup.
func (r *recovery) backUpNewest(ctx context.Context) (dir string, err error) {
	r.stream.StopHistory() // from now on no file is rewritten
	newest := r.snaps.Usable()[0]
	m := newest.Manifest
	if _, end := r.stream.History().Bounds(); end > m.WindowSeq && end > m.Seq {
		r.addMissing("history has messages up to seq %d, and those after seq %d are left out, "+
			"because the log ends before them: the folder of another node may have more", end,
			m.Seq)
	}
	history, folder := r.stream.HistoryFiles(), filepath.Join(r.work, datadir.HistoryDir)
	if slices.ContainsFunc(history, func(f subtree.Meta) bool {
		return f.FirstWindow <= m.Window && m.Window < f.LastWindow
	}) {
		folder = filepath.Join(r.work, "cut")
		if history, err = r.cutHistory(folder, m.Window); err != nil {
			return "", fmt.Errorf("cut history after seq %d: %w", m.WindowSeq, err)
		}
	}
	info, err := backup.Describe(newest.Blob, history)
	if err != nil {
		return "", fmt.Errorf("history does not match the log: %w: try the folder of another node",
			err)
	}
	states := r.findCheckpoints(ctx, info)
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	dir = filepath.Join(r.work, "backup")
	return dir, backup.Assemble(dir, info, newest.Blob, func(name, to string) error {
		if name == "" {
			return linkFile(r.snaps.Path(m.ID()+snapshot.StateSuffix), to)
		}
		return linkFile(cmp.Or(states[name], filepath.Join(folder, name)), to)
	})
}
