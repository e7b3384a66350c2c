package crowd

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const began = 1_767_225_600_000

// update returns the text of an update. Its time counts from began.
func update(newest, events int64) []byte {
	return fmt.Appendf(nil, `{"version":"7","time":%d,"events":%d,"players":1}`, began+newest, events)
}

func (m *meter) show(v *viewer, newest, events, now int64) {
	m.see(v, update(newest, events), time.UnixMilli(began+now))
}

// oracle has one event in each millisecond, and the age of each sighting.
type oracle struct {
	ages   []int
	oldest [100]int64
}

func (o *oracle) see(after, newest, now int64) {
	for event := after + 1; event <= newest; event++ {
		age := min(now-event, maxAge)
		o.ages, o.oldest[now/1000] = append(o.ages, int(age)), max(o.oldest[now/1000], age)
	}
}

// watch lets a probe and another viewer watch some ticks. The probe misses some, even the last.
func (o *oracle) watch(t *rapid.T) (r Report, updates int, newest int64) {
	m, viewers := &meter{began: began}, []viewer{{probe: true}, {}}
	m.show(&viewers[0], 0, 0, 0)
	m.show(&viewers[1], 0, 0, 0)
	var has, now int64
	delay := rapid.Int64Range(0, 15).Draw(t, "delay")
	if delay == 7 { // seldom, because it makes long lists
		delay = maxAge - 400
	}
	for _, tick := range rapid.SliceOfN(rapid.Int64Range(1, 300), 1, 8).Draw(t, "ticks") {
		newest += tick
		now = max(now, newest+delay+rapid.Int64Range(0, 500).Draw(t, "more delay"))
		m.show(&viewers[1], newest, newest, now)
		if rapid.Bool().Draw(t, "arrives") {
			m.show(&viewers[0], newest, newest, now)
			m.show(&viewers[0], has, has, now) // from a gateway that is behind
			m.show(&viewers[0], newest, newest, now)
			o.see(has, newest, now)
			has, updates = newest, updates+1
		}
	}
	o.see(has, newest, now+1000)
	m.report(viewers, began+now+2000) // must change nothing
	return m.report(viewers, began+now+1000), updates, newest
}

func TestFiguresEqualThoseOfSingleEvents(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var o oracle
		a, updatesA, newestA := o.watch(t)
		b, updatesB, newestB := o.watch(t)
		r := Merge([]Report{a, b})
		slices.Sort(o.ages)
		want := make([]float64, o.ages[len(o.ages)-1]+1)
		for _, age := range o.ages {
			want[age]++
		}
		if !slices.Equal(r.Ages, want) { // exact, because all shares are 1
			t.Fatalf("the ages differ: %d of them, want %d", len(r.Ages), len(want))
		}
		for _, share := range []float64{0.5, 0.99, 1} {
			if want := o.ages[int(math.Ceil(share*float64(len(o.ages))))-1]; r.Age(share) != want {
				t.Fatalf("Age(%v) = %d, want %d", share, r.Age(share), want)
			}
		}
		if !slices.Equal(extend(r.Oldest, len(o.oldest)), o.oldest[:]) {
			t.Fatalf("Oldest = %v, want %v", r.Oldest, o.oldest)
		}
		fewest := max(0, min(updatesA, updatesB)-1)
		slowest := 1000 * float64(fewest) / float64(max(newestA, newestB))
		if math.Abs(r.Slowest-slowest) > 1e-6 {
			t.Fatalf("Slowest = %v, want %v", r.Slowest, slowest)
		}
	})
}

func TestBusyTicksWeighMore(t *testing.T) {
	m, v := &meter{began: began}, []viewer{{probe: true}}
	m.show(&v[0], -500, 10, 0)
	m.show(&v[0], -1, 5000, 10) // before the beginning
	m.show(&v[0], 200, 5001, 200)
	m.show(&v[0], 300, 15001, 1000)
	if r := m.report(v, began+1000); r.Age(0.00005) != 0 || r.Age(0.001) != 700 ||
		r.Age(0.5) != 750 || r.Age(1) != 800 {
		t.Errorf("the ages are %d, %d, %d, %d", r.Age(0.00005), r.Age(0.001), r.Age(0.5), r.Age(1))
	}
}

func TestCutUpdateIsWholeOrMissed(t *testing.T) {
	m, text := &meter{}, update(123, 456)
	for cut := range text {
		var v viewer
		m.see(&v, text[:cut], time.Time{})
		m.see(&v, text[cut:], time.Time{})
		if v != (viewer{}) && v != (viewer{known: true, time: began + 123, events: 456}) {
			t.Errorf("cut at %d: %+v", cut, v)
		}
	}
}

func TestSeeingNothingIsNotPerfect(t *testing.T) {
	r := Merge([]Report{New(Options{Viewers: 3}).Report(), {Connected: 2, Problem: "full"}})
	if r.Age(0.5) != maxAge || r.Slowest != 0 || r.Connected != 2 || r.Problem != "full" {
		t.Errorf("%+v has the age %d", r, r.Age(0.5))
	}
}
