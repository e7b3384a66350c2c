package cluster

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/snapshot"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// Open starts a node. It returns when the node runs, which may be before there is a leader.
//
// If files of the node are damaged, and other nodes may be able to help, Open starts the node
// without these files, and the node repairs them or joins as a new node; see Options.OnDamage.
// Otherwise it returns an error that wraps datadir.ErrDamaged.
func Open(o Options) (*Node, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	f, damage, err := openFolder(&o)
	if err != nil {
		return nil, fmt.Errorf("cluster: open %s: %w", o.DataDir, err)
	}
	id := f.Identity()
	if noted := f.NotedDamage(); damage == nil && noted != nil && mayMend(&o, &id, noted) {
		damage = noted
	}
	n, err := openNode(o, f, damage)
	if err != nil && damage == nil && mayMend(&o, &id, err) {
		n, err = openNode(o, f, err)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return n, nil
}

// openFolder opens the data folder. If the identity is damaged and other nodes may be able to help,
// it returns the folder with a provisional identity, and the damage.
func openFolder(o *Options) (f *datadir.Folder, damage, err error) {
	p := placeOf(o)
	f, err = datadir.Open(p, o.Logger)
	if f == nil || err == nil {
		return f, nil, err
	}
	if !mayMend(o, &datadir.Identity{}, err) {
		return nil, nil, errors.Join(err, f.Close())
	}
	f.StandIn(snapshot.ClusterIn(p.HistoryFS, filepath.Join(p.Dir, datadir.SnapshotDir)))
	return f, err, nil
}

// placeOf returns where the files of a node with these options are.
func placeOf(o *Options) datadir.Place {
	p := datadir.Place{Dir: o.DataDir, LogDir: o.LogDir, FS: vfs.OS(), HistoryFS: vfs.OS()}
	if h := o.Stream.History; h != nil {
		p.HistoryDir = h.Dir
		if h.FS != nil {
			p.HistoryFS = h.FS
		}
	}
	return p
}

// openNode starts a node on its folder. If the manifest of history is damaged, it repairs the
// manifest first. After an error, the folder stays open.
func openNode(o Options, f *datadir.Folder, damage error) (*Node, error) {
	n, err := startNode(o, f, damage)
	d := datadir.DamageOf(err)
	if d == nil || d.Part != datadir.PartManifest || o.OnDamage != OnDamageRejoin {
		return n, err
	}
	id := f.Identity()
	if err := repairManifest(&o, err, mayMend(&o, &id, err)); err != nil {
		return nil, fmt.Errorf("cluster: open %s: %w", o.DataDir, err)
	}
	return startNode(o, f, damage)
}

// startNode starts a node on its folder. If damage is not nil, the node does not run on its files,
// but asks other nodes for help. After an error, the folder stays open.
func startNode(o Options, f *datadir.Folder, damage error) (*Node, error) {
	stream, err := stream.Open(stream.Options{Tip: o.Stream.Tip, History: o.Stream.History})
	if err != nil {
		return nil, err
	}
	n := newNode(o, f, stream, datadir.DamageOf(damage))
	if err := n.start(); err != nil {
		n.cancel()
		n.metrics.set.Close()
		return nil, errors.Join(fmt.Errorf("cluster: open node on %s: %w", o.DataDir, err),
			stream.Close())
	}
	return n, nil
}
