package topic

import "runtime"

// PreloadStep is the number of names that one Preload handles. More would push each other out of
// the cache before they are used.
const PreloadStep = 64

// Preload brings into the processor's cache what a lookup or Intern of the first PreloadStep names
// will read. It changes nothing. In a large table a lookup waits for up to three cache misses, one
// after the other: slot, row and name. Preload loads each of them for all names in a short loop, so
// that the misses overlap.
func Preload[S string | []byte](t *Table, names []S) {
	var hashes [PreloadStep]uint64
	n := min(len(names), PreloadStep)
	for i := range n {
		switch name := any(&names[i]).(type) {
		case *string:
			hashes[i] = t.index.hash(*name)
		case *[]byte:
			hashes[i] = t.index.hash(view(*name))
		}
	}
	t.preload(hashes[:n])
}

func (t *Table) preload(hashes []uint64) {
	for _, hash := range hashes {
		if s := t.index.shards[hash>>(64-shardBits)].Load(); s != nil {
			s.slots[uint32(hash)>>s.shift].Load()
		}
	}
	ids := make([]ID, 0, PreloadStep)
	for _, hash := range hashes {
		if id := t.index.guess(hash); id != Root {
			ids = append(ids, id)
		}
	}
	for _, id := range ids {
		t.row(id).topic.Load()
	}
	var sum byte
	for _, id := range ids {
		name := t.Name(id)
		sum += name[0] + name[len(name)-1]
	}
	runtime.KeepAlive(sum)
}

// guess returns the first node with the tag of a hash, or Root if there is none.
func (x *index) guess(hash uint64) ID {
	s := x.shards[hash>>(64-shardBits)].Load()
	if s == nil {
		return Root
	}
	for i := int(uint32(hash) >> s.shift); ; i = (i + 1) & (len(s.slots) - 1) {
		if entry := s.slots[i].Load(); entry == 0 || uint32(entry>>32) == uint32(hash) {
			return ID(entry)
		}
	}
}
