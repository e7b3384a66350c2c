package demand

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/topic"
)

// tableOf returns a table with the topics a/b/x/0 to a/b/x/n-1.
func tableOf(t *testing.T, n int) *topic.Table {
	table := topic.NewTable(n)
	for i := range n {
		_, _, err := table.Intern(fmt.Append(nil, "a/b/x/", i))
		must.Do(t, err)
	}
	return table
}

func read(t *testing.T, c *Counter, times int, filters ...string) {
	parsed, err := topic.ParseFilters(filters)
	must.Do(t, err)
	for range times {
		c.Add(parsed)
	}
}

func idOf(table *topic.Table, path string) topic.ID {
	id, _ := table.Lookup(path)
	return id
}

func TestWeights(t *testing.T) {
	table := tableOf(t, 100)
	for _, c := range []struct {
		name        string
		reads       map[string]int // on each of two nodes
		first, rest uint32
	}{
		{"few reads", map[string]int{"a/b/x/0": 1}, 1 + 2*maxWeight, 1},
		{"many reads", map[string]int{"a/b/x/0": 100}, 1 + 100*trust, 1},
		{"a subtree", map[string]int{"a/b/x/**": 100}, 1 + trust, 1 + trust},
		{"both", map[string]int{"a/b/x/0": 50, "a/b/x/**": 50}, 1 + 50.5*trust, 1 + 0.5*trust},
	} {
		counter := NewCounter(table)
		for filter, times := range c.reads {
			read(t, counter, times, filter)
		}
		unknown := Counts{keyOf(topic.ID(table.Nodes()), false): 1000}
		weight := Weights(table, counter.Counts(), nil, unknown, counter.Counts())
		first, rest := weight(idOf(table, "a/b/x/0")), weight(idOf(table, "a/b/x/1"))
		if first != c.first || rest != c.rest {
			t.Errorf("%s: weights %d and %d, want %d and %d", c.name, first, rest, c.first, c.rest)
		}
	}
}

func TestReadsThatDoNotCount(t *testing.T) {
	table := tableOf(t, 2)
	c := NewCounter(table)
	for _, filter := range []string{"**", "a/**", "a/b/**", "a/b/y", "a/b/y/**"} {
		read(t, c, 1, filter)
	}
	var off *Counter
	read(t, off, 1, "a/b/x/0")
	if Weights(table, c.Counts(), off.Counts()) != nil {
		t.Errorf("there are weights for the counts %v", c.Counts())
	}
}

func TestDecay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := tableOf(t, 2)
		c := NewCounter(table)
		read(t, c, 8, "a/b/x/0")
		read(t, c, 3, "a/b/x/1")
		time.Sleep(2*halfLife + halfLife/2)
		key := keyOf(idOf(table, "a/b/x/0"), false)
		for _, want := range []Counts{{key: 2}, {key: 1}, {key: 1}, {}} {
			if got := c.Counts(); !maps.Equal(got, want) {
				t.Fatalf("counts %v, want %v", got, want)
			}
			time.Sleep(halfLife / 2)
		}
	})
}

// TestBounds reads every topic of many once. That must not push out the one that is read more.
func TestBounds(t *testing.T) {
	table := tableOf(t, 2*maxCounted)
	c := NewCounter(table)
	read(t, c, 1, "a/b/x/0")
	for i := range table.Topics() {
		if read(t, c, 1, fmt.Sprint("a/b/x/", i)); len(c.mu.counts) >= maxCounted {
			t.Fatalf("%d filters are counted", len(c.mu.counts))
		}
	}
	counts := c.Counts()
	if n := counts[keyOf(idOf(table, "a/b/x/0"), false)]; n != 2 || len(counts) != MaxFilters {
		t.Errorf("%d filters, and %d reads of the first topic", len(counts), n)
	}
	longest := Counts{}
	for i := range Key(MaxFilters) {
		longest[math.MaxUint32-i] = math.MaxUint32
	}
	if text, err := json.Marshal(longest); err != nil || len(text) >= 50_000 {
		t.Errorf("%d bytes of JSON, %v", len(text), err)
	}
}
