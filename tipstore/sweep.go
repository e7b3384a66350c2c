package tipstore

const (
	// sweepsPerTurn is how often each group is visited while the ring turns over once.
	sweepsPerTurn = 16
	// thinList is the mean number of entries below which the lists of a division are not worth
	// their memory.
	thinList = 16
)

// sweeper visits the groups in turn, a few with each Append, so that the writer never stops for
// long. It frees what has left the ring, and ends the divisions of groups that are no longer busy.
type sweeper struct {
	next int   // index of the next group
	due  int64 // visits that are due, times the bytes of the ring
}

// sweep makes the visits that are due when n bytes are appended.
func (x *index) sweep(n int) {
	ringBytes := int64(x.ring.size) << x.ring.shift
	x.due += int64(n) * int64(len(x.groups)) * sweepsPerTurn
	if x.due < ringBytes {
		return
	}
	_, tail := x.ring.tail.load()
	for ; x.due >= ringBytes; x.due -= ringBytes {
		if x.next >= len(x.groups) {
			x.next = 0
		}
		g := x.groups[x.next]
		x.tidy(g, unitOf(tail))
		if g.head == 0 && g.parts.Load() == nil && g != &x.root {
			x.remove(x.next)
		} else {
			x.next++
		}
	}
}

// tidy frees what a group holds below the unit tail, and ends its division if that is due. Only a
// division that is older than all records in the ring shows how busy the group is.
func (x *index) tidy(g *group, tail uint64) {
	g.drop(&x.pool, tail)
	if d := g.open(); d != nil && d.began < tail {
		if enough := max(x.long()/4, thinList*d.groups); d.entries(enough) < enough {
			d.end()
			g.shut = false
		}
	}
	for link := &g.parts; link.Load() != nil; {
		if d := link.Load(); d.ended && d.groups == 0 {
			link.Store(d.older.Load())
			x.memory.Add(-d.bytes())
		} else {
			link = &d.older
		}
	}
}

// entries counts the entries of all lists below the division, until they are enough.
func (d *division) entries(enough int) (n int) {
	for g := range d.all() {
		n += g.entries()
		for part := g.parts.Load(); part != nil && n < enough; part = part.older.Load() {
			n += part.entries(enough - n)
		}
		if n >= enough {
			break
		}
	}
	return n
}

// end stops new records from going to the groups below the division.
func (d *division) end() {
	d.ended = true
	for g := range d.all() {
		g.shut = true
		if part := g.open(); part != nil {
			part.end()
		}
	}
}

// remove takes the empty group i out of the tree. A reader that still has it finds it empty.
func (x *index) remove(i int) {
	g, last := x.groups[i], len(x.groups)-1
	g.in.slots[g.slot].Store(nil)
	g.in.groups--
	g.shut, g.in = true, nil
	x.groups[i], x.groups[last] = x.groups[last], nil
	x.groups = x.groups[:last]
	x.lists.Add(-1)
	x.memory.Add(-groupBytes)
}
