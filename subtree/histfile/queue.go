package histfile

// queue is a binary heap of a merge's sources, ordered by the next seq of each. It is flat, without
// interfaces and pointers.
type queue struct {
	items []queued
}

type queued struct {
	key uint64 // the source's next seq, or a lower one
	src uint32 // index in Merge.sources, continued by Merge.small.list
}

// end is a key above every seq.
const end = ^uint64(0)

func (q *queue) empty() bool { return len(q.items) == 0 }

// init makes a heap of items in any order.
func (q *queue) init() {
	for i := len(q.items)/2 - 1; i >= 0; i-- {
		q.down(i)
	}
}

// second returns the smallest key apart from the first item's, or end.
func (q *queue) second() uint64 {
	switch len(q.items) {
	case 0, 1:
		return end
	case 2:
		return q.items[1].key
	}
	return min(q.items[1].key, q.items[2].key)
}

// replace gives the first item another key, which must not be below its old one.
func (q *queue) replace(key uint64) {
	q.items[0].key = key
	q.down(0)
}

// pop removes the first item.
func (q *queue) pop() {
	n := len(q.items) - 1
	q.items[0] = q.items[n]
	q.items = q.items[:n]
	if n > 1 {
		q.down(0)
	}
}

func (q *queue) down(i int) {
	items := q.items
	x := items[i]
	for {
		child := 2*i + 1
		if child >= len(items) {
			break
		}
		if right := child + 1; right < len(items) && items[right].key < items[child].key {
			child = right
		}
		if items[child].key >= x.key {
			break
		}
		items[i] = items[child]
		i = child
	}
	items[i] = x
}
