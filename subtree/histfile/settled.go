package histfile

import "github.com/cantus-bus/cantus/internal/topic"

// settledTopicBytes is the average volume of a partition's topics below which a reader spends more
// on looking a topic up in a file than on its messages.
const settledTopicBytes = 1 << 10

// SettledBytes returns how many bytes of a partition's records would gain little from a rewrite by
// s. They are in the store that s gives them, in a section whose blocks would only be copied, and
// their topics are not too small on average. A nil s means one store.
func (r *Reader) SettledBytes(f *File, p *Partition, s Splitter, t *topic.Table) (uint64, error) {
	_, bytes := p.volume()
	if bytes < uint64(p.topics)*settledTopicBytes || s != nil && p.unsplit() {
		return 0, nil
	}
	settled := uint64(0)
	err := r.eachEntry(f, p, func(e entry) {
		sec, store := &p.sections[e.section], 0
		if s != nil {
			store = s.StoreOf(t.Name(e.topic))
		}
		if int(sec.store) == store && sec.bytes >= alignBytes {
			settled += e.bytes
		}
	})
	return settled, err
}
