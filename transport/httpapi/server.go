package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/charts"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
	"github.com/cantus-bus/cantus/transport"
)

// Node is the node behind a Server. All methods are safe for concurrent use. *cluster.Node
// implements it.
//
// A change of membership or leadership returns report.ErrNoNode if the cluster does not have the
// node.
type Node interface {
	transport.Broker

	Status(ctx context.Context) report.Status
	// Removed returns a channel that is closed when the node is removed from the cluster.
	Removed() <-chan struct{}

	AddNode(ctx context.Context, id, raftAddr string, voter bool) error
	RemoveNode(ctx context.Context, id string) error
	TransferLeader(ctx context.Context, to string) error

	// Checkpoint commits a checkpoint. CheckpointDigest waits until it is applied here, and returns
	// the digest of the state at that entry.
	Checkpoint(ctx context.Context) (id uint64, err error)
	CheckpointDigest(ctx context.Context, id uint64) (fsm.Digest, error)
	PlanNow(ctx context.Context) ([]fsm.Generation, error)

	TakeSnapshot(ctx context.Context) (report.SnapshotInfo, error)
	Snapshots() []report.SnapshotInfo // newest first
	FileList() report.FileList
	FileHandler() http.Handler
}

// Options are the options of a Server. Node is required. A zero in any other field means its
// default.
type Options struct {
	Node   Node
	Logger hclog.Logger
	// Gatherer provides /metrics and the charts. If it is nil, there are none.
	Gatherer prometheus.Gatherer
	// Config is the configuration in force, without secrets. /v1/config encodes it as JSON.
	Config any
	// Hosts are the names under which the server may be reached. See Guard.
	Hosts []string
	// Pprof enables /debug/pprof. It is off by default, because profiles reveal a lot about the
	// process.
	Pprof bool
	// MaxSubscriptions limits the open event streams of the server. The default is 1024.
	MaxSubscriptions int
	// Heartbeat is how often an idle event stream gets a comment or a progress event. The default
	// is 10 s.
	Heartbeat time.Duration
	// WriteTimeout is how long a client may receive nothing before its request ends. The default is
	// 30 s.
	WriteTimeout time.Duration
	// RequestTimeout limits how long a request waits for the cluster. The default is 10 s.
	RequestTimeout time.Duration
}

func (o *Options) setDefaults() {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	if o.MaxSubscriptions == 0 {
		o.MaxSubscriptions = 1024
	}
	if o.Heartbeat == 0 {
		o.Heartbeat = 10 * time.Second
	}
	if o.WriteTimeout == 0 {
		o.WriteTimeout = 30 * time.Second
	}
	if o.RequestTimeout == 0 {
		o.RequestTimeout = 10 * time.Second
	}
}

// Server serves HTTP clients. Call Serve, then Shutdown or Close. All methods are safe for
// concurrent use.
type Server struct {
	opts  Options
	node  Node
	rates *rateSampler
	lab   *lab.Lab
	pages topicPages
	http  *http.Server
	peers *http.Client // for requests to other nodes

	// streams holds one token per open event stream. Its capacity is the limit.
	streams chan struct{}
	// uploads has the bytes of the bodies that publishes hold in memory. See upload.
	uploads         *semaphore.Weighted
	searches, tails *semaphore.Weighted // see inTurns

	charts    charts.Recorder
	recording sync.WaitGroup // the goroutine that fills charts

	// stopped ends when the server stops serving the stream. This also ends the event streams,
	// which would otherwise delay a graceful shutdown without end.
	stopped context.Context
	stop    context.CancelFunc
}

// NewServer returns a server, which begins to record the charts.
func NewServer(o Options) *Server {
	o.setDefaults()
	s := &Server{
		opts:  o,
		node:  o.Node,
		rates: newRateSampler(o.Node.Stream().Table()),
		lab:   newNodeLab(o.Node),
		peers: &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: 2,
			IdleConnTimeout:     30 * time.Second,
		}},
		streams:  make(chan struct{}, o.MaxSubscriptions),
		uploads:  semaphore.NewWeighted(maxUploads),
		tails:    semaphore.NewWeighted(maxSearches),
		searches: semaphore.NewWeighted(maxSearches),
	}
	s.stopped, s.stop = context.WithCancel(context.Background())
	s.http = &http.Server{
		Handler:           s.Handler(),
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          o.Logger.StandardLogger(&hclog.StandardLoggerOptions{InferLevels: true}),
	}
	if o.Gatherer != nil {
		s.recording.Go(s.record)
	}
	return s
}

// Serve serves requests on l until Shutdown or Close, and then returns nil.
func (s *Server) Serve(l net.Listener) error {
	err := s.http.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Leave ends the event streams and refuses every further request that needs the stream, so that
// clients use other nodes. The control plane continues.
func (s *Server) Leave() { s.stop() }

// Shutdown ends the event streams, waits for the requests in progress until ctx ends, and closes
// the server.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	err := s.http.Shutdown(ctx)
	s.release()
	if err != nil {
		return fmt.Errorf("httpapi: shutdown: some requests had not finished: %w", err)
	}
	return nil
}

// Close closes all connections at once.
func (s *Server) Close() error {
	s.stop()
	err := s.http.Close()
	s.release()
	return err
}

func (s *Server) release() {
	s.recording.Wait()
	s.rates.close()
	s.lab.Close()
	s.peers.CloseIdleConnections()
}
