package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog/seqlog"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// SeveralLogs is the raft log of one node, in which entries that cannot be read are replaced by
// those of other nodes. It is not safe for concurrent use.
type SeveralLogs struct {
	raft.LogStore // the log of the node
	others        []raft.LogStore
	last          uint64 // last index of LogStore

	// Guess is the index of the first replaced entry that may be wrong, because no later entry can
	// be read in the node's own log. It is 0 if there is none.
	Guess uint64
	// Doubt is why the log may lack its newest entries, or nil.
	Doubt error
}

// OpenSeveral opens the raft logs in several data folders, without changing them. The first log
// that can be opened is that of the node, and the others replace damaged entries. The caller must
// call the returned function to close the logs. OpenSeveral returns an error if no log can be
// opened.
func OpenSeveral(dirs []string) (*SeveralLogs, func(), error) {
	var logs []raft.LogStore
	var closers []func() error
	var errs []error
	closeAll := func() {
		for _, c := range closers {
			_ = c() // nothing was written
		}
	}
	for _, dir := range dirs {
		s, err := folder{vfs.OS(), filepath.Join(dir, datadir.RaftDir)}.openReadOnly()
		if errs = append(errs, err); err != nil {
			continue
		}
		logs, closers = append(logs, s.LogStore), append(closers, s.Close)
	}
	if len(logs) == 0 {
		return nil, nil, errors.Join(errs...)
	}
	last, err := logs[0].LastIndex()
	if err != nil {
		closeAll()
		return nil, nil, err
	}
	s := &SeveralLogs{LogStore: logs[0], others: logs[1:], last: last}
	if errs[0] != nil {
		s.Doubt = fmt.Errorf("it is that of another node: %w", errs[0])
	} else if l, ok := logs[0].(*seqlog.Log); ok {
		s.Doubt = l.HeadLost
	}
	return s, closeAll, nil
}

// GetLog implements raft.LogStore. If an entry cannot be read, it is taken from another log. If two
// logs have the same entry at one index, all entries before it are the same too. So the other log
// must also have the next entry that can be read here.
func (s *SeveralLogs) GetLog(index uint64, l *raft.Log) error {
	err := s.LogStore.GetLog(index, l)
	if err == nil || len(s.others) == 0 {
		return err
	}
	next := s.nextReadable(index)
	for _, other := range s.others {
		var same raft.Log
		if next.Index > 0 && (other.GetLog(next.Index, &same) != nil || same.Term != next.Term) {
			continue
		}
		if other.GetLog(index, l) == nil {
			if next.Index == 0 && s.Guess == 0 {
				s.Guess = index
			}
			return nil
		}
	}
	return err
}

// nextReadable returns the first entry after index that can be read in the node's own log. Its
// index is 0 if there is none.
func (s *SeveralLogs) nextReadable(index uint64) raft.Log {
	for i := index + 1; i <= s.last; i++ {
		var l raft.Log
		if s.LogStore.GetLog(i, &l) == nil {
			return l
		}
	}
	return raft.Log{}
}
