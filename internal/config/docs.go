package config

// docs describes every section and key. Editors show these texts through the JSON schema.
var docs = map[string]string{
	"node": "This node.",
	"node.name": "Name of the node for people. Empty: the host name. The cluster identifies " +
		"nodes by a random id in the data folder.",
	"node.data": "Folder for everything that this node stores. Only one running node may use it.",
	"node.replica": "Makes the node a read replica: it follows the leader and serves readers, " +
		"but never votes.",
	"node.on_damage": "What the node does if its log, vote, identity, snapshots or manifest of " +
		"history are damaged. rejoin: it fetches what it lacks from the other nodes. If its log " +
		"and vote are whole, it keeps its id. Otherwise it waits until the other nodes work " +
		"without it, moves the damaged files to damaged-<time> in the data folder, and joins " +
		"again as a new node. Without other nodes it does not start. refuse: it does not start.",

	"cluster": "The cluster that this node forms or joins.",
	"cluster.name": "Keeps clusters on the same network apart. Must be the same on all nodes of " +
		"a cluster.",
	"cluster.bootstrap_expect": "Number of new voters that must see each other before they start " +
		"a new cluster. Must be the same on all of them. 0: only join an existing cluster. Read " +
		"replicas ignore it.",
	"cluster.join": "Gossip addresses of other nodes, as host:port. Some of them may be down.",
	"cluster.advertise": "Host under which other nodes reach this one. Empty: the host of the " +
		"listen addresses or, if that means all addresses, the one that is in join, or else the " +
		"one from which this machine reaches those in join.",
	"cluster.stabilization": "How long a joining node must be healthy before it may vote.",
	"cluster.cleanup_dead_after": "How long a node may be dead before it is removed. It stays if " +
		"the cluster would have no majority without it.",
	"cluster.gossip_key": "Key that encrypts gossip: 16, 24 or 32 bytes in base64. Must be the " +
		"same on all nodes. Empty: no encryption.",

	"listen":        "Addresses to listen on, as host:port. Port 0 takes any free port.",
	"listen.client": "For publishers, subscribers, and other nodes that forward their publishes.",
	"listen.http":   "For the control plane, metrics, and data over HTTP.",
	"listen.raft":   "For Raft between the nodes.",
	"listen.gossip": "For gossip between the nodes, TCP and UDP.",

	"tip":      "The tip: the recent part of the stream, in memory.",
	"tip.size": "Memory for the tip. It is reserved at the start, outside the Go heap.",
	"tip.index": "off: every read scans the whole tip. Use it only to measure what the index " +
		"gains.",
	"tip.chunk": "Size of the pieces in which memory of the tip is reused. tip.size is rounded " +
		"up to whole chunks, at least 4.",

	"history": "The part of the stream before the tip, on disk. The leader's window_bytes and " +
		"window_age apply on all nodes.",
	"history.window_bytes": "Size of the messages in a window. A window that reaches it is " +
		"sealed and archived.",
	"history.window_age": "Age of a window's first message at which the next log entry seals the " +
		"window.",
	"history.plan_windows": "Number of sealed windows after which the leader plans how to split " +
		"them into stores. 0: only on request.",
	"history.in_place_windows": "Number of windows that are not rewritten if they were sealed " +
		"into the right stores. When there are so many, they are merged. A higher number saves " +
		"writes, but slows some reads. 0: all windows are rewritten.",
	"history.stores_per_partition": "Number of stores that each partition adds to the budget of " +
		"a plan. A partition is all topics with the same first two segments. All partitions " +
		"share the budget.",
	"history.rewrite_rate": "Maximum bytes per second that are read to rewrite windows into " +
		"stores. It also limits how fast files of checkpoints are written. 0: no limit.",
	"history.scrub_interval": "Time between two scrubs. A scrub reads all files, checks every " +
		"byte, and replaces damaged files from other nodes. 0s: no scrubs.",
	"history.scrub_rate": "Maximum bytes per second that a scrub reads. 0: no scrubs.",

	"plan": "How the leader splits history into stores.",
	"plan.weigh_reads": "Counts which topics are read from history, and gives smaller stores to " +
		"those that are read often. It applies to history that is planned from then on. Set it " +
		"on all nodes: each counts its own readers, and the leader plans.",

	"retention": "How much of the stream is kept. All nodes drop the same whole windows, oldest " +
		"first. A window is dropped as soon as one limit allows it. The leader's configuration " +
		"applies to all nodes.",
	"retention.age": "A window may be dropped when its newest message is older than this, " +
		"compared with the newest log entry. Messages from before a pause of the stream, or " +
		"before a clock jumped ahead, may stay longer. 0s: no limit.",
	"retention.bytes": "A window may be dropped when the windows after it have this many bytes " +
		"of messages. 0B: no limit.",
	"retention.count": "A window may be dropped when the windows after it have this many " +
		"messages. 0: no limit.",

	"log": "The Raft log, which is also the write-ahead log.",
	"log.dir": "Folder for the log of a new node, to keep it on another disk than history. " +
		"Empty means the data folder.",
	"log.store": "Storage engine of the log. After a change, the node moves its log at the next " +
		"start, and needs room for a second copy meanwhile.",
	"log.codec": "Compression of log entries. It is used only for entries that it shrinks by at " +
		"least an eighth.",
	"log.min_free": "Publishes are refused while the disk of the data folder or of the log has " +
		"less free space than this.",
	"log.snapshot_bytes": "Size of the log entries after which a node takes a snapshot, at the " +
		"end of a window. A restart replays only the entries after the snapshot.",
	"log.keep_bytes": "Size of the log entries that are kept before a snapshot for nodes that " +
		"were away for a while. A node that was away for longer fetches files instead.",

	"publish": "How publishes get into the log.",
	"publish.max_inflight": "Bytes that may be queued or proposed at the same time. At the " +
		"limit, publishers wait.",
	"publish.entries_inflight": "Log entries that may be proposed but not yet committed.",
	"publish.wait": "How long a publish may wait for a leader or for room. After that it is " +
		"refused as not executed.",

	"limits": "What one node accepts. At a limit it makes clients wait or refuses requests. It " +
		"never drops messages.",
	"limits.topics": "Topics in the stream, at most 16M. The leader's value applies. New topics " +
		"beyond it are refused.",
	"limits.producers": "Idempotent producers that the cluster remembers. The leader's value " +
		"applies. New producers beyond it are refused.",
	"limits.connections": "Client connections at the same time. More are refused.",
	"limits.connection_inflight": "Bytes of publishes of one connection that wait for " +
		"acknowledgement. At the limit, the node stops reading from the connection.",
	"limits.subscriptions": "Subscriptions on one connection. More are refused.",
	"limits.event_streams": "Subscriptions over HTTP at the same time. More are refused.",
	"limits.match_cache": "Memory in which busy readers remember which topics match their " +
		"filters. At the limit the oldest results are forgotten, and their readers get slower.",

	"raft":                   "The timeouts of Raft.",
	"raft.heartbeat_timeout": "A follower that hears nothing for this long starts an election.",
	"raft.election_timeout": "A candidate without a majority starts a new election after this " +
		"time.",
	"raft.lease_timeout":  "A leader that reaches no majority for this long steps down.",
	"raft.commit_timeout": "How late an idle follower may learn of a commit.",
	"raft.stall_limit": "If a call of the log store takes longer than this, the node exits, so " +
		"that a supervisor restarts it.",

	"http": "The control plane.",
	"http.hosts": "Names under which the node is reached over HTTP, such as that of a proxy. " +
		"IP addresses, localhost, the machine's name and those in listen.http and " +
		"cluster.advertise always work. Other names are refused, so that a foreign web page " +
		"cannot reach the node through its own. \"*\" allows all names.",
	"http.pprof": "Serves Go profiles under /debug/pprof.",

	"logging":       "Log lines on standard error.",
	"logging.level": "Lowest level that is written.",
	"logging.json":  "Writes one JSON object per line.",
}
