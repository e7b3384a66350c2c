package fsm

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/branch"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/record"
)

// TestForkEndsSessions forks a copy of a random stream and lets both continue. Then sessions of the
// old stream publish to the fork. The fork must refuse them all, and never confirm a message that
// it does not have.
func TestForkEndsSessions(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		old := &generator{machineTest: newMachineTest(t, 12, 4), r: r, model: newModel(12, 4)}
		steps := func() {
			for range rapid.IntRange(0, 30).Draw(r, "entries") {
				old.step()
			}
		}
		steps()
		copied := newMachineTest(t, 1, 1)
		data := string(stateBytes(t, old.m.Capture()))
		if err := copied.m.Restore(strings.NewReader(data)); err != nil {
			r.Fatal(err)
		}
		copied.index = old.index
		before := copied.m.LastSeq()
		if err := copied.m.Fork(branch.Of("old"), branch.Of("new"), old.now); err != nil {
			r.Fatal(err)
		}
		for range rapid.IntRange(0, 3).Draw(r, "openings there") {
			copied.command(record.KindOpenProducer, old.now,
				OpenProducerBody(producerID(old.producer())))
		}
		steps()
		for _, s := range old.sent { // sessions of the old stream, from before and after the copy
			if s.producer == 0 {
				continue
			}
			if got := copied.publish(old.now, neverFresh, s)[0]; got.Code != Fenced &&
				got.Code != UnknownProducer {
				r.Fatalf("a session of the old stream: batch %+v has the result %+v", s, got)
			}
		}
		if copied.m.LastSeq() != before {
			r.Fatal("a session of the old stream has published to the fork")
		}
	})
}

// TestForkKeepsNumbers checks that a producer that is opened again continues after its last number
// in the backup.
func TestForkKeepsNumbers(t *testing.T) {
	m := newMachineTest(t, 10, 10)
	m.command(record.KindOpenProducer, 1, OpenProducerBody(producerID('p')))
	m.publish(2, neverFresh, batchSpec{producer: 'p', epoch: 1, number: 1,
		topics: []string{"a", "a"}})
	if err := m.m.Fork(1, 3, 500); err != nil {
		t.Fatal(err)
	}
	want := branch.Lineage{{ID: 1}, {ID: 3, After: 2, Began: 500}}
	if !slices.Equal(m.m.Branches(), want) {
		t.Errorf("branches %v, want %v", m.m.Branches(), want)
	}
	if m.m.Began() != 500 {
		t.Errorf("the branch began at %d", m.m.Began())
	}
	if r := m.command(record.KindExpireProducers, 3, ExpireBody(500)); r.Detail != 0 {
		t.Errorf("%d producers have expired, but their leases begin with the branch", r.Detail)
	}
	r := m.command(record.KindOpenProducer, 4, OpenProducerBody(producerID('p')))
	if r.Code != OK || r.LastNumber != 2 || r.LastSeq != 2 || r.Epoch <= epochGap {
		t.Errorf("open returned %+v", r)
	}
	got := m.publish(5, neverFresh,
		batchSpec{producer: 'p', epoch: r.Epoch, number: 3, topics: []string{"a"}})[0]
	if got.Code != OK || got.FirstSeq != 3 {
		t.Errorf("the first batch of the new session: %+v", got)
	}
	if err := m.m.Fork(1, 3, 501); err == nil {
		t.Error("the same branch began twice")
	}
}

// TestForksOfOneBackup restores a backup twice. The second branch must refuse sessions of the first
// one, even if the producer was opened equally often on both.
func TestForksOfOneBackup(t *testing.T) {
	restore := func(own string) (*machineTest, uint32) {
		m := newMachineTest(t, 10, 10)
		m.command(record.KindOpenProducer, 1, OpenProducerBody(producerID('p')))
		if err := m.m.Fork(1, branch.Of(own), 500); err != nil {
			t.Fatal(err)
		}
		return m, m.command(record.KindOpenProducer, 2, OpenProducerBody(producerID('p'))).Epoch
	}
	_, old := restore("first")
	m, epoch := restore("second")
	for number := uint64(1); number <= 2; number++ {
		m.publish(3, neverFresh,
			batchSpec{producer: 'p', epoch: epoch, number: number, topics: []string{"a"}})
	}
	for number := uint64(1); number <= 3; number++ {
		got := m.publish(4, neverFresh,
			batchSpec{producer: 'p', epoch: old, number: number, topics: []string{"a"}})[0]
		if got.Code != Fenced && got.Code != UnknownProducer {
			t.Errorf("number %d of the first branch's session, epoch %d, has the result %+v on the second one, whose epoch is %d",
				number, old, got, epoch)
		}
	}
}

func TestClusterVersion(t *testing.T) {
	m := newMachineTest(t, 10, 10)
	if v := m.m.ClusterVersion(); v != FirstVersion {
		t.Fatalf("a new stream has version %d", v)
	}
	if _, known := m.m.Digest().Parts["life"]; known {
		t.Error(`the digest has the part "life" in version 1, but older programs do not know it`)
	}
	for _, v := range []uint64{2, 1, 2} { // proposed by leaders that saw different members
		if r := m.command(record.KindVersion, 1, VersionBody(v)); r.Code != OK || r.Detail != 2 ||
			m.m.ClusterVersion() != 2 {
			t.Errorf("version %d: %+v, and the cluster has version %d", v, r, m.m.ClusterVersion())
		}
	}
	before := m.m.AppliedIndex()
	_, _, err := m.m.Apply(before+1,
		record.EncodeEntry(record.EntryHeader{Kind: record.KindVersion},
			VersionBody(NewestVersion+1)), nil)
	if !errors.Is(err, ErrInvariant) || !strings.Contains(err.Error(), "upgrade this node") ||
		m.m.AppliedIndex() != before {
		t.Errorf("a version that this program does not support: %v", err)
	}
}

// withWindow returns a machine with one sealed window.
func withWindow(t *testing.T) *machineTest {
	m := newMachineTest(t, 10, 10)
	m.command(record.KindConfig, 1, ConfigBody(StreamConfig{ProducerLease: 9, WindowCount: 1}))
	m.publish(1, neverFresh, batchSpec{topics: []string{"a"}})
	return m
}

func TestPlansNeedTheirVersion(t *testing.T) {
	for needs, g := range map[uint64]Generation{3: {Aligned: true}, 4: {InPlace: true}} {
		m := withWindow(t)
		g.Number, g.FirstWindow, g.LastWindow = 1, 1, 1
		for version := uint64(1); version <= needs; version++ {
			m.command(record.KindVersion, 1, VersionBody(version))
			want := Invalid
			if version == needs {
				want = OK
			}
			if r := m.command(record.KindPlan, 1, PlanBody(g)); r.Code != want {
				t.Fatalf("%+v in version %d: %v, want %v", g, version, r.Code, want)
			}
		}
		restored := newMachineTest(t, 1, 1).m
		must.Do(t, restored.Restore(strings.NewReader(string(stateBytes(t, m.m.Capture())))))
		if got := restored.Generations()[0]; got.Aligned != g.Aligned || got.InPlace != g.InPlace {
			t.Errorf("restored %+v, want %+v", got, g)
		}
	}
}

// Some nodes would have rewritten the replaced generation and others not, so their files would
// differ for ever.
func TestGenerationInPlaceReplacesNone(t *testing.T) {
	m := withWindow(t)
	m.command(record.KindVersion, 1, VersionBody(inPlaceVersion))
	for i, step := range []struct {
		inPlace bool
		want    Code
	}{{true, OK}, {false, OK}, {true, Invalid}} {
		g := Generation{Number: uint64(i + 1), FirstWindow: 1, LastWindow: 1, InPlace: step.inPlace}
		if r := m.command(record.KindPlan, 1, PlanBody(g)); r.Code != step.want {
			t.Errorf("%+v: %v, want %v", g, r.Code, step.want)
		}
	}
}
