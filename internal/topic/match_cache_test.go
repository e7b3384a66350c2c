package topic

import (
	"fmt"
	"testing"
)

func TestMatchCacheIsSharedAndBounded(t *testing.T) {
	table := NewTable(0)
	for i := range 10_000 {
		mustIntern(t, table, fmt.Sprintf("a/b/%d/%d", i%20, i))
	}
	cache := table.MatchCache()
	ask := func(m *Matcher, nodes int) *Matcher {
		for id := range ID(nodes) {
			if want := m.filters.Match(table.Name(id)); m.Match(id) != want {
				t.Fatalf("%v: Match(%q) is not %v", m.filters, table.Name(id), want)
			}
		}
		return m
	}
	group := func(i int) *Matcher {
		return NewMatcher(table, mustFilters(t, fmt.Sprintf("a/b/%d/**", i)))
	}
	ask(group(0), 100)
	ask(NewMatcher(table, mustFilters(t, "a/b/1/1")), table.Nodes())
	if cache.Bytes() != 0 {
		t.Errorf("a reader of few messages and one of a single topic take %d bytes", cache.Bytes())
	}
	first := ask(group(0), table.Nodes())
	one := cache.Bytes()
	if second := ask(group(0), 100); one == 0 || cache.Bytes() != one || second.memo != first.memo {
		t.Errorf("one reader takes %d bytes, two with the same filters %d", one, cache.Bytes())
	}
	cache.SetLimit(3 * one)
	for i := range 10 {
		ask(group(i), table.Nodes())
	}
	if cache.Bytes() != 3*one || cache.Evictions() != 7 || first.memo.verdicts.Load().hasPlace(0) {
		t.Errorf("%d bytes at a limit of %d, %d evictions", cache.Bytes(), 3*one, cache.Evictions())
	}
	if !ask(first, table.Nodes()).memo.verdicts.Load().hasPlace(0) {
		t.Error("a matcher does not use the cache again after an eviction")
	}
}

func TestNoneAfter(t *testing.T) {
	table := NewTable(0)
	table.Add(mustIntern(t, table, "a/b"), 1, 1, 5)
	table.Add(mustIntern(t, table, "a/c"), 1, 1, 6)
	for filter, want := range map[string]bool{
		"a/b": true, "a/b/**": true, "a": true, "x/**": true,
		"a/c": false, "a/c/**": false, "a/**": false, "**": false,
	} {
		if NewMatcher(table, mustFilters(t, filter)).NoneAfter(5) != want {
			t.Errorf("%s: NoneAfter(5) is not %v", filter, want)
		}
	}
}
