package transport

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// TestAliasesAgainstNames defines aliases and creates topics in random order. Each record must keep
// its topic, and get the id as soon as there is one.
func TestAliasesAgainstNames(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomName := func() string { // some are prefixes of others
		return fmt.Sprint("t/", random.IntN(300), "/x"[:2*random.IntN(2)])
	}
	a := aliases{table: topic.NewTable(0)}
	var defined []string
	for round := range 500 {
		_, _, _ = a.table.Intern([]byte(randomName()))
		defined = append(defined, randomName())
		if err := a.define(defined[round]); err != nil {
			t.Fatal(err)
		}
		var builder record.BatchBuilder
		builder.Reset(nil, nil)
		used := make([]int, 1+random.IntN(3*topic.PreloadStep))
		for i := range used {
			used[i] = random.IntN(len(defined))
			_ = builder.Add(uint32(used[i]), nil, make([]byte, i%20))
		}
		b := builder.Finish(record.ProducerID{}, 0, 0, false)
		if culprit, ok := a.rewrite(b, 0); !ok {
			t.Fatalf("alias %d is refused", culprit)
		}
		run := b.Records()
		for _, n := range used {
			got := record.Record(run).Topic()
			id, known := a.table.FindTopic(defined[n])
			if known && got != uint32(id) || !known && a.names[got-record.NewTopic] != defined[n] {
				t.Fatalf("round %d: %s got the number %#x", round, defined[n], got)
			}
			run = run[record.Scan(run):]
		}
	}
}
