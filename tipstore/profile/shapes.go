package profile

import "fmt"

// Shapes returns the names of the trees that RunShapes measures. Each lies within one partition.
func Shapes() []string { return []string{"flat", "deep", "heavy", "keys"} }

// trees returns the tree of each shape, for a tip with the given number of messages.
var trees = map[string]func(messages int) tree{
	"flat": flatTree, "deep": deepTree, "heavy": heavyTree, "keys": keysTree,
}

// root is the partition of all trees.
const root = "cs/pg/"

// tree is a set of topics. Each message goes to a random slot, and each slot belongs to a topic. A
// heavy topic has many slots.
type tree struct {
	slots int
	small int // the slots below this one have a topic each; at least 1
	topic func(slot int) string
	reads []read // besides those of one small topic and of the whole tree
}

// read is a part of a tree.
type read struct {
	name    string
	filters []string
	has     func(slot int) bool // reports whether the filters match the topic of a slot
}

// set returns a read of every nth small topic, with a filter for each.
func (t *tree) set(name string, n int) read {
	r := read{name: name, has: func(slot int) bool { return slot < t.small && slot%n == 0 }}
	for slot := 0; slot < t.small; slot += n {
		r.filters = append(r.filters, t.topic(slot))
	}
	return r
}

// siblings returns a tree of n topics that differ in a number at their end.
func siblings(prefix string, n int) tree {
	return tree{slots: n, small: n,
		topic: func(slot int) string { return fmt.Sprint(root, prefix, slot) }}
}

// flatTree has up to 10,000 topics right below the root.
func flatTree(messages int) tree {
	t := siblings("topic-", min(messages, 10_000))
	t.reads = []read{t.set("set-1%", 100), t.set("set-10%", 10)}
	return t
}

// deepTree has 10 tenants with 10 tables each. A table has up to 1000 keys.
func deepTree(messages int) tree {
	n := min(messages, 100_000)
	return tree{
		slots: n, small: n,
		topic: func(slot int) string {
			return fmt.Sprintf(root+"tenant-%d/table-%d/key-%d", slot%10, slot/10%10, slot/100)
		},
		reads: []read{
			{"subtree-1%", []string{root + "tenant-3/table-4/**"},
				func(slot int) bool { return slot%100 == 43 }},
			{"subtree-10%", []string{root + "tenant-3/**"},
				func(slot int) bool { return slot%10 == 3 }},
		},
	}
}

// heavyTree has one topic with 90 % of the messages, beside up to 1000 small ones.
func heavyTree(messages int) tree {
	t := siblings("topic-", min(messages, 1000))
	t.slots *= 10
	small, heavy := t.topic, func(slot int) bool { return slot >= t.small }
	t.topic = func(slot int) string {
		if heavy(slot) {
			return root + "heavy"
		}
		return small(slot)
	}
	t.reads = []read{
		t.set("set-1%", 10), t.set("set-10%", 1), {"heavy-topic", []string{root + "heavy"}, heavy},
	}
	return t
}

// keysTree has up to a million sibling keys. A larger set would exceed topic.MaxFilters.
func keysTree(messages int) tree {
	t := siblings("table/key-", min(messages, 1_000_000))
	t.reads = []read{t.set("set-0.1%", 1000)}
	return t
}

// allReads returns the reads of the tree from the smallest to the largest. counts has the number of
// messages in each slot, so that the small topic can be one with messages.
func (t *tree) allReads(counts []int) []read {
	one := t.small / 2
	for one > 0 && counts[one] == 0 {
		one--
	}
	small := read{"small-topic", []string{t.topic(one)}, func(slot int) bool { return slot == one }}
	whole := read{"whole-tree", []string{root + "**"}, func(int) bool { return true }}
	return append(append([]read{small}, t.reads...), whole)
}
