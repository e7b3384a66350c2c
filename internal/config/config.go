// Package config reads the configuration of a node from a strict YAML file, environment variables
// and flags. Variables override the file, and flags override both.
//
// Every key has a default, a description, an environment variable and an entry in the JSON schema.
// An unknown key, a wrong unit or a value out of range is an error that names the file, line and
// column, or the variable. The package records where each value comes from. It does not open the
// files and addresses that a configuration names, and does not depend on the packages it
// configures.
package config

// Config is the whole configuration of a node. The zero Config is not valid: start from Default or
// Load. Package variable docs describes all sections and keys.
type Config struct {
	Node      Node      `key:"node"`
	Cluster   Cluster   `key:"cluster"`
	Listen    Listen    `key:"listen"`
	Tip       Tip       `key:"tip"`
	History   History   `key:"history"`
	Plan      Plan      `key:"plan"`
	Retention Retention `key:"retention"`
	Log       Log       `key:"log"`
	Publish   Publish   `key:"publish"`
	Limits    Limits    `key:"limits"`
	Raft      Raft      `key:"raft"`
	HTTP      HTTP      `key:"http"`
	Logging   Logging   `key:"logging"`
}

// Node is the section "node".
type Node struct {
	Name     string `key:"name"`
	Data     string `key:"data" default:"cantus-data"`
	Replica  bool   `key:"replica" default:"false"`
	OnDamage string `key:"on_damage" default:"rejoin" enum:"rejoin,refuse"`
}

// Cluster is the section "cluster".
type Cluster struct {
	Name             string   `key:"name" default:"cantus"`
	BootstrapExpect  Count    `key:"bootstrap_expect" default:"1"`
	Join             []string `key:"join"`
	Advertise        string   `key:"advertise"`
	Stabilization    Duration `key:"stabilization" default:"10s"`
	CleanupDeadAfter Duration `key:"cleanup_dead_after" default:"72h"`
	GossipKey        string   `key:"gossip_key" secret:"true"`
}

// Listen is the section "listen".
type Listen struct {
	Client string `key:"client" default:"127.0.0.1:4790"`
	HTTP   string `key:"http" default:"127.0.0.1:4791"`
	Raft   string `key:"raft" default:"127.0.0.1:4792"`
	Gossip string `key:"gossip" default:"127.0.0.1:4793"`
}

// Tip is the section "tip".
type Tip struct {
	Size  Size   `key:"size" default:"1GiB"`
	Index string `key:"index" default:"on" enum:"on,off"`
	Chunk Size   `key:"chunk" default:"16MiB"`
}

// History is the section "history". The leader's configuration decides windows and plans for all
// nodes.
type History struct {
	WindowBytes        Size     `key:"window_bytes" default:"64MiB"`
	WindowAge          Duration `key:"window_age" default:"10m"`
	PlanWindows        Count    `key:"plan_windows" default:"8"`
	InPlaceWindows     Count    `key:"in_place_windows" default:"512"`
	StoresPerPartition Count    `key:"stores_per_partition" default:"16"`
	RewriteRate        Size     `key:"rewrite_rate" default:"64MiB"`
	ScrubInterval      Duration `key:"scrub_interval" default:"24h"`
	ScrubRate          Size     `key:"scrub_rate" default:"16MiB"`
}

// Plan is the section "plan".
type Plan struct {
	WeighReads bool `key:"weigh_reads" default:"false"`
}

// Retention is the section "retention".
type Retention struct {
	Age   Duration `key:"age" default:"0s"`
	Bytes Size     `key:"bytes" default:"0B"`
	Count Count    `key:"count" default:"0"`
}

// Log is the section "log".
type Log struct {
	Dir           string `key:"dir"`
	Store         string `key:"store" default:"sequential" enum:"sequential,bolt"`
	Codec         string `key:"codec" default:"lz4" enum:"s2,lz4,zstd,none"`
	MinFree       Size   `key:"min_free" default:"256MiB"`
	SnapshotBytes Size   `key:"snapshot_bytes" default:"256MiB"`
	KeepBytes     Size   `key:"keep_bytes" default:"512MiB"`
}

// Publish is the section "publish".
type Publish struct {
	MaxInflight     Size     `key:"max_inflight" default:"64MiB"`
	EntriesInflight Count    `key:"entries_inflight" default:"16"`
	Wait            Duration `key:"wait" default:"3s"`
}

// Limits is the section "limits".
type Limits struct {
	Topics             Count `key:"topics" default:"4M"`
	Producers          Count `key:"producers" default:"1M"`
	Connections        Count `key:"connections" default:"10k"`
	ConnectionInflight Size  `key:"connection_inflight" default:"8MiB"`
	Subscriptions      Count `key:"subscriptions" default:"1024"`
	EventStreams       Count `key:"event_streams" default:"1024"`
	MatchCache         Size  `key:"match_cache" default:"64MiB"`
}

// Raft is the section "raft".
type Raft struct {
	HeartbeatTimeout Duration `key:"heartbeat_timeout" default:"1s"`
	ElectionTimeout  Duration `key:"election_timeout" default:"1s"`
	LeaseTimeout     Duration `key:"lease_timeout" default:"1s"`
	CommitTimeout    Duration `key:"commit_timeout" default:"5ms"`
	StallLimit       Duration `key:"stall_limit" default:"30s"`
}

// HTTP is the section "http".
type HTTP struct {
	Hosts []string `key:"hosts"`
	Pprof bool     `key:"pprof" default:"false"`
}

// Logging is the section "logging".
type Logging struct {
	Level string `key:"level" default:"info" enum:"trace,debug,info,warn,error"`
	JSON  bool   `key:"json" default:"false"`
}
