package ask

import (
	"context"
	"sync"

	"github.com/cantus-bus/cantus/cluster/demand"
)

// ReadCounts asks several nodes at the same time what is read from their history. The counts of a
// node are nil if it does not answer within Timeout, does not count, or does not know the question.
func (a *Asker) ReadCounts(ctx context.Context, ids []string) []demand.Counts {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	var wg sync.WaitGroup
	counts := make([]demand.Counts, len(ids))
	for i, id := range ids {
		wg.Go(func() {
			answer, _ := a.Ask(ctx, id, Question{Op: Reads}) // counts are only a hint
			counts[i] = answer.Reads
		})
	}
	wg.Wait()
	return counts
}
