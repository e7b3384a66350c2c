package groups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cantus-bus/cantus/internal/fields"
	"github.com/cantus-bus/cantus/internal/group"
)

// Append appends the encoded table. Equal tables have equal bytes. Fields are as in a command.
//
//	table    u64 counter   list of groups, by name
//	group    string name   settings   u64 version   u64 cursor   u64 acked
//	         list of members, by name   list of keys, by id
//	         list of {u64 seq   u32 key   u32 size}: the dead letters
//	member   string name   u64 fetch   u64 token   i64 time   list of u64 seq
//	key      u32 id   u64 parked   list of jobs, in their order; id 0 has those without a key
//	job      as in a command   u8 stage   u8 redriven   u32 attempts   u64 token
//	         string member   string reason
func (t *Table) Append(b []byte) []byte {
	return fields.AppendList(fields.AppendU64(b, t.counter), t.All(), (*Group).append)
}

func (g *Group) append(b []byte) []byte {
	b = g.config.Append(fields.AppendString(b, g.name))
	b = fields.AppendU64(b, g.version, g.cursor, g.acked)
	b = fields.AppendList(b, slices.Sorted(maps.Keys(g.members)), func(n string, b []byte) []byte {
		m := g.members[n]
		b = fields.AppendU64(fields.AppendString(b, n), m.fetch, m.token, uint64(m.time))
		return fields.AppendU64(fields.AppendU32(b, len(m.seqs)), m.seqs...)
	})
	var loose key
	for _, j := range g.all.jobs {
		if j.Key == 0 {
			loose.jobs = append(loose.jobs, j)
		}
	}
	slices.SortFunc(loose.jobs, func(a, b *job) int { return cmp.Compare(a.Seq, b.Seq) })
	ids := append([]uint32{0}, slices.Sorted(maps.Keys(g.keys))...)
	b = fields.AppendList(b, ids, func(id uint32, b []byte) []byte {
		k := cmp.Or(g.keys[id], &loose)
		b = fields.AppendU64(fields.AppendU32(b, id), k.parked)
		return fields.AppendList(b, k.jobs, (*job).append)
	})
	return fields.AppendList(b, g.letters, func(l letter, b []byte) []byte {
		return fields.AppendU32(fields.AppendU64(b, l.seq), l.key, l.size)
	})
}

func (j *job) append(b []byte) []byte {
	redriven, member := byte(0), ""
	if j.redriven {
		redriven = 1
	}
	if j.member != nil {
		member = j.member.name
	}
	b = fields.AppendU32(append(j.Job.Append(b), byte(j.stage), redriven), j.attempts)
	return fields.AppendString(fields.AppendString(fields.AppendU64(b, j.token), member), j.reason)
}

// Restore fills an empty table from what Append has appended, and checks the invariants. It does
// not keep b. After an error the table must not be used.
func (t *Table) Restore(b []byte) error {
	d := &fields.Decoder{Rest: b}
	t.counter = d.U64()
	for _, g := range fields.List(d, readGroup) {
		t.byName.Store(g.name, g)
		t.count++
	}
	if err := d.End(); err != nil {
		return fmt.Errorf("groups: %w", err)
	}
	if !slices.Equal(t.Append(nil), b) {
		return errors.New("groups: something is out of order, or there twice")
	}
	return nil
}

func readGroup(d *fields.Decoder) *Group {
	g := newGroup(d.Text())
	g.config, g.version, g.cursor, g.acked = group.ReadConfig(d), d.U64(), d.U64(), d.U64()
	for _, m := range fields.List(d, readMember) {
		g.members[m.name] = m
	}
	fields.List(d, g.readKey)
	g.letters = fields.List(d, func(d *fields.Decoder) letter {
		return letter{d.U64(), d.U32(), d.U32()}
	})
	if d.Err == nil && !slices.IsSortedFunc(g.letters, letter.compare) {
		d.Err = fmt.Errorf("the dead letters of group %.140q are out of order", g.name)
	}
	if d.Err == nil {
		d.Err = cmp.Or(fields.CheckName("group", g.name), g.config.Validate())
	}
	return g
}

func readMember(d *fields.Decoder) *member {
	return &member{name: d.Text(), fetch: d.U64(), token: d.U64(), time: d.I64(),
		seqs: fields.List(d, (*fields.Decoder).U64), jobs: map[uint64]*job{}}
}

// readKey decodes a key and adds it with its jobs.
func (g *Group) readKey(d *fields.Decoder) *key {
	id, k := d.U32(), &key{parked: d.U64()}
	k.jobs = fields.List(d, g.readJob)
	ok := k.parked <= g.cursor
	for i, j := range k.jobs {
		ok = ok && j.Key == id && (j.stage == queued) == (id != 0 && i > 0)
	}
	if d.Err == nil && !ok {
		d.Err = fmt.Errorf("the jobs of key %d of group %.140q do not fit together", id, g.name)
	}
	if id != 0 {
		g.keys[id] = k
		g.park(id, k.parked)
	}
	return k
}

// readJob decodes a job and adds it to everything but its key.
func (g *Group) readJob(d *fields.Decoder) *job {
	j := &job{Job: group.ReadJob(d)}
	to := stage(d.U8())
	j.redriven, j.attempts = d.U8() != 0, d.U32()
	token, m := d.U64(), g.members[d.Text()]
	j.reason = d.Text()
	switch {
	case d.Err != nil:
		return j
	case to > dead || j.Seq == 0 || g.jobs[j.Seq] != nil || j.attempts > group.MaxJobs ||
		to < leased && j.attempts == group.MaxJobs || // it would have died
		to == leased && (m == nil || token == 0 || j.attempts == 0):
		d.Err = fmt.Errorf("job %d of group %.140q is not valid", j.Seq, g.name)
		return j
	case to == leased:
		g.hold(j, m, token, j.Due)
	default:
		g.move(j, to, j.Due)
	}
	g.jobs[j.Seq] = j
	g.all.push(j)
	return j
}
