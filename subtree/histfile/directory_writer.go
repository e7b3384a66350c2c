package histfile

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
)

// topicWriter collects the directory entry of a topic.
//
// Invariant: runFirst to runLast is the last run of blocks. runs holds the runCount runs before it,
// encoded; the last of them ends before block runEnd.
type topicWriter struct {
	topic             topic.ID
	store             uint32
	messages, bytes   uint64
	last              uint64 // seq
	runFirst, runLast uint32
	runEnd            uint32
	runCount          uint32
	runs              []byte
}

// topic returns the directory entry of a topic. When it sees a topic for the first time, it creates
// the entry and assigns the topic to a store.
func (w *Writer) topic(id topic.ID) (*topicWriter, error) {
	n := len(w.topics)
	if int(id) >= len(w.byTopic) { // a log that is replayed has created it since Create
		w.byTopic = append(w.byTopic, make([]uint32, int(id)+1-len(w.byTopic))...)
	}
	if i := int(w.byTopic[id]); i < n && w.topics[i].topic == id {
		return &w.topics[i], nil
	}
	store := 0
	if w.split != nil {
		store = w.split.StoreOf(w.table.Name(id))
	}
	if store < 0 || store >= len(w.stores) {
		return nil, fmt.Errorf("the plan of partition %q puts topic %q into store %d of %d",
			w.table.Name(w.node), w.table.Name(id), store, len(w.stores))
	}
	w.byTopic[id], w.topics = uint32(n), slices.Grow(w.topics, 1)[:n+1]
	t := &w.topics[n]
	*t = topicWriter{topic: id, store: uint32(store), runs: t.runs[:0]}
	w.footer.maxTopic = max(w.footer.maxTopic, id)
	return t, nil
}

// Preload brings into the processor's cache what Add will read for some topics. It changes nothing.
// In a partition with many topics, Add would otherwise wait for two misses, one after the other.
func (w *Writer) Preload(ids []topic.ID) {
	var places [topic.PreloadStep]uint32
	ids = ids[:min(len(ids), len(places))]
	for i, id := range ids {
		if int(id) < len(w.byTopic) {
			places[i] = w.byTopic[id]
		}
	}
	var sum uint32
	for _, i := range places[:len(ids)] {
		if int(i) < len(w.topics) {
			sum += uint32(w.topics[i].topic) + uint32(cap(w.topics[i].runs))
		}
	}
	runtime.KeepAlive(sum)
}

// addBlock notes that a block of the topic's section holds the topic. Blocks must not decrease.
func (t *topicWriter) addBlock(block uint32) {
	switch {
	case t.messages == 0:
		t.runFirst, t.runLast = block, block
	case block <= t.runLast+1:
		t.runLast = block
	default:
		t.runs = t.appendRun(t.runs)
		t.runCount++
		t.runEnd = t.runLast + 1
		t.runFirst, t.runLast = block, block
	}
}

// addEntry adds the topic's entry of a copied section, whose first block gets the number base.
func (t *topicWriter) addEntry(e *entry, base uint32) {
	messages := t.messages + e.messages
	e.eachRun(func(first, last uint32) {
		t.addBlock(base + first)
		t.runLast, t.messages = base+last, messages
	})
	t.bytes += e.bytes
	t.last = e.last
}

// appendRun appends the last run.
func (t *topicWriter) appendRun(b []byte) []byte {
	word := uint64(t.runFirst-t.runEnd) << 1
	if t.runLast == t.runFirst {
		return binary.AppendUvarint(b, word)
	}
	b = binary.AppendUvarint(b, word|1)
	return binary.AppendUvarint(b, uint64(t.runLast-t.runFirst-1))
}

// appendPage appends a directory page with the first of the topics, as many as fit. It returns the
// page's row without the offset. b must be empty.
func (w *Writer) appendPage(
	b []byte, topics []topic.ID, part *Partition, sectionOf []int,
) ([]byte, pageRow) {
	before := topics[0]
	row := pageRow{first: before}
	for _, id := range topics {
		t := &w.topics[w.byTopic[id]]
		sec := sectionOf[t.store]
		b = binary.AppendUvarint(b, uint64(t.topic-before))
		b = binary.AppendUvarint(b, uint64(sec))
		b = binary.AppendUvarint(b, t.messages)
		b = binary.AppendUvarint(b, t.bytes)
		b = binary.AppendUvarint(b, t.last-part.sections[sec].first)
		b = binary.AppendUvarint(b, uint64(t.runCount)+1)
		b = append(b, t.runs...)
		b = t.appendRun(b)
		before = t.topic
		row.entries++
		if len(b) >= directoryPage {
			break
		}
	}
	row.size, row.crc = uint32(len(b)), checksum(b)
	return b, row
}
