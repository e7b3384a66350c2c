package groups

import (
	"cmp"
	"math"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/internal/group"
)

// Outcomes depend on these limits, so they must never change.
const (
	// MaxQueued is the number of jobs of one key at which the key is parked.
	MaxQueued = 64
	// maxLetters is the number of dead letters that can be redriven. Older ones stay in their
	// topic.
	maxLetters = 1 << 20
	// memberMemory is how long a member without jobs is remembered after its last lease.
	memberMemory = int64(10 * time.Minute)
	// manyMembers is the number of members from which on idle ones are forgotten in batches.
	manyMembers = 1024
)

// stage is where a job is in its life. Stages are written to disk: never renumber them.
//
//	queued ─► delayed ─► ready ─► leased ─► (done)
//	             ▲         │        │ │
//	             └─────────┼────────┘ ▼
//	                       └───────► dead ─► (buried)
type stage uint8

const (
	queued  stage = iota // behind an earlier job of its key
	delayed              // until Due
	ready
	leased // until Due
	dead   // its dead letter is not published yet, so it still blocks its key
)

// job is a message that the group has read and not finished.
type job struct {
	group.Job
	stage    stage
	attempts uint32
	redriven bool    // Seq is that of a dead letter
	token    uint64  // Invariant: not 0 if and only if it is leased
	member   *member // Invariant: not nil if and only if it is leased
	reason   string  // why it is dead

	places [2]int // indexes in the heaps all and byStage
}

// key holds the jobs with one key.
//
// Invariant: all jobs but the first are queued, and the first is not. A key that is not parked has
// a job.
type key struct {
	jobs []*job
	// parked, if not 0, is the seq from which on the key's messages up to the group's cursor were
	// left in the stream. So a blocked key takes little memory, and never stops the others.
	parked uint64
}

type member struct {
	name  string
	fetch uint64 // number of the last fetch that got jobs, or left
	token uint64 // of that lease
	time  int64  // of that lease
	// seqs are the jobs of that lease, in the order of delivery. Some may no longer be in it.
	seqs []uint64
	jobs map[uint64]*job // all that it holds, by seq
}

// left is the number of the last fetch of a member that has left.
const left = math.MaxUint64

// letter is a dead letter that was not redriven.
type letter struct {
	seq       uint64
	key, size uint32
}

func (l letter) compare(other letter) int { return cmp.Compare(l.seq, other.seq) }

// Group is the state of one group. Its exported methods are safe for concurrent use. They take time
// in proportion to what they return, so they do not hold up the log.
type Group struct {
	name string
	// maxJobs and maxLetters are group.MaxJobs and the constant maxLetters. Only tests lower them.
	maxJobs, maxLetters int

	// mu guards the fields below. The goroutine that applies the log needs it only to write.
	mu     sync.Mutex
	config group.Config
	// version changes with each Feed, and differs from that of all earlier groups. A dispatcher's
	// commands name it, so they have no effect if another dispatcher came between.
	version uint64
	// cursor is the seq up to which every match is finished, a job, or parked.
	cursor  uint64
	jobs    map[uint64]*job // by seq
	keys    map[uint32]*key
	members map[string]*member
	letters []letter // ascending
	acked   uint64   // number of jobs so far

	// The fields below follow from those above.

	all     heap            // all jobs by seq
	byStage [dead + 1]heap  // by Due if delayed or leased, else by seq; empty for queued
	parked  map[uint32]*key // the keys that are parked
	starved map[uint32]*key // those of them without a job
}

func newGroup(name string) *Group {
	g := &Group{name: name, maxJobs: group.MaxJobs, maxLetters: maxLetters,
		jobs: map[uint64]*job{}, keys: map[uint32]*key{}, members: map[string]*member{},
		parked: map[uint32]*key{}, starved: map[uint32]*key{}}
	for s := range g.byStage {
		g.byStage[s] = heap{place: 1, byDue: stage(s) == delayed || stage(s) == leased}
	}
	return g
}

// add adds a new job behind the others of its key.
func (g *Group) add(j *job, now int64) {
	g.jobs[j.Seq] = j
	g.all.push(j)
	if j.Key != 0 {
		k := g.key(j.Key)
		delete(g.starved, j.Key)
		if k.jobs = append(k.jobs, j); len(k.jobs) > 1 {
			return
		}
	}
	g.offer(j, j.Due, now)
}

// key returns a key, and creates it if necessary.
func (g *Group) key(id uint32) *key {
	k := g.keys[id]
	if k == nil {
		k = new(key)
		g.keys[id] = k
	}
	return k
}

// move puts a job into another stage. It ends its lease, if it has one.
func (g *Group) move(j *job, to stage, due int64) {
	if j.stage != queued {
		g.byStage[j.stage].remove(j)
	}
	if j.member != nil {
		delete(j.member.jobs, j.Seq)
	}
	j.stage, j.Due, j.member, j.token = to, due, nil, 0
	if to != queued {
		g.byStage[to].push(j)
	}
}

// offer makes a job ready, now or at a later time.
func (g *Group) offer(j *job, due, now int64) {
	if due > now {
		g.move(j, delayed, due)
	} else {
		g.move(j, ready, 0)
	}
}

// hold leases a job to a member.
func (g *Group) hold(j *job, m *member, token uint64, until int64) {
	g.move(j, leased, until)
	j.member, j.token, m.jobs[j.Seq] = m, token, j
}

func (g *Group) kill(j *job, reason string) {
	g.move(j, dead, 0)
	j.reason = reason
}

// retry handles a delivery that failed at a time. A delay of 0 stands for the back-off.
func (g *Group) retry(j *job, at int64, delay time.Duration, reason string, now int64) {
	c := &g.config
	if int(j.attempts) >= c.Deliveries {
		g.kill(j, reason)
		return
	}
	if delay == 0 {
		delay = c.MaxBackoff
		if shift := j.attempts - 1; c.Backoff <= c.MaxBackoff>>shift {
			delay = c.Backoff << shift
		}
	}
	g.offer(j, at+int64(delay), now)
}

// finish removes a job that is not queued, and offers the next one of its key.
func (g *Group) finish(j *job, now int64) {
	g.move(j, queued, 0)
	g.all.remove(j)
	delete(g.jobs, j.Seq)
	if j.Key == 0 {
		return
	}
	k := g.keys[j.Key]
	k.jobs[0] = nil
	if k.jobs = k.jobs[1:]; len(k.jobs) > 0 {
		g.offer(k.jobs[0], k.jobs[0].Due, now)
	}
	g.park(j.Key, k.parked)
}

// park sets from which seq on a key is parked. 0 means that it is not.
func (g *Group) park(id uint32, from uint64) {
	k := g.keys[id]
	if k.parked = from; from == 0 {
		delete(g.parked, id)
		delete(g.starved, id)
		if len(k.jobs) == 0 {
			delete(g.keys, id)
		}
		return
	}
	if g.parked[id] = k; len(k.jobs) == 0 {
		g.starved[id] = k
	}
}

// advance ends the leases and delays that are over.
func (g *Group) advance(now int64) {
	for j := g.byStage[leased].top(); j != nil && j.Due <= now; j = g.byStage[leased].top() {
		g.retry(j, j.Due, 0, "the lease of the last delivery ran out", now)
	}
	for j := g.byStage[delayed].top(); j != nil && j.Due <= now; j = g.byStage[delayed].top() {
		g.move(j, ready, 0)
	}
}
