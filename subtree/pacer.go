package subtree

import "context"

// Limiter slows down a Rewrite or a Scrub.
type Limiter interface {
	// Wait returns when this many more bytes may be read, or with the error of ctx.
	Wait(ctx context.Context, bytes int) error
}

// paceBytes is how many bytes are read between two calls of a Limiter.
const paceBytes = 128 << 10

// pacer lets a context and a Limiter control an operation.
type pacer struct {
	ctx   context.Context
	l     Limiter // nil: no limit
	bytes int     // read since the last call of l
}

// read notes that bytes were read, and now and then asks the context and the Limiter.
func (p *pacer) read(bytes int) error {
	p.bytes += bytes
	if p.bytes < paceBytes {
		return nil
	}
	return p.settle()
}

// settle asks the context and the Limiter.
func (p *pacer) settle() error {
	n := p.bytes
	p.bytes = 0
	if err := p.ctx.Err(); err != nil || p.l == nil {
		return err
	}
	return p.l.Wait(p.ctx, n)
}
