package client

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/wire/dialer"
)

// maxTopics is the maximum number of topics that one client publishes to, and the limit for the
// topic ids that it accepts from a server.
const maxTopics = 16 << 20

// topicTable numbers the topics that this client publishes to. With these numbers a batch can be
// encoded before it is known which connection will carry it. They are not the aliases, which each
// connection assigns itself.
type topicTable struct {
	mu    sync.RWMutex
	names dialer.Names
}

// id returns the topic's number. It validates and adds a new topic.
func (t *topicTable) id(name string) (uint32, error) {
	t.mu.RLock()
	id, ok := t.names.Find(name)
	t.mu.RUnlock()
	if ok {
		return id, nil
	}
	return t.add(name)
}

func (t *topicTable) add(name string) (uint32, error) {
	if err := topic.Validate(name); err != nil {
		return 0, &Error{Op: "publish", Code: CodeBadTopic, Cause: err}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if id, ok := t.names.Find(name); ok {
		return id, nil
	}
	if t.names.Len() >= maxTopics {
		return 0, &Error{Op: "publish to " + name, Code: CodeTooManyTopics,
			Message: fmt.Sprintf("this client has already published to %d topics", t.names.Len())}
	}
	return t.names.Add(name), nil
}

// name returns the topic with the given number, which must come from id.
func (t *topicTable) name(id uint32) string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.names.Name(id)
}

// namePage is the number of names in a page of topicNames.
const namePage = 1024

// topicNames holds the names that a server has sent for its topic ids. The connection's read loop
// adds names. Consumers look them up without a lock. This is safe because pages never move, and
// because a consumer only looks up names that were set before its frame was queued.
type topicNames struct {
	dir atomic.Pointer[[]*[namePage]string] // copied when it grows
}

// set stores a name. Only one goroutine may call it. It returns false if the id is out of range or
// already has another name.
func (n *topicNames) set(id uint32, name string) bool {
	if id >= maxTopics {
		return false
	}
	var dir []*[namePage]string
	if p := n.dir.Load(); p != nil {
		dir = *p
	}
	page := int(id / namePage)
	if page >= len(dir) || dir[page] == nil {
		grown := make([]*[namePage]string, max(page+1, len(dir)))
		copy(grown, dir)
		grown[page] = new([namePage]string)
		dir = grown
		n.dir.Store(&dir)
	}
	switch dir[page][id%namePage] {
	case "":
		dir[page][id%namePage] = name
		return true
	case name: // do not write it again: a consumer may be reading it
		return true
	}
	return false
}

// get returns the name of an id, or "" if it has none.
func (n *topicNames) get(id uint32) string {
	p := n.dir.Load()
	if p == nil {
		return ""
	}
	page := int(id / namePage)
	if page >= len(*p) || (*p)[page] == nil {
		return ""
	}
	return (*p)[page][id%namePage]
}
