package transport

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/internal/wire"
)

const (
	// minHeartbeat and maxHeartbeat limit the heartbeat that a client can request in its HELLO.
	minHeartbeat = 50 * time.Millisecond
	maxHeartbeat = time.Minute

	// missedHeartbeats is the number of unanswered pings after which a client counts as dead.
	missedHeartbeats = 3
	// maxRefusals limits how many refused connections get an error at the same time. Others are
	// closed without one.
	maxRefusals = 64
	// publishOverhead is added to the size of a batch when in-flight bytes are counted, for its
	// ack.
	publishOverhead = 128
	// writeBatch is the number of bytes that are gathered for one write to a connection.
	writeBatch = 256 << 10
	// maxSeqWait limits how long a subscription or a query may wait for its MinSeq.
	maxSeqWait = 30 * time.Second
)

// Options are the options of a Server. Broker is required. A zero in any other field means its
// default. The fixed limits of the protocol (frame, batch, payload, filters of a subscription) are
// in the packages that define the formats.
type Options struct {
	Broker   Broker
	Logger   hclog.Logger
	Registry prometheus.Registerer // nil: metrics are not exported

	// MaxConnections is the number of connections open at once. Further ones get
	// CodeTooManyConnections and are closed. The default is 10,000.
	MaxConnections int
	// MaxInflight is the size in bytes of the publishes of one connection whose acks were not
	// written yet. At the limit the server stops reading from the connection. One batch is always
	// accepted. The default is 8 MiB.
	MaxInflight int
	// MaxSubscriptions is the number of subscriptions of one connection. Further ones get
	// CodeTooManySubscriptions. The default is 1024.
	MaxSubscriptions int
	// MaxAliases is the number of topic aliases of one connection. More of them end the connection
	// with CodeTooLarge. The default is 4 Mi.
	MaxAliases int
	// MaxOpenProducers is the number of OPEN_PRODUCER requests of one connection that may wait for
	// the log. Further ones get CodeUnavailable. The default is 64.
	MaxOpenProducers int
	// MaxQueries is the number of QUERY requests of one connection that may be in progress. Further
	// ones get CodeTooManyQueries. The default is 8.
	MaxQueries int
	// MaxReplies is the size in bytes of the replies (all frames except DATA) that may wait to be
	// written. At the limit the server stops reading from the connection. The default is 256 KiB.
	MaxReplies int

	// Quantum is the number of bytes of DATA that a subscription may send in one turn. The default
	// is 128 KiB.
	Quantum int
	// CopyBelow is a size in bytes. Contiguous parts of the ring that are smaller are copied into
	// the write buffer. Larger ones are written directly from the ring. The default is 4 KiB.
	CopyBelow int

	// HandshakeTimeout is how long a new connection may take to send HELLO. The default is 10 s.
	HandshakeTimeout time.Duration
	// Heartbeat is the silence after which the server pings a client that requested no interval of
	// its own. A client that does not answer three pings is dead. The default is 5 s.
	Heartbeat time.Duration
	// WriteTimeout is how long a client may receive nothing before its connection is closed. The
	// default is 15 s.
	WriteTimeout time.Duration
	// Progress is how often the position of subscriptions without matches is sent. The default is
	// 1 s.
	Progress time.Duration
	// Linger is how long a connection that the server ends stays half open, so that the last error
	// reaches the client. The default is 1 s.
	Linger time.Duration
}

func (o *Options) setDefaults() {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	setDefault(&o.MaxConnections, 10_000)
	setDefault(&o.MaxInflight, 8<<20)
	setDefault(&o.MaxSubscriptions, 1024)
	setDefault(&o.MaxAliases, 4<<20)
	setDefault(&o.MaxOpenProducers, 64)
	setDefault(&o.MaxQueries, 8)
	setDefault(&o.MaxReplies, 256<<10)

	setDefault(&o.Quantum, 128<<10)
	setDefault(&o.CopyBelow, 4<<10)

	setDefault(&o.HandshakeTimeout, 10*time.Second)
	setDefault(&o.Heartbeat, 5*time.Second)
	setDefault(&o.WriteTimeout, 15*time.Second)
	setDefault(&o.Progress, time.Second)
	setDefault(&o.Linger, time.Second)

	// A DATA frame holds at most a quantum or one record. Both are below MaxFrame.
	o.Quantum = min(o.Quantum, wire.MaxFrame/2)
}

func setDefault[T int | time.Duration](value *T, def T) {
	if *value <= 0 {
		*value = def
	}
}
