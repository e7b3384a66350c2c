package startup

import (
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/snapshot"
)

// Files are the files from which a node starts.
type Files struct {
	Folder     *datadir.Folder
	Snapshots  *snapshot.Store // nil if the node keeps no history
	Stable     raft.StableStore
	HistoryDir string
	InMemory   bool // the log and the vote are lost when the node closes
	Log        hclog.Logger
}

// Open returns the log with which raft starts. It returns an error if the node must not start from
// these files. If they are damaged, the error wraps a datadir.Damage.
func (f *Files) Open(logs raft.LogStore) (raft.LogStore, error) {
	logs, err := f.chooseStart(logs)
	if err != nil {
		return nil, err
	}
	if err := f.checkLog(logs); err != nil {
		return nil, err
	}
	return logs, f.raiseTerm()
}

// HasSnapshot reports whether the node starts from a snapshot.
func (f *Files) HasSnapshot() bool {
	if f.Snapshots == nil {
		return false
	}
	_, ok := f.Snapshots.Newest()
	return ok
}

// RaftDamage returns err, with which raft failed to start, as a datadir.Damage of the raft log. If
// the disk cannot read the files, it adds the disk's error, and the files do not count as damaged.
func (f *Files) RaftDamage(err error) error {
	if !f.InMemory {
		if rerr := raftlog.Readable(f.Folder.RaftDir()); rerr != nil {
			return errors.Join(err, rerr)
		}
	}
	return datadir.Damaged(datadir.PartRaft, err)
}

// chooseStart chooses the newest snapshot whose files are whole, and the log after it. It checks
// that the two match, and deletes a log that a snapshot of another node has overtaken. The returned
// log also knows the last entry of the snapshot, so that raft can refer to it.
func (f *Files) chooseStart(logs raft.LogStore) (raft.LogStore, error) {
	first, last, err := raftlog.Bounds(logs)
	if err != nil {
		return nil, err
	}
	var m *snapshot.Manifest
	if f.Snapshots != nil {
		if m, err = f.Snapshots.NewestWhole(); err != nil {
			return nil, err
		}
	}
	if m == nil {
		return logs, f.checkLogAlone(first, last)
	}
	if own := f.Folder.Identity().ClusterID; own != m.Cluster {
		return nil, fmt.Errorf(
			"data folder %s is of cluster %q, but its snapshot %s is of cluster %q: one of them was replaced: restore it",
			f.Folder.Dir, own, m.ID(), m.Cluster)
	}
	if newer := f.unusable(m.Index); newer != nil {
		problem := fmt.Errorf(
			"%w, and the raft log (entries %d to %d) does not continue after %s, the snapshot before it",
			newer, first, last, m.ID())
		if err := f.checkNeed(m.Index, first, last, problem); err != nil {
			return nil, err
		}
		f.Log.Error("a snapshot cannot be used: starting from the previous one and the log",
			"problem", newer, "from", m.ID())
	} else if first > m.Index+1 {
		return nil, &datadir.Damage{
			Part: datadir.PartSnapshot,
			Need: f.need(first, last),
			Err: fmt.Errorf(
				"the raft log of data folder %s begins with entry %d, its newest snapshot %s ends with %d: the entries between them are missing: %s",
				f.Folder.Dir, first, m.ID(), m.Index, datadir.HowToMend),
		}
	} else if err := f.wipeOvertaken(logs, m, last); err != nil {
		return nil, err
	}
	return raftlog.After(logs, m.Index, m.Term), nil
}

var errNoSnapshot = errors.New("there is no snapshot")

// checkLogAlone returns an error if the node cannot start from its log without a snapshot.
func (f *Files) checkLogAlone(first, last uint64) error {
	if f.Snapshots == nil {
		return f.checkNoHistory(first, last)
	}
	problem := f.unusable(0)
	if problem == nil {
		problem = errNoSnapshot
	}
	return f.checkNeed(0, first, last,
		fmt.Errorf("the raft log of data folder %s begins with entry %d, and %w", f.Folder.Dir,
			first, problem))
}

// checkNoHistory returns an error if a node that keeps no history kept it before, and cannot start
// without it.
func (f *Files) checkNoHistory(first, last uint64) error {
	if first > 1 {
		return fmt.Errorf("the raft log of data folder %s begins with entry %d: earlier entries are in snapshots and history: start it with history",
			f.Folder.Dir, first)
	}
	if last == 0 && f.Folder.HasSnapshots() {
		return fmt.Errorf("data folder %s has snapshots, and its log cannot be used without them: start it with history",
			f.Folder.Dir)
	}
	return nil
}

// unusable returns an error that names a snapshot which ends after the given entry and cannot be
// used. It returns nil if there is none.
func (f *Files) unusable(after uint64) error {
	for _, d := range f.Snapshots.Problems() {
		// If the id is not valid, the index is 0, and the snapshot may have been the newest.
		if index := datadir.SnapshotIndex(d.ID); index == 0 || index > after {
			return fmt.Errorf("snapshot %s cannot be used: %w", d.ID, d.Err)
		}
	}
	for _, k := range f.Snapshots.Snapshots() {
		if k.Manifest.Index > after {
			return fmt.Errorf("snapshot %s needs history up to seq %d, which is not in %s",
				k.Manifest.ID(), k.Manifest.WindowSeq, f.HistoryDir)
		}
	}
	return nil
}

// wipeOvertaken deletes the log if a snapshot of another node has overtaken it: the log ends before
// the snapshot m, or differs from it at m's last entry. Nothing in such a log is needed: the
// snapshot has all committed entries up to its end, and entries after a wrong one were never
// committed.
//
// If m was made by this node, its log cannot be behind m, unless the log was replaced or has lost
// its end. Then the node has forgotten what it promised, and wipeOvertaken returns a
// datadir.Damage.
func (f *Files) wipeOvertaken(logs raft.LogStore, m *snapshot.Manifest, last uint64) error {
	if last == 0 {
		return nil // checkLog checks whether the log may be empty
	}
	behind, err := raftlog.Behind(logs, last, m.Index, m.Term)
	if err != nil {
		return f.RaftDamage(err)
	}
	fetched := f.Folder.Identity().Overtaken == m.ID()
	switch {
	case !behind && fetched:
		return f.Folder.SetOvertaken("")
	case !behind:
		return nil
	case !fetched && !f.InMemory:
		return datadir.Damaged(datadir.PartRaft,
			fmt.Errorf("the raft log of data folder %s ends with entry %d, or its entry %d is not that of snapshot %s, which was made here: the log was replaced: %s",
				f.Folder.Dir, last, m.Index, m.ID(), datadir.HowToMend))
	}
	f.Log.Info("deleting a log that a snapshot has overtaken", "snapshot", m.ID(), "last_index",
		last)
	if err := f.Folder.SetEmptyLog(); err != nil {
		return err
	}
	return raftlog.Wipe(logs, last)
}

// need returns what a snapshot must have, so that the node can start from it and from its log,
// which has the entries from first to last.
func (f *Files) need(first, last uint64) datadir.Need {
	s := datadir.Need{
		First: first,
		Last:  last,
		Held:  datadir.SnapshotIndex(f.Folder.Identity().Overtaken),
	}
	for _, d := range f.Snapshots.Problems() {
		s.Held = max(s.Held, datadir.SnapshotIndex(d.ID))
	}
	for _, k := range f.Snapshots.Snapshots() {
		s.Held = max(s.Held, k.Manifest.Index)
	}
	return s
}

// checkNeed returns nil if the node can start from a snapshot that ends with the entry index, or
// without a snapshot if index is 0. Otherwise it reports a damaged log if the log has lost its end,
// and damaged snapshots with the text of problem if not.
func (f *Files) checkNeed(index, first, last uint64, problem error) error {
	s := f.need(first, last)
	if s.Gap(index) == nil {
		return nil
	}
	id := f.Folder.Identity()
	switch {
	case last == 0 && id.HasLog:
		return f.logGone()
	case last > 0 && last < s.Held && s.Held != datadir.SnapshotIndex(id.Overtaken):
		return datadir.Damaged(datadir.PartRaft,
			fmt.Errorf("the raft log of data folder %s ends with entry %d, but this node made a snapshot of the entries up to %d: the log was replaced: %s",
				f.Folder.Dir, last, s.Held, datadir.HowToMend))
	}
	return &datadir.Damage{
		Part: datadir.PartSnapshot,
		Err:  fmt.Errorf("%w: %s", problem, datadir.HowToMend),
		Need: s,
	}
}

// checkLog returns an error if the node has lost its log or its vote. Such a node must not go on
// under its id: the others count on what it promised to keep, and a majority that includes it could
// lose acknowledged messages. If there is a log, checkLog records that in the node's identity.
func (f *Files) checkLog(logs raft.LogStore) error {
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}
	id := f.Folder.Identity()
	if last > 0 && id.ClusterID == "" {
		return fmt.Errorf("data folder %s holds a raft log but no cluster id: identity.json was replaced: restore it",
			f.Folder.Dir)
	}
	if f.InMemory {
		return nil
	}
	if last == 0 {
		if id.HasLog {
			return f.logGone()
		}
		return nil
	}
	if term, err := f.Stable.GetUint64(raftlog.TermKey); err != nil || term == 0 {
		return f.RaftDamage(fmt.Errorf(
			"term and vote of data folder %s are gone (raft/stable.db): %s",
			f.Folder.Dir, datadir.HowToMend))
	}
	return f.Folder.SetHasLog()
}

func (f *Files) logGone() error {
	return datadir.Damaged(datadir.PartRaft,
		fmt.Errorf("the raft log of data folder %s is gone: %s",
			f.Folder.Dir, datadir.HowToMend))
}

// raiseTerm raises the node's term to that of the snapshot from which it starts. Raft does the same
// when it hears of a newer term from a leader, but the snapshot may have been fetched while raft
// did not run. This is safe because the node has not voted in a term that it did not know.
func (f *Files) raiseTerm() error {
	if f.Snapshots == nil {
		return nil
	}
	m, ok := f.Snapshots.Newest()
	if !ok {
		return nil
	}
	term, err := f.Stable.GetUint64(raftlog.TermKey)
	if err != nil && err.Error() != raftlog.ErrNoKey { // raft compares the text too
		return fmt.Errorf("read the term: %w", err)
	}
	if term >= m.Term {
		return nil
	}
	if err := f.Stable.SetUint64(raftlog.TermKey, m.Term); err != nil {
		return fmt.Errorf("store the term: %w", err)
	}
	return nil
}
