package dialer

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// TestNamesAgainstMap uses so many names that some have the same hash.
func TestNamesAgainstMap(t *testing.T) {
	var names Names
	want := map[string]uint32{}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200_000 {
		n := random.IntN(400_000)
		name := strconv.Itoa(n)
		if n%101 == 0 {
			name += strings.Repeat("x", n%507)
		}
		names.Preload([]string{name})
		number, known := want[name]
		if got, ok := names.Find(name); got != number || ok != known {
			t.Fatalf("Find(%q) = %d, %v, want %d, %v", name, got, ok, number, known)
		}
		if !known {
			number = uint32(len(want))
			want[name] = number
			if got := names.Add(name); got != number {
				t.Fatalf("Add(%q) = %d, want %d", name, got, number)
			}
		}
	}
	for name, number := range want {
		if got := names.Name(number); got != name {
			t.Fatalf("Name(%d) = %q, want %q", number, got, name)
		}
	}
}
