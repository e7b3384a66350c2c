package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/client/internal/gather"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/wire"
)

// Order says which jobs of a group are done one after another: those whose topics have the same
// first segments, their key. Order(2) gives "shop/17/paid" and "shop/17/sent" the key "shop/17".
type Order int

const (
	Unordered Order = 0  // any jobs may be in flight together
	ByTopic   Order = 32 // the whole topic is the key
)

// GroupOptions configure a group of workers. Filters is required. Filters and OrderBy must be the
// same for all members, always. For the other settings, the member that joined last decides.
type GroupOptions struct {
	// Filters say which messages are jobs, as in SubscribeOptions.
	Filters []string
	// From is where a new group starts. The default is First.
	From Start
	// OrderBy says which jobs must keep their order. The default is Unordered.
	OrderBy Order
	// Lease is how long a member has for a job. Then another one gets it. The default is 30 s.
	Lease time.Duration
	// Deliveries is how often a job is tried before it becomes a dead letter. The default is 5.
	Deliveries int
	// Backoff is the pause after a job's first failure. It doubles with each one, up to MaxBackoff.
	// The defaults are 1 s and 5 minutes. A negative Backoff means no pause.
	Backoff, MaxBackoff time.Duration
	// MaxInFlight and MaxPerMember limit the jobs that the group and each member hold. The defaults
	// are 20,000 and 1000.
	MaxInFlight, MaxPerMember int
	// DeadLetters is the topic for jobs that are given up. The default is "dead/" and the name.
	DeadLetters string
	// Member names this member for operators. A random suffix is added. The default is "member".
	Member string
}

func (o *GroupOptions) config(name string) group.Config {
	backoff := max(cmp.Or(o.Backoff, time.Second), 0)
	return group.Config{
		Filters:      slices.Compact(slices.Sorted(slices.Values(o.Filters))),
		OrderBy:      int(o.OrderBy),
		Lease:        cmp.Or(o.Lease, 30*time.Second),
		Deliveries:   cmp.Or(o.Deliveries, 5),
		Backoff:      backoff,
		MaxBackoff:   cmp.Or(o.MaxBackoff, max(5*time.Minute, backoff)),
		MaxInFlight:  cmp.Or(o.MaxInFlight, 20_000),
		MaxPerMember: cmp.Or(o.MaxPerMember, 1000),
		DeadLetters:  cmp.Or(o.DeadLetters, "dead/"+name),
	}
}

// Member is a worker in a group. Each job of the group is leased to one member at a time, until one
// acknowledges it or it becomes a dead letter. All methods are safe for concurrent use.
type Member struct {
	c           *Client
	group, name string
	producer    *Producer // carries the commands, in order and each once
	actions     *gather.Gatherer[settlement]

	fetching chan struct{} // holds a token during a Fetch, and guards the next two fields
	caller   caller
	fetches  uint64 // number of the last fetch that got a lease

	left sync.Once
}

// Join makes the client a member of the group with a name, and creates the group if there is none.
// A name has up to 128 letters, digits, '_', '-' and '.'. The caller must call Leave.
func (c *Client) Join(ctx context.Context, name string, o GroupOptions) (*Member, error) {
	op := "join group " + name
	if _, err := (SubscribeOptions{Filters: o.Filters}).withDefaults(); err != nil {
		return nil, withOp(op, err)
	}
	m := &Member{c: c, group: name, fetching: make(chan struct{}, 1),
		name:   fmt.Sprintf("%s-%012x", cmp.Or(o.Member, "member"), rand.Uint64()>>16),
		caller: caller{c: c, op: op, route: route{toLeader: true}}}
	configure := group.Command{Op: group.Configure, Name: name, Config: o.config(name)}
	err := errors.Join(configure.Validate(), m.nextFetch(1).Validate())
	if err == nil {
		err = m.caller.try(ctx, func(*conn) error { return nil }) // finds a node that knows groups
	}
	if err == nil {
		configure.First, err = c.firstSeq(ctx, o.Filters, o.From)
	}
	if err == nil {
		m.producer, err = c.Producer(ctx, ProducerOptions{})
	}
	if err != nil {
		return nil, withOp(op, err)
	}
	if err := m.producer.execute(ctx, op, configure.Append(nil)); err != nil {
		m.producer.abort()
		if errors.Is(err, ErrMismatch) {
			err = &Error{Op: op, Code: CodeMismatch, Message: "the group has other filters or " +
				`another order, see "cantus group show": use another name, or remove the group first`}
		}
		return nil, err
	}
	m.caller.op = "group " + name + ": fetch"
	m.actions = gather.Start(m.producer.ctx, gather.Options[settlement]{Max: group.MaxSettle,
		Alone: func(s settlement) bool { return s.batch != nil }, Send: m.send})
	return m, nil
}

// Name returns the name under which operators see this member.
func (m *Member) Name() string { return m.name }

func (m *Member) nextFetch(n int) group.Fetch {
	return group.Fetch{Member: m.name, Number: m.fetches + 1, Count: min(n, group.MaxJobs)}
}

const (
	// fetchWait is how long one request waits for jobs.
	fetchWait = 5 * time.Second
	// minTurnWait is how long a Fetch with a shorter wait waits for its turn. If there are jobs,
	// the one before it returns sooner.
	minTurnWait = time.Second
)

// Fetch leases up to n jobs, oldest first. It returns as soon as there is one, or with none after
// wait. Jobs and their messages stay valid. Calls of Fetch take turns: one whose turn does not
// come within wait, or 1 s if that is longer, returns no jobs.
//
// If ctx ends while jobs are on their way, the next Fetch returns them, whatever its n.
func (m *Member) Fetch(ctx context.Context, n int, wait time.Duration) ([]Job, error) {
	until := time.Now().Add(wait)
	select {
	case m.fetching <- struct{}{}:
		defer func() { <-m.fetching }()
	case <-time.After(max(wait, minTurnWait)):
		return nil, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("group %s: fetch: %w", m.group, ctx.Err())
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.producer.ctx, cancel)()
	for {
		jobs, err := m.fetch(ctx, m.nextFetch(n), until)
		if m.producer.ctx.Err() != nil {
			return nil, fmt.Errorf("%s: member: %w", m.caller.op, ErrClosed)
		}
		if err != nil || len(jobs) > 0 || !time.Now().Before(until) {
			return jobs, err
		}
	}
}

// fetch sends one fetch until a leader answers it.
func (m *Member) fetch(ctx context.Context, f group.Fetch, until time.Time) ([]Job, error) {
	k := &m.caller
	if err := f.Validate(); err != nil {
		return nil, withOp(k.op, err)
	}
	if err := m.producer.failure(); err != nil { // no job could be acknowledged
		return nil, withOp(k.op, err)
	}
	var lease group.Lease
	err := k.try(ctx, func(cn *conn) error {
		r, err := cn.call(ctx, k.op, &wire.Call{Kind: wire.CallFetch, Name: m.group,
			Size: uint64(max(min(time.Until(until), fetchWait), 0)), Data: f.Append(nil)})
		if err == nil {
			lease, err = group.DecodeLease(r.Data)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if lease.Token != 0 {
		m.fetches++
	}
	jobs := make([]Job, len(lease.Jobs))
	for i, d := range lease.Jobs {
		jobs[i] = Job{Message: messageOf(d.Record, d.Topic, k.stream), Attempt: d.Attempt,
			Token: lease.Token, member: m, id: d.Seq}
	}
	return jobs, nil
}

// Flush waits for the outcomes of all acks so far. It returns the first error since the last Flush
// that no callback has received.
func (m *Member) Flush(ctx context.Context) error { return m.actions.Flush(ctx) }

// Leave calls Flush, and gives the member's other jobs back at once. Their deliveries do not count.
// The member cannot be used afterwards, even if Leave returns an error; its jobs then come back
// when their leases end.
func (m *Member) Leave(ctx context.Context) (err error) {
	m.left.Do(func() {
		leave := group.Command{Op: group.Leave, Name: m.group, Member: m.name}
		err = m.Flush(ctx)
		err = cmp.Or(err, m.producer.execute(ctx, "leave group "+m.group, leave.Append(nil)))
		m.producer.abort()
		m.actions.Wait()
	})
	return err
}
