package client

import (
	"context"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/wire"
)

// maxDefineBytes is the maximum size of the names in one DEFINE_TOPICS frame, in bytes.
const maxDefineBytes = 64 << 10

// publish queues a batch for sending, together with definitions of the aliases that it needs. The
// caller must not reuse the batch until its answer has arrived or forget was called.
func (cn *conn) publish(p *Producer, b *batch, gen uint32) error {
	cn.mu.Lock()
	defer cn.mu.Unlock()
	id, err := cn.nextIDLocked()
	if err != nil {
		return err
	}
	cn.defineLocked(b.topics)
	cn.defineLocked(b.pre)
	cn.writeAliasesLocked(b)
	cn.mu.out = wire.AppendPublish(cn.mu.out, id, b.bytes)
	cn.mu.pending[id] = pending{p: p, b: b, gen: gen}
	cn.wakeWriter()
	return nil
}

// defineLocked assigns an alias to each of the topics that has none, and queues the definitions.
func (cn *conn) defineLocked(topics []uint32) {
	size := 0
	for _, t := range topics {
		if _, ok := cn.mu.aliases.Of(t); ok {
			continue
		}
		name := cn.c.topics.Name(t)
		if size+len(name) > maxDefineBytes {
			cn.mu.out = cn.mu.aliases.AppendDefinitions(cn.mu.out)
			size = 0
		}
		size += len(name)
		cn.mu.aliases.Set(t, cn.mu.aliases.Add(name))
	}
	cn.mu.out = cn.mu.aliases.AppendDefinitions(cn.mu.out)
}

// writeAliasesLocked writes this connection's aliases into the batch.
func (cn *conn) writeAliasesLocked(b *batch) {
	for i, t := range b.pre {
		alias, _ := cn.mu.aliases.Of(t)
		b.bytes.SetPreconditionTopic(i, alias)
	}
	run := b.bytes.Records()
	for _, t := range b.topics {
		alias, _ := cn.mu.aliases.Of(t)
		record.SetTopic(run, alias)
		run = run[record.Scan(run):]
	}
}

// openProducer requests the next epoch of a producer's id and waits for the answer.
func (cn *conn) openProducer(ctx context.Context,
	id record.ProducerID) (wire.ProducerOpened, error) {
	r := cn.request(ctx, opOpen, wire.TProducerOpened, func(out []byte, req uint32) []byte {
		return wire.AppendOpenProducer(out, req, wire.OpenProducer{ID: id})
	})
	if r.err == nil && r.opened.Code != 0 {
		r.err = remote(opOpen, wire.Error{Code: r.opened.Code, Detail: r.opened.Detail})
	}
	return r.opened, r.err
}

// forget makes the connection ignore all answers for p that are still to come, because the batches
// that they belong to may be changed or reused.
func (cn *conn) forget(p *Producer) {
	cn.mu.Lock()
	defer cn.mu.Unlock()
	for id, w := range cn.mu.pending {
		if w.p == p {
			delete(cn.mu.pending, id)
		}
	}
}
