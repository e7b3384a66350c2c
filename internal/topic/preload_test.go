package topic

import (
	"fmt"
	"testing"
)

// TestPreloadWhileTopicsAreCreated preloads names that are missing, half created and complete.
func TestPreloadWhileTopicsAreCreated(t *testing.T) {
	table := NewTable(0)
	names := []string{"", "p"}
	for i := range chunkRows {
		names = append(names, fmt.Sprintf("p/%d/t", i))
	}
	go func() {
		for _, name := range names[2:] {
			_, _, _ = table.Intern([]byte(name))
		}
	}()
	for table.Topics() < chunkRows {
		Preload(table, names[table.Topics():])
	}
	for _, name := range names[1:] {
		if table.index.guess(table.index.hash(name)) == Root {
			t.Fatalf("the row of %s is not loaded", name)
		}
	}
	if n := testing.AllocsPerRun(10, func() { Preload(table, []string{"p", "q"}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
