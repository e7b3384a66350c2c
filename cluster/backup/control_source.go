package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/exchange"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/control"
	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/subtree"
)

// ControlSource is a node that is reached over its control plane. It can be used for one backup at
// a time.
type ControlSource struct {
	c          *control.Client
	allowStale bool
	stale      string
}

// NewControlSource returns a source that sends its requests to c. All requests must reach the same
// node, see control.Client.One.
func NewControlSource(c *control.Client) *ControlSource { return &ControlSource{c: c} }

// AllowStale allows a backup that may lack acknowledged messages, for example of a node that was
// removed from the cluster. Call it before the backup.
func (s *ControlSource) AllowStale() { s.allowStale = true }

// Stale returns what the backup may lack, and why. It returns "" if the backup has every message
// that was acknowledged before it began. Call it after the backup.
func (s *ControlSource) Stale() string { return s.stale }

// path returns the path of a request with the parameters that all requests have.
func (s *ControlSource) path(p string) string {
	if s.allowStale {
		p += "?allow_stale=true"
	}
	return p
}

// Snapshot implements Source.
func (s *ControlSource) Snapshot(ctx context.Context) (string, error) {
	var taken struct {
		report.SnapshotInfo
		Stale string `json:"stale"`
	}
	err := s.c.Post(ctx, s.path("/v1/snapshot"), struct{}{}, &taken)
	s.stale = taken.Stale
	return taken.ID, err
}

// List implements Source.
func (s *ControlSource) List(ctx context.Context, id string) ([]byte, []subtree.Meta, error) {
	var list report.FileList
	if err := s.c.Get(ctx, s.path("/v1/files"), &list); err != nil {
		return nil, nil, err
	}
	for _, f := range list.Files {
		if f.Damaged {
			return nil, nil, fmt.Errorf("file %s of node %s is damaged: "+
				"try again later, since the node repairs it if another node has the file, "+
				"or back up from another node (--http)", f.Name, list.Node)
		}
	}
	for _, snap := range list.Snapshots {
		if snap.ID == id {
			metas, err := exchange.Metas(&list)
			return snap.Manifest, metas, err
		}
	}
	return nil, nil, fmt.Errorf("snapshot %s: %w", id, fs.ErrNotExist)
}

// A node that lacks the file of a checkpoint has fetchWait to get it from another node.
const (
	fetchWait = time.Minute
	fetchPoll = 200 * time.Millisecond
)

// Open implements Source. It waits for the file of a checkpoint that the node still has to fetch.
func (s *ControlSource) Open(ctx context.Context, sum [sha256.Size]byte,
	offset int64) (io.ReadCloser, error) {
	for end := time.Now().Add(fetchWait); ; {
		r, err := s.c.Open(ctx, s.path(fmt.Sprintf("/v1/files/%x", sum)), offset)
		if err == nil || !s.hasCheckpoint(ctx, sum) {
			return r, err
		}
		if time.Now().After(end) || !pause.For(ctx, fetchPoll) {
			return nil, cmp.Or(ctx.Err(), fmt.Errorf("file %x is missing or damaged on the node: "+
				"back up from another node (--http), or copy the file from an earlier backup "+
				"to the node's folder %q", sum, datadir.CheckpointDir))
		}
	}
}

// hasCheckpoint reports whether the node knows a checkpoint whose file has a sum.
func (s *ControlSource) hasCheckpoint(ctx context.Context, sum [sha256.Size]byte) bool {
	var list report.FileList
	return s.c.Get(ctx, s.path("/v1/files"), &list) == nil && slices.ContainsFunc(list.Checkpoints,
		func(f report.FileInfo) bool { return f.SHA256 == hexSum(sum) })
}
