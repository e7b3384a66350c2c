package tipstore

import "github.com/cantus-bus/cantus/internal/topic"

// Each posting has a tag: a few bits of a hash of its topic. So a reader of few topics passes most
// other postings of a shared list without loading their records, which would be a cache miss each.
const (
	tagBits  = 5
	tagCount = 1 << tagBits
	maxDelta = 1<<(32-tagBits) - 1 // so a block spans up to 1 GiB of the ring

	// tagNodes is the number of nodes up to which the tags of a subtree are worth finding.
	tagNodes = 16
)

// tagSet has a bit for each tag.
type tagSet uint32

const allTags = ^tagSet(0)

func tagOf(id topic.ID) uint32 {
	h := uint32(id) * 0x9E3779B1
	return (h ^ h>>15) * 0x85EBCA6B >> (32 - tagBits) // twice, because ids in a list have a stride
}

// tagsOf returns a set with the tags of all topics that a filter matches now.
func tagsOf(t *topic.Table, a topic.Anchor) (tags tagSet) {
	if !a.Subtree {
		return 1 << tagOf(a.Node)
	}
	if t.TopicsBelow(a.Node) > tagNodes {
		return allTags
	}
	nodes := append(make([]topic.ID, 0, tagNodes), a.Node)
	for i := 0; i < len(nodes); i++ {
		if t.IsTopic(nodes[i]) {
			tags |= 1 << tagOf(nodes[i])
		}
		for child := range t.Children(nodes[i]) {
			if len(nodes) == tagNodes {
				return allTags
			}
			nodes = append(nodes, child)
		}
	}
	return tags
}
