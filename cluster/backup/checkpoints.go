package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/cantus-bus/cantus/cluster/checkpoints"
	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/processor"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// AddCheckpoints adds the files that the checkpoints in a machine name. The machine must have the
// state of the backup's snapshot. lost are the sums of those that the backup must do without.
func (i *Info) AddCheckpoints(m *fsm.Machine, lost []string) {
	for _, f := range checkpoints.Named(m.Processors()) {
		if sum := f.Sum.String(); slices.Contains(lost, sum) {
			i.LostCheckpoints = append(i.LostCheckpoints, sum)
		} else {
			i.Checkpoints = append(i.Checkpoints, File{int64(f.Size), sum})
			i.Bytes += int64(f.Size)
		}
	}
}

// fetchCheckpoints adds the files of checkpoints to info, and fetches them. Only the state says
// which they are, so it must be in the folder.
func (m *maker) fetchCheckpoints(ctx context.Context, info *Info, manifest []byte) error {
	described, err := snapshot.Decode(manifest)
	if err != nil {
		return err
	}
	f, err := m.fs.Open(m.path(info.State))
	if err != nil {
		return err
	}
	defer f.Close()
	state, err := stream.LoadState(io.NewSectionReader(f, 0, info.State.Size), described.Point)
	if err != nil {
		return fmt.Errorf("load the state of snapshot %s: %w", info.Snapshot, err)
	}
	info.AddCheckpoints(state.Machine, nil)
	m.total = info.Bytes
	for _, f := range info.Checkpoints {
		if err := m.fetchCheckpoint(ctx, f); err != nil {
			return fmt.Errorf("a checkpoint of processor %s: %w", ownerOf(state.Machine, f), err)
		}
	}
	return nil
}

// fetchCheckpoint fetches the file of a checkpoint. A node that finds damage in it ends the
// transfer, and gets the file from another node. A second attempt waits for that.
func (m *maker) fetchCheckpoint(ctx context.Context, f File) error {
	before := m.done
	err := m.fetch(ctx, f)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		m.done = before
		_, err = m.fetchPart(ctx, f)
	}
	return err
}

// ownerOf returns the name of a processor that has a checkpoint with the file f.
func ownerOf(m *fsm.Machine, f File) string {
	for _, p := range m.Processors() {
		for _, c := range p.Checkpoints {
			if c.Sum.String() == f.SHA256 {
				return p.Name
			}
		}
	}
	return ""
}

// checkCheckpoints checks that BACKUP.json lists exactly the files that the state names.
func (b *checkedBackup) checkCheckpoints() error {
	var want Info
	want.AddCheckpoints(b.state.Machine, b.info.LostCheckpoints)
	if !slices.Equal(want.Checkpoints, b.info.Checkpoints) {
		return fmt.Errorf("%w: %s does not list the checkpoints of snapshot %s: %s", ErrNotWhole,
			infoFile, b.info.Snapshot, adviceRemoveInfo)
	}
	return nil
}

// writeCheckpoints writes the files of checkpoints, and takes those that have none out of the state
// machine. No node starts on the folder yet, so the files need no temporary names.
func (r *restorer) writeCheckpoints(ctx context.Context) error {
	r.state.Machine.ForgetStates(func(sum processor.Sum) bool {
		return slices.Contains(r.info.LostCheckpoints, sum.String())
	})
	if len(r.info.Checkpoints) == 0 {
		return nil
	}
	dir := filepath.Join(r.data, datadir.CheckpointDir)
	if err := r.fs.MkdirAll(dir); err != nil {
		return err
	}
	for _, f := range r.info.Checkpoints {
		to, err := r.fs.Create(filepath.Join(dir, f.SHA256))
		if err == nil {
			err = errors.Join(r.copyFile(ctx, f, to), to.Sync(), to.Close())
		}
		if err != nil {
			return fmt.Errorf("write the state %s of a checkpoint: %w", f.SHA256, err)
		}
	}
	return r.fs.SyncDir(dir)
}

// HasFile reports whether the file at a path has a SHA-256, which is hexadecimal.
func HasFile(ctx context.Context, path, sum string) bool {
	got, err := hashFile(ctx, vfs.OS(), path)
	return err == nil && got == sum
}
