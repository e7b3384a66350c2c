package report

import "time"

// Roles of a node in NodeStatus.
const (
	RoleLeader   = "leader"
	RoleFollower = "follower"
	RoleNonVoter = "non-voter" // joining; becomes a voter when it is stable
	RoleReplica  = "replica"   // never becomes a voter
	RoleNew      = "new"       // belongs to no cluster yet
	RoleLeft     = "left"      // known, but not in the cluster
)

// States of a cluster in Status.
const (
	StateHealthy  = "healthy"
	StateDegraded = "degraded" // accepts publishes, but has a problem or tolerates fewer failures
	StateDown     = "down"     // has no leader or no quorum, and accepts no publishes
	StateWaiting  = "waiting"  // the node that answers belongs to no cluster yet
)

// Status describes a cluster as one node sees it.
type Status struct {
	ClusterID string `json:"cluster_id"`
	NodeID    string `json:"node_id"` // the node that answers

	State    string   `json:"state"`   // one of the State constants
	Healthy  bool     `json:"healthy"` // State is StateHealthy
	Problems []string `json:"problems,omitempty"`
	Warnings []string `json:"warnings,omitempty"` // do no harm yet
	Leader   string   `json:"leader"`             // node id; "" if there is none
	Term     uint64   `json:"term"`

	// ClusterVersion is the version that all members support. See fsm.NewestVersion.
	ClusterVersion uint64 `json:"cluster_version"`
	// Branch is the branch of the stream, as in positions. It is "" while it is not known.
	Branch string `json:"branch"`

	CommitIndex  uint64       `json:"commit_index"`
	AppliedIndex uint64       `json:"applied_index"` // of the node that answers
	FirstSeq     uint64       `json:"first_seq"`     // oldest message of the node that answers
	AppliedSeq   uint64       `json:"applied_seq"`   // newest message of the node that answers
	Nodes        []NodeStatus `json:"nodes"`
	// FailureTolerance is how many more voters may fail without losing the quorum.
	FailureTolerance int `json:"failure_tolerance"`

	Summary        []Line   `json:"summary"` // see Describe
	DamagedFolders []string `json:"damaged_folders,omitempty"`

	// The other fields describe only the node that answers.

	Time   time.Time `json:"time"` // of its clock
	Topics int       `json:"topics"`

	LogFirstIndex uint64 `json:"log_first_index"` // oldest entry in the log; 0 if it is empty
	// LogKnownBytes is the size of the log without entries from before the node started.
	LogKnownBytes int64          `json:"log_known_bytes"`
	Snapshot      *SnapshotInfo  `json:"snapshot,omitempty"` // the newest; nil if there is none
	CatchUp       *CatchUpStatus `json:"catch_up,omitempty"` // nil if the node is not catching up
	// Aside is nil if the node never stepped aside, or if its damaged files were deleted.
	Aside   *AsideStatus   `json:"stepped_aside,omitempty"`
	History *HistoryStatus `json:"history,omitempty"` // nil if the node keeps no history
}

// NodeStatus describes one node as another node sees it.
type NodeStatus struct {
	ID           string `json:"id"`
	Name         string `json:"name"`
	Role         string `json:"role"` // one of the Role constants
	RaftAddr     string `json:"raft_addr"`
	ClientAddr   string `json:"client_addr"`
	HTTPAddr     string `json:"http_addr"`
	Alive        bool   `json:"alive"`         // according to gossip
	Healthy      bool   `json:"healthy"`       // answers, has no problem, and votes if it should
	Health       string `json:"health"`        // "ok", "bad", "waiting" or "not a member"
	AppliedIndex uint64 `json:"applied_index"` // last log entry that the node has applied
	AppliedSeq   uint64 `json:"applied_seq"`   // newest message that the node has applied
	LagEntries   uint64 `json:"lag_entries"`   // log entries behind the leader
	// LastContactMS is the time since the node heard from the leader, in milliseconds. It is 0 for
	// the leader and -1 if it is not known.
	LastContactMS int64  `json:"last_contact_ms"`
	Version       string `json:"version"`
	Problem       string `json:"problem,omitempty"`
	// Absence is why the node does not answer, in a few words. It is "" if the node answers.
	Absence string `json:"absence,omitempty"`

	DiskFreeBytes int64 `json:"disk_free_bytes,omitempty"` // 0 if it is not known
	HistoryBytes  int64 `json:"history_bytes,omitempty"`   // likewise

	// Aside is like Status.Aside, but Brief has shortened its reason.
	Aside *AsideStatus `json:"stepped_aside,omitempty"`
}
