package fsm

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// Generation is a range of whole windows that is split into subtree stores on disk.
type Generation struct {
	Number                  uint64 // from 1; each applied plan creates the next generation
	FirstWindow, LastWindow uint64
	FirstSeq, LastSeq       uint64
	// Aligned selects the file format whose blocks end with windows, so that they can be copied.
	// It needs Machine.Aligns.
	Aligned bool
	// InPlace says that the windows were sealed into their stores and are not rewritten: their
	// files are those of the generation. It needs Machine.AllowsInPlace, and windows that no
	// generation covers yet.
	InPlace bool
	// Plans holds the plans of the partitions that have more than one store, in ascending order of
	// partition node. It is shared and must not be changed.
	Plans []PartitionPlan
}

// PartitionPlan says how a partition's messages of a generation are split. Package subtree/plan
// defines the encoding of Plan.
type PartitionPlan struct {
	Partition topic.ID // node of the partition
	Plan      []byte
}

// The body of a plan entry. Integers are little-endian.
//
//	 0 u64 number of the new generation, which must be the next one
//	 8 u64 first window   16 u64 last window
//	24 u32 partitions     28 u32 flags: 1 aligned, 2 in place
//	32 {u32 partition node, u32 bytes of the plan, the plan}..., in ascending order of node
//
// Partitions that are not listed have one store. MaxPlanBody is the largest size in bytes. If a
// plan is larger, the leader splits fewer partitions.
const (
	planHeaderSize = 32
	MaxPlanBody    = 8 << 20
	alignedBit     = 1 << 32 // of bytes 24 to 32
	inPlaceBit     = 2 << 32
)

// PlanBody returns the body of a record.KindPlan entry. It does not hold FirstSeq and LastSeq.
func PlanBody(g Generation) []byte {
	le := binary.LittleEndian
	b := le.AppendUint64(nil, g.Number)
	b = le.AppendUint64(b, g.FirstWindow)
	b = le.AppendUint64(b, g.LastWindow)
	count := uint64(len(g.Plans))
	if g.Aligned {
		count |= alignedBit
	}
	if g.InPlace {
		count |= inPlaceBit
	}
	b = le.AppendUint64(b, count)
	for _, p := range g.Plans {
		b = le.AppendUint32(b, uint32(p.Partition))
		b = le.AppendUint32(b, uint32(len(p.Plan)))
		b = append(b, p.Plan...)
	}
	return b
}

// decodePlan decodes and checks the body of a plan entry. The plans are copies.
func decodePlan(body []byte) (g Generation, err error) {
	if len(body) < planHeaderSize || len(body) > MaxPlanBody {
		return g, fmt.Errorf("plan of %d bytes, want %d to %d: %w", len(body), planHeaderSize,
			MaxPlanBody, record.ErrCorrupt)
	}
	le := binary.LittleEndian
	g.Number, g.FirstWindow, g.LastWindow = le.Uint64(body), le.Uint64(body[8:]),
		le.Uint64(body[16:])
	count, rest := le.Uint64(body[24:]), body[planHeaderSize:]
	g.Aligned, g.InPlace = count&alignedBit != 0, count&inPlaceBit != 0
	count &^= alignedBit | inPlaceBit
	if count > uint64(len(rest))/8 {
		return g, fmt.Errorf("plan of %d partitions in %d bytes: %w", count, len(body),
			record.ErrCorrupt)
	}
	g.Plans = make([]PartitionPlan, 0, count)
	for range count {
		if len(rest) < 8 || uint64(len(rest)-8) < uint64(le.Uint32(rest[4:])) {
			return g, fmt.Errorf("plan ends in partition %d of %d: %w", len(g.Plans)+1, count,
				record.ErrCorrupt)
		}
		id, end := topic.ID(le.Uint32(rest)), 8+le.Uint32(rest[4:])
		g.Plans = append(g.Plans, PartitionPlan{Partition: id, Plan: slices.Clone(rest[8:end])})
		rest = rest[end:]
	}
	if len(rest) > 0 {
		return g, fmt.Errorf("%d bytes after the plan: %w", len(rest), record.ErrCorrupt)
	}
	return g, nil
}

// generations holds the current plans. All fields before visible are part of the state.
//
// Invariants: list covers adjacent windows, beginning with the oldest retained one. lastNumber is
// the highest number ever used. sum and the retained windows determine list.
type generations struct {
	list       []Generation  // replaced at each change; readers keep the old slice
	lastNumber uint64        // number of the last applied plan, even if its generation was dropped
	sum        xxhash.Digest // over every plan ever applied

	visible atomic.Pointer[[]Generation]
	next    atomic.Uint64 // lastNumber+1, for other goroutines
	onPlan  func(Generation)
	check   func(partition string, plan []byte) error
}

func (s *generations) init(onPlan func(Generation), check func(string, []byte) error) {
	s.sum.Reset()
	s.publish()
	s.onPlan, s.check = onPlan, check
}

// Generations returns the current generations, oldest windows first. The slice is shared and must
// not be changed. Generations is safe for concurrent use.
func (m *Machine) Generations() []Generation { return *m.generations.visible.Load() }

// NextGeneration returns the number that the next plan must have. It is safe for concurrent use.
func (m *Machine) NextGeneration() uint64 { return m.generations.next.Load() }

// applyPlan applies a plan. If the plan is refused, the result says why and nothing changes. If two
// leaders plan the same windows, both use the next number, so only one plan is applied.
func (m *Machine) applyPlan(index uint64, body []byte, dst []Result) ([]Result, error) {
	g, err := decodePlan(body)
	if err != nil {
		return nil, err
	}
	m.begin(index)
	s := &m.generations
	r := Result{Detail: s.lastNumber + 1}
	from, to, ok := s.covered(g.FirstWindow, g.LastWindow, m.windows.oldest(), m.windows.newest())
	switch {
	case g.Number != s.lastNumber+1:
		r.Code = OutOfOrder
	case !ok || g.InPlace && from < to || !m.plansValid(g):
		r.Code = Invalid
	default:
		first, _ := windowByNumber(m.windows.sealed, g.FirstWindow)
		last, _ := windowByNumber(m.windows.sealed, g.LastWindow)
		g.FirstSeq, g.LastSeq = first.FirstSeq, last.LastSeq
		s.replace(from, to, g)
		_, _ = s.sum.Write(body)
	}
	return append(dst, r), nil
}

// covered returns the generations list[from:to] that a plan for the windows first to last replaces.
// ok is false if it would replace only part of a generation, if it would leave out windows before
// first, or if not all of its windows are between oldest and newest, the sealed windows that are
// retained.
func (s *generations) covered(first, last, oldest, newest uint64) (from, to int, ok bool) {
	if first < oldest || first > last || last > newest {
		return 0, 0, false
	}
	from = slices.IndexFunc(s.list, func(g Generation) bool { return g.FirstWindow == first })
	if from < 0 {
		from = len(s.list)
		next := oldest
		if from > 0 {
			next = s.list[from-1].LastWindow + 1
		}
		return from, from, first == next
	}
	for to = from; to < len(s.list) && s.list[to].LastWindow <= last; to++ {
	}
	return from, to, to == len(s.list) || to > from && s.list[to-1].LastWindow == last
}

func (s *generations) replace(from, to int, g Generation) {
	list := slices.Concat(s.list[:from], []Generation{g}, s.list[to:])
	s.list, s.lastNumber = list, g.Number
	s.publish()
	if s.onPlan != nil {
		s.onPlan(g)
	}
}

// publish makes list and lastNumber visible to other goroutines.
func (s *generations) publish() {
	list := s.list
	s.visible.Store(&list)
	s.next.Store(s.lastNumber + 1)
}

// plansValid reports whether each plan is for a different partition of this table, in ascending
// order, and can be decoded, and whether the cluster version allows the generation.
func (m *Machine) plansValid(g Generation) bool {
	if g.Aligned && !m.Aligns() || g.InPlace && !m.AllowsInPlace() {
		return false
	}
	for i, p := range g.Plans {
		if i > 0 && g.Plans[i-1].Partition >= p.Partition || int(p.Partition) >= m.table.Nodes() {
			return false
		}
		at := m.table.Partition(p.Partition)
		if at == topic.NoPartition || m.table.PartitionNode(at) != p.Partition {
			return false
		}
		if len(p.Plan) == 0 || m.generations.check != nil &&
			m.generations.check(m.table.Name(p.Partition), p.Plan) != nil {
			return false
		}
	}
	return true
}
