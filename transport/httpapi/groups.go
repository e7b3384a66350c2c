package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/fields"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/transport"
)

// maxShown is the number of stuck jobs, and of dead letters, that a GroupDetail has at most. The
// node reads the message of each.
const maxShown = 20

// Group describes a group of workers.
type Group struct {
	Name     string        `json:"name"`
	Settings GroupSettings `json:"settings"`
	GroupPlace
	// Lag is the number of messages from the oldest one that the group needs, also of those that do
	// not match or are finished.
	Lag uint64 `json:"lag"`
	// Jobs is the number of unfinished jobs that the group has read. It includes the next three.
	Jobs     int    `json:"jobs"`
	InFlight int    `json:"in_flight"`
	Ready    int    `json:"ready"`
	Delayed  int    `json:"delayed"`
	Dead     int    `json:"dead"` // dead letters that can be redriven
	Acked    uint64 `json:"acked"`
	// Full is true if the group reads no further until some jobs end.
	Full bool `json:"full"`
	// HoldsRetention is true if messages beyond retention are kept for the group.
	HoldsRetention bool          `json:"holds_retention"`
	Members        []GroupMember `json:"members"`
}

// GroupPlace is the position of a group. All jobs up to it are finished, later ones may be.
type GroupPlace struct {
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
}

// GroupSettings are the settings of a group. See client.GroupOptions.
type GroupSettings struct {
	Filters      []string `json:"filters"`
	OrderBy      int      `json:"order_by"` // segments of a topic that are its key; 0: no order
	LeaseMS      int64    `json:"lease_ms"`
	Deliveries   int      `json:"deliveries"`
	BackoffMS    int64    `json:"backoff_ms"`
	MaxBackoffMS int64    `json:"max_backoff_ms"`
	MaxInFlight  int      `json:"max_in_flight"`
	MaxPerMember int      `json:"max_per_member"`
	DeadLetters  string   `json:"dead_letters"` // topic
}

// GroupMember describes a member that holds jobs, or got some in the last ten minutes.
type GroupMember struct {
	Name      string `json:"name"`
	InFlight  int    `json:"in_flight"`
	LastLease Time   `json:"last_lease"`
}

// GroupList lists all groups, sorted by name.
type GroupList struct {
	Groups []Group `json:"groups"`
}

// GroupDetail describes a group with the jobs that an operator looks for. The lists begin with the
// oldest.
type GroupDetail struct {
	Group
	Oldest      *GroupJob    `json:"oldest,omitempty"` // nil if there is no unfinished job
	Stuck       []GroupJob   `json:"stuck"`
	DeadLetters []DeadLetter `json:"dead_letters"`
}

// GroupJob describes an unfinished job.
type GroupJob struct {
	// Position and Seq are those of the message, or of its dead letter after a redrive.
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	Key      string          `json:"key,omitempty"` // empty if the group has no order
	// Topic and AgeMS are zero if the node cannot read the message.
	Topic    string `json:"topic,omitempty"`
	AgeMS    int64  `json:"age_ms,omitempty"`
	Attempts int    `json:"attempts"`
	Member   string `json:"member,omitempty"` // that holds it
	// Behind is the number of jobs of its key that wait for it. If Parked is true, there may be
	// more in the stream.
	Behind int  `json:"behind"`
	Parked bool `json:"parked"`
}

// DeadLetter describes a dead letter that can be redriven.
type DeadLetter struct {
	Position branch.Position `json:"position"`
	Seq      uint64          `json:"seq"`
	// Topic is that of the original message. It and Reason are empty if the node cannot read the
	// dead letter.
	Topic  string `json:"topic,omitempty"`
	Reason string `json:"reason,omitempty"`
}

func (v view) groupPlace(seq uint64) GroupPlace { return GroupPlace{v.stream.Position(seq), seq} }

func (v view) describeGroup(g *groups.Group) Group {
	s := g.Summary()
	c, seq := &s.Config, g.Needs()
	d := Group{Name: g.Name(), GroupPlace: v.groupPlace(seq), Lag: v.head - min(seq, v.head),
		Jobs: s.Jobs, InFlight: s.InFlight, Ready: s.Ready, Delayed: s.Delayed, Acked: s.Acked,
		Full: s.Jobs >= group.MaxJobs, HoldsRetention: v.holds("group", g.Name()),
		Members: []GroupMember{},
		Settings: GroupSettings{Filters: c.Filters, OrderBy: c.OrderBy,
			LeaseMS: c.Lease.Milliseconds(), Deliveries: c.Deliveries,
			BackoffMS: c.Backoff.Milliseconds(), MaxBackoffMS: c.MaxBackoff.Milliseconds(),
			MaxInFlight: c.MaxInFlight, MaxPerMember: c.MaxPerMember, DeadLetters: c.DeadLetters}}
	d.Dead, _ = g.Letters(v.first, 0)
	for _, m := range g.Members(v.now) {
		d.Members = append(d.Members, GroupMember{m.Name, m.InFlight, Time(m.Time)})
	}
	return d
}

func (s *Server) getGroups(w http.ResponseWriter, r *http.Request) error {
	v, err := s.listView(r, "groups")
	if err != nil {
		return err
	}
	list := GroupList{Groups: []Group{}}
	for _, g := range s.node.Stream().Machine().Groups().All() {
		list.Groups = append(list.Groups, v.describeGroup(g))
	}
	return writeJSON(w, list)
}

// findGroup returns the group that the path names, with everything that was committed before the
// request.
func (s *Server) findGroup(r *http.Request) (g *groups.Group, v view, err error) {
	name := r.PathValue("name")
	if err := fields.CheckName("group", name); err != nil {
		return nil, v, problem(http.StatusBadRequest, "bad_name", "%v", err)
	}
	if g, err = transport.DescribeGroup(r.Context(), s.node, name); err != nil {
		return nil, v, withListHint(err, "group")
	}
	v, err = s.view()
	return g, v, err
}

func (s *Server) getGroup(w http.ResponseWriter, r *http.Request) error {
	g, v, err := s.findGroup(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.RequestTimeout)
	defer cancel()
	d := GroupDetail{Group: v.describeGroup(g), Stuck: []GroupJob{}, DeadLetters: []DeadLetter{}}
	if j, ok := g.Oldest(); ok {
		oldest := s.describeJob(ctx, v, j)
		d.Oldest = &oldest
	}
	for _, j := range g.Stuck(maxShown) {
		d.Stuck = append(d.Stuck, s.describeJob(ctx, v, j))
	}
	_, letters := g.Letters(v.first, maxShown)
	for _, seq := range letters {
		l := DeadLetter{Position: v.stream.Position(seq), Seq: seq}
		if m, err := s.node.Stream().MessageAt(ctx, seq); err == nil {
			l.Topic = headerOf(m.Record, group.HeaderTopic)
			l.Reason = headerOf(m.Record, group.HeaderReason)
		}
		d.DeadLetters = append(d.DeadLetters, l)
	}
	return writeJSON(w, d)
}

// describeJob describes a job. A message that cannot be read is no error: that may be just why the
// job is stuck.
func (s *Server) describeJob(ctx context.Context, v view, j groups.JobInfo) GroupJob {
	d := GroupJob{Position: v.stream.Position(j.Seq), Seq: j.Seq, Attempts: j.Attempts,
		Member: j.Member, Behind: j.Behind, Parked: j.Parked}
	if j.Key != 0 {
		d.Key = s.node.Stream().Table().Name(topic.ID(j.Key))
	}
	if m, err := s.node.Stream().MessageAt(ctx, j.Seq); err == nil {
		// The log's time stands still while nothing is written.
		age := max(v.now, time.Now().UnixNano()) - m.Record.Time()
		d.Topic, d.AgeMS = m.Topic, max(time.Duration(age).Milliseconds(), 1)
		if j.Redriven {
			d.Topic = headerOf(m.Record, group.HeaderTopic)
		}
	}
	return d
}

// headerOf returns the value of the first header with a key, or "".
func headerOf(r record.Record, key string) string {
	for _, h := range r.Headers() {
		if h.Key == key {
			return h.Value
		}
	}
	return ""
}
