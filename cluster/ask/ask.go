package ask

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/cluster/demand"
	"github.com/cantus-bus/cantus/cluster/gossip"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/internal/task"
)

// Timeout is how long a node has to answer a question about its status.
const Timeout = time.Second

const (
	// maxConns is the maximum number of connections to one node. That node takes 256 from all
	// others together (raftnet), so that many nodes can ask a busy leader.
	maxConns  = 16
	maxBody   = 64 << 10
	idleLimit = 20 * time.Second // an unused connection is closed
	headLimit = 10 * time.Second // a request must be complete after this time
)

// Values of Question.Op.
const (
	Status     = "status"     // only the answer itself is wanted
	Barrier    = "barrier"    // commit a barrier; for the leader
	Checkpoint = "checkpoint" // commit the checkpoint whose id is Arg; for the leader
	Reads      = "reads"      // fill in Answer.Reads
)

// Question is a question to another node.
type Question struct {
	ID  uint64 `json:"i"` // random; only datagrams need it
	Op  string `json:"o"`
	Arg uint64 `json:"a,omitempty"`
}

// Answer is the outcome of a question, and the state of the node that answers.
type Answer struct {
	ID        uint64   `json:"i"` // of the question
	Code      fsm.Code `json:"k,omitempty"`
	Leader    bool     `json:"l,omitempty"`
	Applied   uint64   `json:"a"` // index of the last entry that the state machine applied
	Seq       uint64   `json:"s"` // newest message
	First     uint64   `json:"f"` // oldest message
	Last      uint64   `json:"x"` // index of the last log entry
	LastTerm  uint64   `json:"t"` // term of that entry
	Commit    uint64   `json:"c"` // commit index
	ContactMS int64    `json:"m"` // time since the last contact with the leader; -1 means never
	DiskLow   bool     `json:"d,omitempty"`
	DiskFree  int64    `json:"df,omitempty"` // in bytes; 0 if it is not known
	History   int64    `json:"hb,omitempty"` // bytes on disk; only for the question Status
	Problem   string   `json:"p,omitempty"`  // "" if the node is healthy
	// Clock is the time of the node's clock in Unix nanoseconds. Older versions do not send it.
	Clock int64 `json:"w,omitempty"`
	// Started is when the node started, in Unix nanoseconds. It tells nodes with the same id apart.
	// Datagrams and older versions do not have it.
	Started int64 `json:"b,omitempty"`

	Aside *report.AsideStatus `json:"e,omitempty"` // shortened to fit into a datagram
	Reads demand.Counts       `json:"r,omitempty"` // only for the question Reads

	// Heard is when the answer arrived, by the clock of the node that asked. It is not sent.
	Heard time.Time `json:"-"`
}

// Asker asks other nodes, and answers their questions. All methods are safe for concurrent use.
type Asker struct {
	o         Options
	http      http.Client
	answering task.Group
	datagrams datagrams
	started   int64 // see Answer.Started
}

// Options are what an Asker needs of its node.
type Options struct {
	Gossip *gossip.Gossip // its owner must pass all questions and answers to Receive
	Answer func(Question) Answer
	Dial   func(node, addr string) (net.Conn, error)
}

// New returns an Asker.
func New(o Options) *Asker {
	a := &Asker{o: o, started: time.Now().UnixNano()}
	a.http.Transport = &http.Transport{
		DialContext:         a.dial,
		MaxConnsPerHost:     maxConns,
		MaxIdleConnsPerHost: maxConns,
		IdleConnTimeout:     idleLimit / 2, // the server closes them later
		DisableCompression:  true,
	}
	a.datagrams.init(a)
	return a
}

// Ask asks the node with the given id. It returns an error if ctx ends before the answer is there,
// or if the node cannot be reached. The caller may then ask another node, such as a new leader.
func (a *Asker) Ask(ctx context.Context, id string, q Question) (Answer, error) {
	ask := a.request
	if m, ok := a.o.Gossip.Member(id); ok && m.Meta.Ask == "" {
		ask = a.datagrams.ask
	}
	r, err := ask(ctx, id, q)
	if err != nil {
		return Answer{}, fmt.Errorf("node %s does not answer: %w", id, err)
	}
	r.Heard = time.Now()
	return r, nil
}

// Status asks the node with the given id for its status. After an error it asks again until ctx
// ends, because the node may be starting at this moment, or may have lost a connection. It returns
// the last error from before the end of ctx, if there is one: it says more.
func (a *Asker) Status(ctx context.Context, id string) (Answer, error) {
	var cause error
	for {
		r, err := a.Ask(ctx, id, Question{Op: Status})
		if err == nil {
			return r, nil
		}
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		if !pause.For(ctx, resendInterval) {
			return Answer{}, cause
		}
	}
}

// Statuses asks several nodes for their status at the same time. It returns the answers by node id,
// and the errors of those that do not answer before ctx ends. Nodes that are not alive are missing
// in both.
func (a *Asker) Statuses(ctx context.Context, ids []string) (answers map[string]Answer,
	failed map[string]error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	answers, failed = make(map[string]Answer, len(ids)), make(map[string]error)
	for _, id := range ids {
		if m, ok := a.o.Gossip.Member(id); !ok || !m.Alive {
			continue
		}
		wg.Go(func() {
			answer, err := a.Status(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[id] = err
			} else {
				answers[id] = answer
			}
		})
	}
	wg.Wait()
	return answers, failed
}
