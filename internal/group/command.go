package group

import (
	"errors"
	"fmt"
	"time"

	"github.com/cantus-bus/cantus/internal/fields"
)

// Op is the kind of a command. Ops are written to disk: never renumber them. Those below 16 belong
// to processors.
type Op uint8

const (
	Configure Op = 16 + iota // creates a group, or changes its settings
	Settle                   // ends or extends leases, and publishes the records of its batch
	Leave                    // gives back the jobs of a member
	Redrive                  // makes jobs of dead letters
	Remove
	// Only the leader's dispatcher sends the next two.

	Feed // adds jobs from the stream, and leases jobs to members
	Bury // ends dead jobs; its batch has a dead letter for each

	Rewind // drops the unfinished jobs, and sets from where the group reads
)

// IsCommand reports whether an encoded command, which must not be empty, is one for groups.
func IsCommand(b []byte) bool { return Op(b[0]) >= Configure }

// Command changes one group. It travels in a record.Batch. Each field says which ops use it.
type Command struct {
	Op   Op
	Name string

	Config Config // Configure
	First  uint64 // Configure: the first seq that a new group reads; 0: the oldest one kept

	Items  []Item   // Settle: 1 to MaxSettle
	Member string   // Leave
	Seqs   []uint64 // Redrive: of dead letters, none for all. Bury: of jobs

	// Version, for Feed and Bury, is the group's version that the dispatcher has seen.
	Version uint64
	// To, for Feed, is the seq up to which Jobs has all matches, except those of parked keys. For
	// Rewind, it is the seq after which the group continues.
	To      uint64
	Jobs    []Job    // Feed
	Refills []Refill // Feed
	Fetches []Fetch  // Feed
}

// Action is what a member does with a job.
type Action uint8

const (
	Ack    Action = iota // the job is done
	Nak                  // deliver it again after Delay, or after the back-off if that is 0
	Extend               // the lease begins again
	Term                 // give it up for Reason
)

// Item is an action on a leased job.
type Item struct {
	Action     Action
	Seq, Token uint64
	Delay      time.Duration
	Reason     string
}

// Job is what the state machine knows of a message.
type Job struct {
	Seq  uint64
	Key  uint32 // node of the topic tree; 0 if the group has no order
	Size uint32 // bytes in the answer to a fetch
	// Due and Expires are times in unix nanoseconds, or 0 if the message has none. Expires is
	// BadTimes if its headers cannot be understood.
	Due, Expires int64
}

// BadTimes is a value of Job.Expires.
const BadTimes = -1

// Refill holds the next jobs of a parked key: all of them up to the seq To.
type Refill struct {
	Key  uint32
	To   uint64
	Jobs []Job
}

// Fetch asks for up to Count jobs. The fetches of a member have ascending numbers. One that is sent
// again gets no second lease.
type Fetch struct {
	Member string
	Number uint64
	Count  int
}

// Append appends the encoded command. A list is a u32 count and its items.
//
//	all         u8 op   string name
//	Configure   u64 first   the settings
//	Settle      list of {u8 action   u64 seq   u64 token   i64 delay   string reason}
//	Leave       string member
//	Redrive     list of u64 seq
//	Feed        u64 version   u64 to   list of jobs   list of {u32 key   u64 to   list of jobs}
//	            list of {string member   u64 number   u32 count}
//	Bury        u64 version   list of u64 seq
//	Rewind      u64 to
//	a job       u64 seq   u32 key   u32 size   i64 due   i64 expires
func (c *Command) Append(b []byte) []byte {
	b = fields.AppendString(append(b, byte(c.Op)), c.Name)
	switch c.Op {
	case Configure:
		return c.Config.Append(fields.AppendU64(b, c.First))
	case Settle:
		return fields.AppendList(b, c.Items, Item.append)
	case Leave:
		return fields.AppendString(b, c.Member)
	case Redrive:
		return fields.AppendU64(fields.AppendU32(b, len(c.Seqs)), c.Seqs...)
	case Feed:
		b = fields.AppendList(fields.AppendU64(b, c.Version, c.To), c.Jobs, Job.Append)
		b = fields.AppendList(b, c.Refills, Refill.append)
		return fields.AppendList(b, c.Fetches, Fetch.Append)
	case Bury:
		b = fields.AppendU32(fields.AppendU64(b, c.Version), len(c.Seqs))
		return fields.AppendU64(b, c.Seqs...)
	case Rewind:
		return fields.AppendU64(b, c.To)
	}
	return b
}

func (i Item) append(b []byte) []byte {
	b = fields.AppendU64(append(b, byte(i.Action)), i.Seq, i.Token, uint64(i.Delay))
	return fields.AppendString(b, i.Reason)
}

func readItem(d *fields.Decoder) Item {
	return Item{Action(d.U8()), d.U64(), d.U64(), time.Duration(d.I64()), d.Text()}
}

// Append appends the encoded job.
func (j Job) Append(b []byte) []byte {
	b = fields.AppendU32(fields.AppendU64(b, j.Seq), j.Key, j.Size)
	return fields.AppendU64(b, j.Due, j.Expires)
}

// ReadJob decodes a job.
func ReadJob(d *fields.Decoder) Job { return Job{d.U64(), d.U32(), d.U32(), d.I64(), d.I64()} }

func (r Refill) append(b []byte) []byte {
	return fields.AppendList(fields.AppendU64(fields.AppendU32(b, r.Key), r.To), r.Jobs, Job.Append)
}

func readRefill(d *fields.Decoder) Refill {
	return Refill{d.U32(), d.U64(), fields.List(d, ReadJob)}
}

// Append appends the encoded fetch.
func (f Fetch) Append(b []byte) []byte {
	return fields.AppendU32(fields.AppendU64(fields.AppendString(b, f.Member), f.Number), f.Count)
}

// ReadFetch decodes a fetch. The caller must validate it.
func ReadFetch(d *fields.Decoder) Fetch { return Fetch{d.Text(), d.U64(), int(d.U32())} }

// Validate returns an error if the fetch breaks a rule.
func (f Fetch) Validate() error {
	if f.Number == 0 || f.Count < 1 || f.Count > MaxJobs {
		return fmt.Errorf("fetch %d asks for %d jobs, want 1 to %d", f.Number, f.Count, MaxJobs)
	}
	return fields.CheckName("member", f.Member)
}

// DecodeCommand decodes and validates a command.
func DecodeCommand(b []byte) (Command, error) {
	d := &fields.Decoder{Rest: b}
	c := Command{Op: Op(d.U8()), Name: d.Text()}
	switch c.Op {
	case Configure:
		c.First, c.Config = d.U64(), ReadConfig(d)
	case Settle:
		c.Items = fields.List(d, readItem)
	case Leave:
		c.Member = d.Text()
	case Redrive:
		c.Seqs = fields.List(d, (*fields.Decoder).U64)
	case Remove:
	case Feed:
		c.Version, c.To, c.Jobs = d.U64(), d.U64(), fields.List(d, ReadJob)
		c.Refills, c.Fetches = fields.List(d, readRefill), fields.List(d, ReadFetch)
	case Bury:
		c.Version, c.Seqs = d.U64(), fields.List(d, (*fields.Decoder).U64)
	case Rewind:
		c.To = d.U64()
	default:
		return Command{}, fmt.Errorf("unknown command %d", c.Op)
	}
	if err := d.End(); err != nil {
		return Command{}, fmt.Errorf("command %d: %w", c.Op, err)
	}
	return c, c.Validate()
}

// Validate checks the rules that do not depend on the state of the group. Outcomes in the log
// depend on them, so they must never change.
func (c *Command) Validate() error {
	if err := fields.CheckName("group", c.Name); err != nil {
		return err
	}
	switch {
	case c.Op == Configure:
		return c.Config.Validate()
	case c.Op == Leave:
		return fields.CheckName("member", c.Member)
	case c.Op == Settle && (len(c.Items) == 0 || len(c.Items) > MaxSettle):
		return fmt.Errorf("%d jobs in one command, want 1 to %d", len(c.Items), MaxSettle)
	}
	for _, i := range c.Items {
		if i.Action > Term || i.Delay < 0 || i.Delay > MaxDelay || len(i.Reason) > MaxReason {
			return errors.New("an action is unknown, or its delay or reason is over the limit")
		}
	}
	for _, f := range c.Fetches {
		if err := f.Validate(); err != nil {
			return err
		}
	}
	return nil
}
