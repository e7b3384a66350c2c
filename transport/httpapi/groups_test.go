package httpapi

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/transport"
)

func (n *fakeNode) executeGroup(t *testing.T, c group.Command) {
	t.Helper()
	if _, err := transport.ExecuteGroup(t.Context(), n, &c); err != nil {
		t.Fatal(err)
	}
}

// createGroup creates a group that reads topic a in order.
func (n *fakeNode) createGroup(t *testing.T, name string) {
	t.Helper()
	n.raiseVersion()
	n.configureGroup(t, name)
}

func (n *fakeNode) configureGroup(t *testing.T, name string) {
	t.Helper()
	n.executeGroup(t, group.Command{Op: group.Configure, Name: name, Config: group.Config{
		Filters: []string{"a"}, OrderBy: 1, Lease: time.Minute, Deliveries: 3, Backoff: time.Second,
		MaxBackoff: time.Hour, MaxInFlight: 20, MaxPerMember: 10, DeadLetters: "dead"}})
}

// TestShowGroup plays the dispatcher. The tests of cmd/cantus have a real one, and dead letters.
func TestShowGroup(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	for _, topic := range []string{"b", "a", "a", "a", "b"} {
		publishTo(t, ts, "", fmt.Sprintf(`{"topic":%q,"payload":"x"}`, topic))
	}
	n.createGroup(t, "g")
	g := n.stream.Machine().Groups().Get("g")
	id, _ := n.stream.Table().Lookup("a")
	key, fetch := uint32(id), group.Fetch{Member: "m", Number: 1, Count: 5}
	n.executeGroup(t, group.Command{Op: group.Feed, Name: "g", Version: g.Summary().Version, To: 5,
		Jobs:    []group.Job{{Seq: 2, Key: key}, {Seq: 3, Key: key}, {Seq: 4, Key: key}},
		Fetches: []group.Fetch{fetch}})

	var d GroupDetail
	callJSON(t, "GET", ts.URL+"/v1/groups/g", "", 200, &d)
	want := Group{Name: "g", GroupPlace: GroupPlace{n.branches.Position(1), 1}, Lag: 4, Jobs: 3,
		InFlight: 1, Members: []GroupMember{{"m", 1, Time(n.stream.Machine().LastTime())}},
		Settings: GroupSettings{Filters: []string{"a"}, OrderBy: 1, LeaseMS: 60_000, Deliveries: 3,
			BackoffMS: 1000, MaxBackoffMS: 3_600_000, MaxInFlight: 20, MaxPerMember: 10,
			DeadLetters: "dead"}}
	if !reflect.DeepEqual(d.Group, want) || len(d.Stuck) != 0 {
		t.Errorf("got  %+v\nwant %+v", d, want)
	}
	oldest := GroupJob{Position: n.branches.Position(2), Seq: 2, Key: "a", Topic: "a",
		AgeMS: d.Oldest.AgeMS, Attempts: 1, Member: "m", Behind: 2}
	if age := time.Since(time.Unix(0, firstTime)).Milliseconds(); *d.Oldest != oldest ||
		oldest.AgeMS > age || oldest.AgeMS < age/2 {
		t.Errorf("the oldest job is %+v, want %+v at the age %d", d.Oldest, oldest, age)
	}

	token, _, _ := g.Lease(fetch)
	n.executeGroup(t, group.Command{Op: group.Settle, Name: "g",
		Items: []group.Item{{Action: group.Nak, Seq: 2, Token: token}}})
	callJSON(t, "GET", ts.URL+"/v1/groups/g", "", 200, &d)
	if d.Delayed != 1 || d.InFlight != 0 || len(d.Stuck) != 1 || d.Stuck[0].Key != "a" {
		t.Errorf("after a failure: %+v", d)
	}
	var list GroupList
	if callJSON(t, "GET", ts.URL+"/v1/groups", "", 200, &list); len(list.Groups) != 1 ||
		!reflect.DeepEqual(list.Groups[0], d.Group) {
		t.Errorf("the list is %+v, want %+v", list, d.Group)
	}
}

func TestGroupRefusals(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	n.createGroup(t, "g")
	url := ts.URL + "/v1/groups/g"
	wantRefusal(t, "GET", url+"x", "", 404, "unknown_group")
	wantRefusal(t, "GET", url+"%20x", "", 400, "bad_name")
	for _, body := range []string{``, `{"letters":[]}`, `{"letters":["1"],"all":true}`,
		`{"letters":["x"]}`} {
		wantRefusal(t, "POST", url+"/redrive", body, 400, "bad_request")
	}
	wantRefusal(t, "POST", url+"/redrive", `{"letters":["1"]}`, 404, "not_found")
	wantRefusal(t, "POST", url+"/redrive", `{"letters":[""]}`, 404, "not_found")
	n.refuse = fsm.UnknownGroup // as if it were removed meanwhile
	wantRefusal(t, "POST", url+"/redrive", `{"all":true}`, 404, "unknown_group")
	n.refuse = fsm.Unknown
	wantRefusal(t, "DELETE", url, "", 503, "unknown")
	n.refuse = fsm.OK
	callJSON(t, "DELETE", url, "", 200, new(Group))
	wantRefusal(t, "DELETE", url, "", 404, "unknown_group")
}

// TestRewindGroup has few targets. The others are tested with processors.
func TestRewindGroup(t *testing.T) {
	n, ts, _ := withProcessor(t)
	n.createGroup(t, "g")
	url := ts.URL + "/v1/groups/g"
	n.executeGroup(t, group.Command{Op: group.Feed, Name: "g", Version: 1, To: 4,
		Jobs: []group.Job{{Seq: 3}, {Seq: 4}}})
	at := func(seq uint64) GroupPlace { return GroupPlace{n.branches.Position(seq), seq} }
	for _, c := range []struct {
		body string
		want GroupRewound
	}{
		{`{"to":"-2ns","dry_run":true}`, GroupRewound{"g", false, at(2), at(7), 2}},
		{`{"to":"now"}`, GroupRewound{"g", true, at(2), at(10), 2}},
		{`{"to":"5"}`, GroupRewound{"g", true, at(10), at(5), 0}},
	} {
		var got GroupRewound
		if callJSON(t, "POST", url+"/rewind", c.body, 200, &got); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.body, got, c.want)
		}
	}
	wantRefusal(t, "POST", url+"x/rewind", `{"to":"1"}`, 404, "unknown_group")
	wantRefusal(t, "POST", url+"/rewind", `{}`, 400, "bad_request")
	wantRefusal(t, "POST", url+"/rewind", `{"to":"11"}`, 409, "not_yet")
	before := n.submitted
	n.refuse = fsm.Unknown
	wantRefusal(t, "POST", url+"/rewind", `{"to":"1"}`, 503, "unknown")
	if n.submitted != before+1 {
		t.Errorf("the rewind was submitted %d times", n.submitted-before)
	}
}

func TestRewindGroupBeforeUpgrade(t *testing.T) {
	n := newFakeNode(t, "a")
	n.apply(record.EncodeEntry(record.EntryHeader{Kind: record.KindVersion}, fsm.VersionBody(6)))
	n.configureGroup(t, "g")
	_, ts := serve(t, n, nil)
	for _, body := range []string{`{"to":"0"}`, `{"to":"0","dry_run":true}`} {
		p := wantRefusal(t, "POST", ts.URL+"/v1/groups/g/rewind", body, 503, "unavailable")
		if !strings.Contains(p.Message, "version 6 has no rewinds") {
			t.Errorf("%s: %s", body, p.Message)
		}
	}
}
