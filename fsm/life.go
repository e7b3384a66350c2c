package fsm

import (
	"fmt"
	"math"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/bugs"
)

// The cluster version determines what the log and a written state may contain. It is the highest
// version that all members support. When the last member has been upgraded, the leader raises it
// with an entry, and only then proposes entries that need it. So nodes can be upgraded one at a
// time, and the others understand everything that they receive.
//
//	1  the first version
//	2  entries of record.KindVersion; states hold the cluster version and the stream's branches
//	3  windows are split by the newest plans and aligned (see Layout); plans may be aligned
//	4  generations may be in place
//	5  batches may have commands for processors; states hold the processors
//	6  the same for groups
//	7  groups can be rewound
const (
	FirstVersion   = 1
	alignedVersion = 3
	inPlaceVersion = 4
	commandVersion = 5
	groupVersion   = 6
	rewindVersion  = 7
	NewestVersion  = 7 // the highest version that this program supports
)

// life holds the cluster version and the origin of the stream.
type life struct {
	// version is the current cluster version. It only grows. Invariant: FirstVersion to
	// NewestVersion.
	version uint64
	// branches are the stream's branches if it was restored from a backup. If they are empty, the
	// cluster's own branch is the first. Only Fork changes them.
	branches branch.Lineage

	visible atomic.Uint64 // copy of version for other goroutines
}

func (l *life) setVersion(v uint64) {
	l.version = v
	l.visible.Store(v)
}

// raise raises the cluster version to v. It does nothing if the version is already v or higher,
// because two leaders may propose the same version.
func (l *life) raise(v uint64, r *Result) {
	l.setVersion(max(l.version, v))
	r.Detail = l.version
}

// checkVersion returns an error if this program is too old for cluster version v.
func checkVersion(v uint64) error {
	if v <= NewestVersion {
		return nil
	}
	return fmt.Errorf("the cluster uses version %d, but this program supports only versions up to %d: upgrade this node: %w",
		v, NewestVersion, ErrInvariant)
}

// ClusterVersion returns the current cluster version. It is safe for concurrent use.
func (m *Machine) ClusterVersion() uint64 { return m.life.visible.Load() }

// Aligns reports whether the cluster version allows aligned files. It is safe for concurrent use.
func (m *Machine) Aligns() bool { return m.ClusterVersion() >= alignedVersion }

// AllowsInPlace reports whether the cluster version allows generations in place. It is safe for
// concurrent use.
func (m *Machine) AllowsInPlace() bool { return m.ClusterVersion() >= inPlaceVersion }

// AllowsCommands reports whether the cluster version allows batches with commands. It is safe for
// concurrent use.
func (m *Machine) AllowsCommands() bool { return m.ClusterVersion() >= commandVersion }

// AllowsGroups reports whether the cluster version allows groups. It is safe for concurrent use.
func (m *Machine) AllowsGroups() bool { return m.ClusterVersion() >= groupVersion }

// AllowsGroupRewinds reports whether the cluster version allows a group to be rewound. It is safe
// for concurrent use.
func (m *Machine) AllowsGroupRewinds() bool { return m.ClusterVersion() >= rewindVersion }

// Branches returns the branches of a stream that was restored from a backup. It returns nil for
// other streams, whose first branch is the cluster's own. The slice is shared and must not be
// changed. Branches is safe for concurrent use once the node runs.
func (m *Machine) Branches() branch.Lineage { return m.life.branches }

// Began returns the time, in unix nanoseconds, at which the stream's current branch began, or 0 for
// the first branch. For retention, no message is older than that: the age of restored messages
// counts from the restore. Began is safe for concurrent use once the node runs.
func (m *Machine) Began() int64 {
	if l := m.life.branches; len(l) > 0 {
		return l[len(l)-1].Began
	}
	return 0
}

// A new branch raises all epochs by at least epochGap, because the old stream may have assigned
// that many to a producer since the backup. It raises them by up to epochSpread more, depending on
// the branch's ID. So two branches made from one backup do not accept each other's sessions. An
// epoch has 32 bits, which is enough for all branches that a stream can have.
const (
	epochGap    = 1 << 16
	epochSpread = 1 << 21
)

// Fork turns the state into that of a new stream, which continues from here independently of the
// old one. root is the first branch of the old stream and is used only if the state has no
// branches. own is the new branch, and now the time at which it begins, in unix nanoseconds.
//
// Producers keep the outcomes of their numbers, but lose their sessions: their epochs continue
// above all that the old stream may have assigned. Their leases start again, because the backup may
// be older than a lease. Processors keep their positions, and get new epochs in the same way. Fork
// is not a log entry, so it may be used only on the state of a stopped node.
func (m *Machine) Fork(root, own branch.ID, now int64) error {
	l := m.life.branches
	if len(l) == 0 {
		l = branch.Lineage{{ID: root}}
	}
	l = append(l[:len(l):len(l)], branch.Branch{ID: own, After: m.seq, Began: now})
	if err := l.Validate(); err != nil {
		return fmt.Errorf("fsm: begin a new branch: %w", err)
	}
	m.life.branches = l
	m.life.setVersion(max(m.life.version, 2)) // the first version whose states hold branches
	if !bugs.SameEpochs {
		m.producers.fork(own, now)
	}
	if m.AllowsCommands() {
		m.processors.Fork(epochGap + uint64(own)%epochSpread)
	}
	return nil
}

// fork ends all sessions by raising the epochs.
func (t *producers) fork(own branch.ID, now int64) {
	for _, p := range t.byID {
		t.floor = max(t.floor, p.epoch)
	}
	t.floor = uint32(min(uint64(t.floor)+epochGap+uint64(own)%epochSpread, math.MaxUint32-1))
	for _, p := range t.byID {
		p.epoch, p.lastUsed = t.floor, max(p.lastUsed, now)
	}
}
