package topic

import "sync/atomic"

// verdict is what some filters say about a node: two bits.
type verdict uint32

const (
	unknown      verdict = iota
	noMatch              // the node does not match
	topicMatch           // the node matches a filter for one topic
	subtreeMatch         // the node matches, and so does everything below it
)

const (
	verdictBits     = 2
	verdictsPerWord = 32 / verdictBits
)

// verdicts holds a verdict for each node up to some id. All methods are safe for concurrent use:
// names never change, so all who set the verdict of a node set the same bits.
type verdicts struct{ words []atomic.Uint32 }

// noVerdicts has a place for no node.
var noVerdicts = new(verdicts)

func (v *verdicts) hasPlace(id ID) bool { return int(id/verdictsPerWord) < len(v.words) }

func (v *verdicts) get(id ID) verdict {
	if !v.hasPlace(id) {
		return unknown
	}
	return verdict(v.words[id/verdictsPerWord].Load()>>(id%verdictsPerWord*verdictBits)) & 3
}

// set stores the verdict of a node, if there is a place for it.
func (v *verdicts) set(id ID, x verdict) {
	if v.hasPlace(id) {
		v.words[id/verdictsPerWord].Or(uint32(x) << (id % verdictsPerWord * verdictBits))
	}
}
