package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/cluster/datadir"
	"github.com/cantus-bus/cantus/cluster/raftlog"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/faults"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/subtree/plan"
)

// Values of Options.LogStore.
const (
	LogStoreSequential = string(raftlog.Sequential)
	LogStoreBolt       = string(raftlog.Bolt)
	LogStoreMemory     = "memory" // for tests: the node loses its log and its vote when it closes
)

// Defaults of Options.
const (
	DefaultMaxInflight      = 64 << 20
	DefaultEntriesInflight  = 16
	DefaultMinFreeBytes     = 256 << 20
	DefaultPublishWait      = 3 * time.Second
	DefaultHeartbeatTimeout = time.Second
	DefaultElectionTimeout  = time.Second
	DefaultLeaseTimeout     = time.Second
	DefaultCommitTimeout    = 5 * time.Millisecond
	DefaultStallLimit       = 30 * time.Second
	DefaultStabilization    = 10 * time.Second
	DefaultCleanupDeadAfter = 72 * time.Hour
	DefaultRetainInterval   = time.Minute

	DefaultSnapshotBytes = 256 << 20
	DefaultLogKeepBytes  = 512 << 20

	DefaultPlanWindows        = 8
	DefaultInPlaceWindows     = 512
	DefaultStoresPerPartition = plan.DefaultBudget
)

// Options configures Open. Fields that are zero use their defaults.
type Options struct {
	DataDir string // required
	Name    string // for people; default: the node id
	Version string // of the binary, for people; default: "dev"

	// Name of the cluster. Gossip ignores nodes of clusters with other names.
	ClusterName string
	// Number of voters that start a new cluster together. 0 means that the node does not start a
	// cluster, but waits until it is added to one.
	BootstrapExpect int
	Join            []string // gossip addresses of other nodes
	Replica         bool     // the node never votes

	// Addresses to listen on, as host:port. Port 0 means any free port. Default: 127.0.0.1:0.
	RaftListen, GossipListen string
	// Host that other nodes dial; default: the host on which the node listens.
	Advertise string
	// Addresses of the other listeners, which are told to clients and nodes; see Node.SetAddrs.
	ClientAddr, HTTPAddr string
	GossipKey            []byte // encrypts gossip: 16, 24 or 32 bytes; nil means no encryption

	// Stream.History says whether this node keeps history.
	Stream stream.Options
	// History says how history is kept. While this node leads, its policy is in force on all nodes.
	History HistoryPolicy

	// SnapshotBytes and LogKeepBytes have no effect if the node keeps no history. A snapshot is
	// taken when a window is sealed and SnapshotBytes of entries were applied since the last
	// snapshot. Then the log up to the second newest snapshot is deleted, but LogKeepBytes of
	// entries stay, for nodes that were away for a while. Defaults: 256 MiB and 512 MiB.
	SnapshotBytes, LogKeepBytes int64

	// What the node does if its files are damaged and other nodes may be able to help:
	//   - OnDamageRejoin (default): it fetches damaged snapshots and history. If the log, the vote
	//     or the identity is damaged, it moves its files aside and joins under a new id.
	//   - OnDamageRefuse: it does not start.
	OnDamage string

	LogDir          string       // folder for the log, the term and the vote; "": DataDir
	LogStore        string       // LogStoreSequential (default), LogStoreBolt or LogStoreMemory
	Codec           record.Codec // compression of entries; default: LZ4
	Uncompressed    bool         // entries are not compressed, whatever Codec says
	MaxInflight     int          // bytes of publishes that have no outcome yet; default: 64 MiB
	EntriesInflight int          // entries that are proposed and not answered; default: 16
	// Free bytes of the data folder's disk below which publishes are refused. Default: 256 MiB. A
	// negative value means never.
	MinFreeBytes int64
	// How long a publish waits for a leader before it ends as Unavailable; default: 3 s.
	PublishWait time.Duration

	// Raft's timers. The lease must not be longer than the heartbeat, nor the heartbeat than the
	// election. Defaults: 1 s, 1 s, 1 s, 5 ms.
	//
	// A follower handles heartbeats in its main loop, which also waits for the disk. So the first
	// three must be longer than the disk's longest stall.
	HeartbeatTimeout, ElectionTimeout, LeaseTimeout, CommitTimeout time.Duration

	// How long a call of the log's store may take before the node fails; default: 30 s.
	StallLimit time.Duration
	// How long a new node must be healthy before it becomes a voter; default: 10 s.
	Stabilization time.Duration
	// How long a server must be dead before it is removed, if a quorum remains; default: 72 h.
	CleanupDeadAfter time.Duration
	// How often the leader looks for messages that need not be retained; default: 1 min. It also
	// does so when a window is sealed.
	RetainInterval time.Duration

	Logger   hclog.Logger          // nil means no log
	Registry prometheus.Registerer // nil means no metrics

	// FreeBytes returns the free bytes of the disk that has the folder dir. nil means statfs. Tests
	// replace it.
	FreeBytes func(dir string) (int64, error)

	// For tests.
	maxVersion  uint64                                 // newest known version; 0: fsm.NewestVersion
	wrapStores  func(raftlog.Stores) raftlog.Stores    // adds faults between raft and its stores
	network     *network                               // nil means the operating system's
	clock       func() time.Time                       // nil means the clock of the machine
	catchUpStep func(ctx context.Context, step string) // called at each step of a catch-up
}

// HistoryPolicy says how the leader cuts history into windows, how it splits them, and what it
// drops.
type HistoryPolicy struct {
	// A window is sealed when it has WindowBytes of records or WindowCount messages, or when it is
	// WindowAge old. 0 means that the value in force stays. A new cluster has 64 MiB, 1 Mi messages
	// and 10 minutes.
	WindowBytes, WindowCount uint64
	WindowAge                time.Duration
	// Whole windows are dropped, oldest first. A window is dropped if its newest message is older
	// than RetainAge by the log's own time, or if the windows after it have at least RetainBytes of
	// records, or RetainCount messages. 0 means that the value in force stays. fsm.Unlimited means
	// no limit.
	RetainAge                time.Duration
	RetainBytes, RetainCount uint64
	// Number of windows after which the leader plans how to split them. 0 means DefaultPlanWindows.
	// A negative value means that only PlanNow plans.
	PlanWindows int
	// Number of windows that may stay as they were sealed, if they are in the right stores already.
	// Then they are merged. 0 means DefaultInPlaceWindows. A negative value means that all windows
	// are rewritten.
	InPlaceWindows int
	// Number of stores that each partition adds to the common budget. A partition is all topics
	// with the same first two segments. 0 means DefaultStoresPerPartition.
	StoresPerPartition int
	// A store with fewer bytes is not split further. 0 means stream.DefaultMinStoreBytes.
	MinStoreBytes uint64
}

// withDefaults returns o with the defaults of all fields that are zero.
func (o Options) withDefaults() Options {
	o.RaftListen = cmp.Or(o.RaftListen, "127.0.0.1:0")
	o.GossipListen = cmp.Or(o.GossipListen, "127.0.0.1:0")
	o.LogStore = cmp.Or(o.LogStore, LogStoreSequential)
	o.OnDamage = cmp.Or(o.OnDamage, OnDamageRejoin)
	o.Codec = cmp.Or(o.Codec, record.CodecLZ4)
	o.MaxInflight = cmp.Or(o.MaxInflight, DefaultMaxInflight)
	o.EntriesInflight = cmp.Or(o.EntriesInflight, DefaultEntriesInflight)
	o.MinFreeBytes = cmp.Or(o.MinFreeBytes, DefaultMinFreeBytes)
	o.PublishWait = cmp.Or(o.PublishWait, DefaultPublishWait)
	o.HeartbeatTimeout = cmp.Or(o.HeartbeatTimeout, DefaultHeartbeatTimeout)
	o.ElectionTimeout = cmp.Or(o.ElectionTimeout, max(DefaultElectionTimeout, o.HeartbeatTimeout))
	o.LeaseTimeout = cmp.Or(o.LeaseTimeout, min(DefaultLeaseTimeout, o.HeartbeatTimeout))
	o.CommitTimeout = cmp.Or(o.CommitTimeout, DefaultCommitTimeout)
	o.StallLimit = cmp.Or(o.StallLimit, DefaultStallLimit)
	o.Stabilization = cmp.Or(o.Stabilization, DefaultStabilization)
	o.CleanupDeadAfter = cmp.Or(o.CleanupDeadAfter, DefaultCleanupDeadAfter)
	o.RetainInterval = cmp.Or(o.RetainInterval, DefaultRetainInterval)
	o.SnapshotBytes = cmp.Or(o.SnapshotBytes, DefaultSnapshotBytes)
	o.LogKeepBytes = cmp.Or(o.LogKeepBytes, DefaultLogKeepBytes)
	o.Version = cmp.Or(o.Version, "dev")
	o.maxVersion = cmp.Or(o.maxVersion, fsm.NewestVersion)
	o.History.PlanWindows = cmp.Or(o.History.PlanWindows, DefaultPlanWindows)
	o.History.InPlaceWindows = cmp.Or(o.History.InPlaceWindows, DefaultInPlaceWindows)
	o.History.StoresPerPartition = cmp.Or(o.History.StoresPerPartition, DefaultStoresPerPartition)
	o.History.MinStoreBytes = cmp.Or(o.History.MinStoreBytes, stream.DefaultMinStoreBytes)
	if o.Uncompressed {
		o.Codec = record.CodecNone
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	if o.FreeBytes == nil {
		o.FreeBytes = freeBytes
	}
	if o.network == nil {
		o.network = sockets()
	}
	if o.clock == nil {
		o.clock = faults.Now
	}
	if o.Stream.History != nil {
		h := *o.Stream.History
		h.Dir = cmp.Or(h.Dir, filepath.Join(o.DataDir, datadir.HistoryDir))
		if h.Logger == nil {
			h.Logger = o.Logger.Named("history")
		}
		h.RewriteBacklog = cmp.Or(h.RewriteBacklog,
			stream.RewriteBacklog(max(o.History.PlanWindows, DefaultPlanWindows)))
		o.Stream.History = &h
	}
	return o
}

// validate returns an error if an option is invalid. It uses neither disk nor network. o must come
// from withDefaults.
func (o Options) validate() error {
	if o.DataDir == "" {
		return fmt.Errorf("cluster: options: DataDir is empty: name the data folder")
	}
	if s := o.LogStore; s != LogStoreSequential && s != LogStoreBolt && s != LogStoreMemory {
		return fmt.Errorf("cluster: options: LogStore %q is unknown: use %q or %q", o.LogStore,
			LogStoreSequential, LogStoreBolt)
	}
	if o.OnDamage != OnDamageRejoin && o.OnDamage != OnDamageRefuse {
		return fmt.Errorf("cluster: options: OnDamage %q is unknown: use %q or %q", o.OnDamage,
			OnDamageRejoin, OnDamageRefuse)
	}
	if o.BootstrapExpect < 0 {
		return fmt.Errorf("cluster: options: BootstrapExpect %d is negative", o.BootstrapExpect)
	}
	if o.Replica && o.BootstrapExpect > 0 {
		return fmt.Errorf("cluster: options: a replica never votes, so it cannot start a cluster: set BootstrapExpect to 0")
	}
	if n := len(o.GossipKey); n != 0 && n != 16 && n != 24 && n != 32 {
		return fmt.Errorf("cluster: options: GossipKey has %d bytes: 16, 24 or 32 are allowed", n)
	}
	if o.MaxInflight < record.MaxBatchBytes {
		return fmt.Errorf("cluster: options: MaxInflight %d is less than one batch (%d)",
			o.MaxInflight, record.MaxBatchBytes)
	}
	if o.EntriesInflight < 1 || o.EntriesInflight > maxAppendEntries {
		return fmt.Errorf("cluster: options: EntriesInflight %d is outside 1..%d",
			o.EntriesInflight, maxAppendEntries)
	}
	if n := o.History.StoresPerPartition; n < 1 || n > plan.MaxStores {
		return fmt.Errorf("cluster: options: History.StoresPerPartition %d is outside 1..%d", n,
			plan.MaxStores)
	}
	if o.SnapshotBytes < 0 || o.LogKeepBytes < 0 {
		return fmt.Errorf("cluster: options: SnapshotBytes %d or LogKeepBytes %d is negative",
			o.SnapshotBytes, o.LogKeepBytes)
	}
	if o.History.WindowAge < 0 {
		return fmt.Errorf("cluster: options: History.WindowAge %v is negative", o.History.WindowAge)
	}
	if o.History.RetainAge < 0 {
		return fmt.Errorf("cluster: options: History.RetainAge %v is negative", o.History.RetainAge)
	}
	if err := o.validateListen("RaftListen", o.RaftListen); err != nil {
		return err
	}
	return o.validateListen("GossipListen", o.GossipListen)
}

// validateListen returns an error if addr is invalid, or if other nodes could not know which
// address to dial.
func (o Options) validateListen(name, addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("cluster: options: %s %q: %w", name, addr, err)
	}
	ip := net.ParseIP(host)
	if o.Advertise == "" && (host == "" || ip != nil && ip.IsUnspecified()) {
		return fmt.Errorf("cluster: options: %s %q listens on all addresses, so others cannot know which to dial: set Advertise",
			name, addr)
	}
	return nil
}

// advertised returns the address at which other nodes reach a listener that is bound to bound.
func (o Options) advertised(bound net.Addr) string {
	_, port, err := net.SplitHostPort(bound.String())
	if err != nil || o.Advertise == "" {
		return bound.String()
	}
	return net.JoinHostPort(o.Advertise, port)
}
