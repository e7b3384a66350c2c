package fsm

import "github.com/cantus-bus/cantus/internal/topic"

// maxVolumes is the number of counts at which volumes are flushed. Their rows in the topic table
// fit into a core's L1 cache.
const maxVolumes = 128

// volumes collects the counts of messages, because the topic table adds many at once faster than
// one by one. Consecutive messages of one topic share a count.
type volumes struct {
	counts [maxVolumes]topic.Count // in the order of the messages
	used   int
}

// add counts one message. It flushes to t first if there is no room.
func (v *volumes) add(t *topic.Table, id topic.ID, size int, seq uint64) {
	if v.used == 0 || v.counts[v.used-1].ID != id {
		if v.used == maxVolumes {
			v.flush(t)
		}
		v.counts[v.used] = topic.Count{ID: id}
		v.used++
	}
	c := &v.counts[v.used-1]
	c.Messages++
	c.Bytes += uint64(size)
	c.LastSeq = seq
}

// flush adds the collected counts to t.
func (v *volumes) flush(t *topic.Table) {
	t.AddAll(v.counts[:v.used])
	v.used = 0
}
