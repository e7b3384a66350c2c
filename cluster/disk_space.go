package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cantus-bus/cantus/cluster/ask"
	"github.com/cantus-bus/cantus/internal/pause"
)

const (
	diskInterval = time.Second
	// handOverAfter is the number of bad readings in a row after which a leader hands over.
	handOverAfter = 2
)

// diskWatch watches the free space of the disks of the data folder and of the log. While one has
// too little, the node refuses publishes.
type diskWatch struct {
	n    *Node
	low  atomic.Bool  // there is less than Options.MinFreeBytes
	free atomic.Int64 // bytes at the last check; -1: not known
}

// freeBytes returns how many bytes an unprivileged process can still write to the disk of dir.
func freeBytes(dir string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, err
	}
	return int64(st.Bavail) * int64(st.Bsize), nil
}

// check reads the free space and updates low.
func (d *diskWatch) check() {
	o, log := &d.n.opts, d.n.log
	free, err := o.FreeBytes(o.DataDir)
	logFree, logErr := o.FreeBytes(d.n.folder.RaftDir())
	if err := errors.Join(err, logErr); err != nil {
		d.free.Store(-1)
		log.Warn("cannot read the free space of the data folder's disk", "dir", o.DataDir, "error",
			err)
		return
	}
	dir := o.DataDir
	if logFree < free {
		free, dir = logFree, d.n.folder.RaftDir()
	}
	d.free.Store(free)
	low := o.MinFreeBytes > 0 && free < o.MinFreeBytes
	if d.low.Swap(low) != low {
		log.Warn("free disk space passed the limit", "dir", dir, "free_bytes", free, "limit_bytes",
			o.MinFreeBytes, "publishes_refused", low)
	}
}

// run checks the disk regularly until ctx ends. If this node leads, and its disk is low or history
// cannot be written, it hands over the leadership. It does so early, because applying entries has
// to wait once the tip is full of messages that are not in history.
func (d *diskWatch) run(ctx context.Context) {
	bad := 0
	for pause.For(ctx, diskInterval) {
		d.check()
		if shrink := d.n.raft.stores.Shrink; shrink != nil && d.low.Load() {
			shrink()
		}
		if !d.n.raft.isLeader() || !d.low.Load() && !d.n.stream.ArchivingFails() {
			bad = 0
			continue
		}
		if bad++; bad >= handOverAfter {
			bad = 0
			d.handOver(ctx)
		}
	}
}

// handOver transfers the leadership to a healthy voter with enough disk space, if there is one.
func (d *diskWatch) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	answers, _ := d.n.asker.Statuses(ctx, d.n.raft.otherVoters())
	for id, a := range answers {
		if a.DiskLow || a.Problem != "" {
			continue
		}
		d.n.log.Warn("handing over the leadership: the disk is nearly full, or history cannot be written",
			"to", id)
		if err := d.n.transferTo(id); err != nil {
			d.n.log.Warn("cannot hand over the leadership", "to", id, "error", err)
		}
		return
	}
}
