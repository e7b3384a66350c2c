package dialer

import (
	"encoding/binary"
	"hash/maphash"
	"runtime"
	"unsafe"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Names numbers names from 0, in the order in which they are added. Unlike a map, it holds no
// pointer for each name, so the garbage collector has nothing to visit. A lookup reads two places:
//
//	slot    u32 hash (high half), u32 place of the entry; 0 means empty
//	entry   u32 number, u16 length, name, padding to a multiple of 4 bytes
//	place   page<<placeBits | offset/4
//
// It holds up to 30 million names of at most 512 bytes. The zero value is empty. Add must not be
// called at the same time as another method.
type Names struct {
	slots  []uint64 // linear probing. Invariant: a power of two, of which at most 3/4 are used
	pages  [][]byte // entries, which never change
	places []uint32 // by number
}

const (
	placeBits   = 14
	pageBytes   = 4 << placeBits
	entryHeader = 6
)

var nameSeed = maphash.MakeSeed()

// hashOf returns a hash that is not 0.
func hashOf(name string) uint64 { return maphash.String(nameSeed, name)>>32 | 1<<31 }

// Len returns the number of names.
func (t *Names) Len() int { return len(t.places) }

// Name returns the name with a number below Len.
func (t *Names) Name(number uint32) string {
	_, name := t.entry(t.places[number])
	return name
}

func (t *Names) entry(place uint32) (number uint32, name string) {
	e := t.pages[place>>placeBits][place*4%pageBytes:]
	text := e[entryHeader:][:binary.LittleEndian.Uint16(e[4:])]
	return binary.LittleEndian.Uint32(e), unsafe.String(unsafe.SliceData(text), len(text))
}

// Find returns the number of a name. ok is false if the name was not added.
func (t *Names) Find(name string) (number uint32, ok bool) {
	if len(t.slots) == 0 {
		return 0, false
	}
	hash, mask := hashOf(name), uint64(len(t.slots)-1)
	for i := hash & mask; t.slots[i] != 0; i = (i + 1) & mask {
		if t.slots[i]>>32 != hash {
			continue
		}
		if number, found := t.entry(uint32(t.slots[i])); found == name {
			return number, true
		}
	}
	return 0, false
}

// Preload brings into the processor's cache what Find will read for the first topic.PreloadStep
// names. It loads all slots and then all entries in short loops, so that the cache misses overlap.
func (t *Names) Preload(names []string) {
	if len(t.slots) == 0 {
		return
	}
	hashes, places := make([]uint64, 0, topic.PreloadStep), make([]uint32, 0, topic.PreloadStep)
	for _, name := range names[:min(len(names), topic.PreloadStep)] {
		hashes = append(hashes, hashOf(name))
	}
	sum, mask := uint64(0), uint64(len(t.slots)-1)
	for _, hash := range hashes {
		sum += t.slots[hash&mask]
	}
	for _, hash := range hashes {
		i := hash & mask
		for t.slots[i] != 0 && t.slots[i]>>32 != hash {
			i = (i + 1) & mask
		}
		places = append(places, uint32(t.slots[i]))
	}
	for _, place := range places {
		sum += uint64(t.pages[place>>placeBits][place*4%pageBytes])
	}
	runtime.KeepAlive(sum)
}

// Add stores a copy of a name that Find does not find, and returns its number.
func (t *Names) Add(name string) uint32 {
	if t.Len() >= len(t.slots)/4*3 {
		t.grow()
	}
	last := len(t.pages) - 1
	switch {
	case last < 0: // the first page grows as needed
		t.pages, last = append(t.pages, nil), 0
	case len(t.pages[last])+entryHeader+len(name) > pageBytes:
		t.pages, last = append(t.pages, make([]byte, 0, pageBytes)), last+1
	}
	page := t.pages[last]
	number, place := uint32(t.Len()), uint32(last<<placeBits|len(page)/4)
	page = binary.LittleEndian.AppendUint32(page, number)
	page = binary.LittleEndian.AppendUint16(page, uint16(len(name)))
	page = append(page, name...)
	t.pages[last] = append(page, "\x00\x00\x00"[:-len(page)&3]...)
	t.places = append(t.places, place)
	t.put(hashOf(name)<<32 | uint64(place))
	return number
}

// grow doubles the slots.
func (t *Names) grow() {
	old := t.slots
	t.slots = make([]uint64, max(2*len(old), 8))
	clear(t.slots) // fresh memory that is read before it is written costs two page faults
	for _, slot := range old {
		if slot != 0 {
			t.put(slot)
		}
	}
}

func (t *Names) put(slot uint64) {
	mask := uint64(len(t.slots) - 1)
	i := slot >> 32 & mask
	for t.slots[i] != 0 {
		i = (i + 1) & mask
	}
	t.slots[i] = slot
}
