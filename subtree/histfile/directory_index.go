package histfile

import (
	"encoding/binary"

	"github.com/cantus-bus/cantus/internal/topic"
)

// restartEvery is the number of entries from one restart point to the next.
const restartEvery = 32

// indexedPage is a page of a directory whose checksum is right. Entries have different sizes and
// each holds only the difference to the topic before it. So a search needs restart points, which
// are found when the page is read.
type indexedPage struct {
	bytes    []byte
	restarts []restart // ascending; the first is at offset 0
}

// restart is an entry at which decoding can begin.
type restart struct {
	off    uint32
	before topic.ID // the topic of the previous entry, or the page's first topic if off is 0
}

// indexPage checks the checksum and the number of entries of a page. The entries themselves are
// checked when they are decoded.
func indexPage(b []byte, row *pageRow) (*indexedPage, *fault) {
	if checksum(b) != row.crc {
		return nil, &fault{0, wrongPageSum}
	}
	p := &indexedPage{b, make([]restart, 0, min(row.entries, row.size)/restartEvery+1)}
	off, n, id := 0, uint32(0), row.first
	for ; off < len(b); n++ {
		if n%restartEvery == 0 {
			p.restarts = append(p.restarts, restart{uint32(off), id})
		}
		var delta uint64
		delta, off = skipEntry(b, off)
		id += topic.ID(delta)
	}
	if n != row.entries {
		return nil, &fault{0, "a directory's page has another number of topics than its table says"}
	}
	return p, nil
}

// skipEntry returns the first field of the entry at off, and the offset of the next entry.
func skipEntry(b []byte, off int) (delta uint64, next int) {
	delta, _ = binary.Uvarint(b[off:])
	off = skipVarints(b, off, 5)
	runs, _ := binary.Uvarint(b[off:])
	for off = skipVarints(b, off, 1); runs > 0 && off < len(b); runs-- {
		off = skipVarints(b, off, 1+int(b[off]&1))
	}
	return delta, off
}

// skipVarints returns the offset after n varints, at most len(b).
func skipVarints(b []byte, off, n int) int {
	for ; n > 0 && off < len(b); off++ {
		n -= int(^b[off] >> 7)
	}
	return off
}

// indexBytes returns the memory that the page needs besides its bytes.
func (p *indexedPage) indexBytes() int { return 64 + 8*cap(p.restarts) }

// from returns the entries from a restart point on.
func (p *indexedPage) from(r restart, part *Partition) entries {
	return entries{part: part, rest: p.bytes[r.off:], topic: r.before, started: r.off > 0,
		size: len(p.bytes)}
}

// each calls fn with all entries.
func (p *indexedPage) each(part *Partition, fn func(entry)) *fault {
	es := p.from(p.restarts[0], part)
	var e entry
	for es.next(&e) {
		fn(e)
	}
	return es.fault
}

// eachOf calls fn with the entries of those ids that the page holds. ids must ascend.
func (p *indexedPage) eachOf(part *Partition, ids []topic.ID, fn func(entry)) *fault {
	es, ahead := p.from(p.restarts[0], part), p.restarts[1:]
	var e entry // the last one that es has returned, if ok
	ok := false
	for _, id := range ids {
		for ; len(ahead) > 0 && ahead[0].before < id; ahead = ahead[1:] {
			es, ok = p.from(ahead[0], part), false
		}
		for !ok || e.topic < id {
			if ok = es.next(&e); !ok {
				return es.fault
			}
		}
		if e.topic == id {
			fn(e)
		}
	}
	return nil
}
