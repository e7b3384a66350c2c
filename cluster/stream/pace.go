package stream

import (
	"context"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
)

// paceSlack is how much lost time can be made up. Without it, the time of the work and of late
// wake-ups would lower the rate.
const paceSlack = 30 * time.Millisecond

// pace limits the rate of work and spreads it evenly over time. It is not safe for concurrent use.
type pace struct {
	rate int64     // bytes a second. 0: no limit
	next time.Time // when the next work may begin
}

// wait accounts for work on a number of bytes, and waits until it fits the rate. It returns ctx's
// error if ctx has ended.
func (p *pace) wait(ctx context.Context, bytes int) error {
	if p.rate <= 0 {
		return ctx.Err()
	}
	now := time.Now()
	if earliest := now.Add(-paceSlack); p.next.Before(earliest) {
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(float64(bytes) / float64(p.rate) * float64(time.Second)))
	pause.For(ctx, p.next.Sub(now))
	return ctx.Err()
}
