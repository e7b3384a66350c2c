package tipstore

import (
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// stamper writes topic, seq and time into the records of one run and adds the records to the index.
type stamper struct {
	s         *Store
	chunk     *chunk
	newTopics []topic.ID
	time      int64
}

// stamp stamps run, which is stored in the chunk at off. The first record gets seq.
func (w *stamper) stamp(run []byte, off uint32, seq uint64) {
	number := w.s.ring.last
	for len(run) > 0 {
		id := record.Record(run).Topic()
		if id&record.NewTopic != 0 {
			id = uint32(w.newTopics[id&^record.NewTopic])
		}
		record.Stamp(run, id, seq, w.time)
		w.chunk.addMark(off, seq, w.time)
		if w.s.indexed {
			w.s.index.queue(topic.ID(id), unitOf(number<<w.s.ring.shift+uint64(off)))
		}
		size := record.Scan(run)
		run = run[size:]
		off += uint32(size)
		seq++
	}
	w.s.index.flush()
}
