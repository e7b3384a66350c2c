package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/vfs"
	"github.com/cantus-bus/cantus/subtree"
)

// Restore makes the data folder of the only node of a new cluster, in these steps:
//
//  1. Create RESTORING. While it exists, no node starts on the folder, and another Restore may
//     begin from the start.
//  2. Write the files in history/, then their manifest. Write the files in checkpoints/.
//  3. Write a snapshot in snapshots/. Its stream is a new branch. Its manifest names the new
//     cluster, and the new node as the only voter.
//  4. Write the snapshot's term to raft/stable.db, so that the node never votes in an older term.
//  5. Write identity.json with the new ids.
//  6. Remove RESTORING. This is the commit point.
//
// The log is empty, as it may be after a snapshot. The ids are new, so the nodes of the new cluster
// and those of the old one never accept each other.

// restoredAddr is the address of the new node in raft's configuration. Nodes never dial it, because
// gossip has the real address.
const restoredAddr = "restored:0"

// ErrNotEmpty means that the folder to restore into has files.
var ErrNotEmpty = errors.New("folder is not empty")

// RestoreResult describes a restored data folder.
type RestoreResult struct {
	DataDir   string `json:"data_dir"`
	NodeID    string `json:"node_id"`         // new
	ClusterID string `json:"cluster_id"`      // new
	FromID    string `json:"from_cluster_id"` // of the cluster that was backed up
	FirstSeq  uint64 `json:"first_seq"`       // oldest message
	Seq       uint64 `json:"seq"`             // newest message
	Branch    string `json:"branch"`          // of the messages after Seq, as positions name it
	Files     int    `json:"files"`           // of history
	Bytes     int64  `json:"bytes"`           // of all files

	CheckpointFiles int `json:"checkpoint_files"`
}

// Restore checks the backup in dir and makes a data folder from it. It returns ErrNotEmpty if
// CheckVacant refuses dataDir. progress gets the number of bytes checked, and then the number of
// bytes written; it may be nil.
func Restore(ctx context.Context, dir, dataDir string,
	progress func(done, total int64)) (RestoreResult, error) {
	r, err := restore(ctx, vfs.OS(), dir, dataDir, progress)
	if err != nil {
		return r, fmt.Errorf("restore %s into %s: %w", dir, dataDir, err)
	}
	return r, nil
}

func restore(ctx context.Context, fsys vfs.FS, dir, dataDir string,
	progress func(done, total int64)) (RestoreResult, error) {
	if err := CheckVacant(dataDir); err != nil {
		return RestoreResult{}, err
	}
	b, err := openBackup(ctx, fsys, dir, progress)
	if err != nil {
		return RestoreResult{}, err
	}
	b.done = 0
	id := datadir.Identity{
		Format:    datadir.IdentityFormat,
		NodeID:    uuid.NewString(),
		ClusterID: uuid.NewString(),
	}
	r := restorer{checkedBackup: b, data: dataDir, id: id}
	if err := r.run(ctx); err != nil {
		return RestoreResult{}, err
	}
	return RestoreResult{
		DataDir:   dataDir,
		NodeID:    id.NodeID,
		ClusterID: id.ClusterID,
		FromID:    b.info.ClusterID,
		FirstSeq:  b.info.FirstSeq,
		Seq:       b.info.Seq,
		Branch:    branch.Of(id.ClusterID).String(),
		Files:     len(b.info.History),
		Bytes:     b.info.Bytes,

		CheckpointFiles: len(b.info.Checkpoints),
	}, nil
}

// CheckVacant returns ErrNotEmpty if Restore cannot use the folder dir, and datadir.ErrLocked if a
// node runs on it. Restore can use a folder that does not exist, an empty one, and one that an
// unfinished Restore has left.
func CheckVacant(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if datadir.RestoreUnfinished(dir) {
		return nil
	}
	for _, e := range entries {
		switch name := e.Name(); name {
		case datadir.LockFile, datadir.RestoringFile + vfs.TempSuffix:
			// A Restore that ended in step 1 leaves these files.
		default:
			if err := datadir.CheckUnlocked(dir); errors.Is(err, datadir.ErrLocked) {
				return err // nobody should empty this folder
			}
			return fmt.Errorf("%w: it has %s: name a new folder, or empty this one", ErrNotEmpty,
				name)
		}
	}
	return nil
}

// restorer restores one backup.
type restorer struct {
	*checkedBackup
	data string // the data folder
	id   datadir.Identity
}

func (r *restorer) run(ctx context.Context) error {
	if err := os.MkdirAll(r.data, 0o700); err != nil {
		return err
	}
	lock, err := datadir.Lock(r.data)
	if err != nil {
		return err
	}
	defer lock.Close()
	restoring := filepath.Join(r.data, datadir.RestoringFile)
	if err := vfs.Replace(r.fs, restoring, []byte("from "+r.dir+"\n")); err != nil {
		return err
	}
	for _, part := range []string{datadir.HistoryDir, datadir.SnapshotDir, datadir.RaftDir,
		datadir.CheckpointDir} {
		if err := os.RemoveAll(filepath.Join(r.data, part)); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{
		r.writeHistory, r.writeCheckpoints, r.writeSnapshot, r.writeTerm,
	} {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := r.id.Save(r.fs, r.data); err != nil {
		return err
	}
	// Make the name of the data folder durable before the commit point.
	if err := r.fs.SyncDir(filepath.Dir(filepath.Clean(r.data))); err != nil {
		return err
	}
	if err := r.fs.Remove(restoring); err != nil {
		return err
	}
	return r.fs.SyncDir(r.data)
}

// writeHistory writes the files of history, then the manifest that lists them.
func (r *restorer) writeHistory(ctx context.Context) (err error) {
	store, err := subtree.Open(r.fs, filepath.Join(r.data, datadir.HistoryDir), r.state.Table,
		subtree.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	for i := range r.info.History {
		f := &r.info.History[i]
		in, err := store.Receive(f.meta)
		if err != nil {
			return err
		}
		err = r.copyFile(ctx, f.File, in)
		if err == nil {
			err = in.Commit()
		}
		if err = errors.Join(err, in.Close()); err != nil {
			return fmt.Errorf("write %s: %w", f.Name, err)
		}
	}
	if len(r.info.History) == 0 {
		return nil
	}
	return store.Install(r.info.metas())
}

// writeSnapshot writes the snapshot for the new cluster. Its stream is a branch of the stream in
// the backup.
func (r *restorer) writeSnapshot(ctx context.Context) error {
	store, err := snapshot.Open(r.fs, filepath.Join(r.data, datadir.SnapshotDir),
		hclog.NewNullLogger(), snapshot.Options{})
	if err != nil {
		return err
	}
	if err := r.state.Machine.Fork(branch.Of(r.info.ClusterID), branch.Of(r.id.ClusterID),
		time.Now().UnixNano()); err != nil {
		return err
	}
	voter := raft.Server{
		Suffrage: raft.Voter,
		ID:       raft.ServerID(r.id.NodeID),
		Address:  restoredAddr,
	}
	sink, err := store.Begin(snapshot.Manifest{
		Index:       r.manifest.Index,
		Term:        r.manifest.Term,
		Config:      raft.Configuration{Servers: []raft.Server{voter}},
		ConfigIndex: r.manifest.ConfigIndex,
	})
	if err != nil {
		return err
	}
	if err := sink.WriteState(func(w io.Writer) error { return r.writeState(ctx, w) }); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	sink.Describe(r.id.ClusterID, r.manifest.Point, time.Unix(0, r.manifest.Time), r.info.metas())
	return sink.Close()
}

// writeState writes the state machine on its new branch, and then the tail from the backup: the
// messages after the last sealed window.
func (r *restorer) writeState(ctx context.Context, w io.Writer) error {
	b := bufio.NewWriterSize(w, 1<<20)
	if err := stream.WriteMachine(b, r.state.Machine.Capture()); err != nil {
		return err
	}
	f, err := r.fs.Open(r.path(r.info.State))
	if err != nil {
		return err
	}
	defer f.Close()
	tail := io.NewSectionReader(f, r.state.Tail, r.info.State.Size-r.state.Tail)
	if _, err := io.Copy(b, &contextReader{ctx, tail}); err != nil {
		return err
	}
	r.advance(r.info.State.Size)
	return b.Flush()
}

// writeTerm writes the snapshot's term as raft's current term. Otherwise the node could add entries
// to the log that have an older term than the snapshot.
func (r *restorer) writeTerm(context.Context) error {
	dir := filepath.Join(r.data, datadir.RaftDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(raftlog.WriteTerm(dir, r.manifest.Term), r.fs.SyncDir(dir))
}
