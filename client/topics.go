package client

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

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
	count atomic.Int64 // names.Len(), for use without mu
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
	if err := checkTopic(name); err != nil {
		return 0, err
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
	t.count.Add(1)
	return t.names.Add(name), nil
}

func checkTopic(name string) error {
	if err := topic.Validate(name); err != nil {
		return &Error{Op: "publish", Code: CodeBadTopic, Cause: err}
	}
	return nil
}

const (
	// manyTopics is the size of a topicTable from which on a look-up misses the processor's cache.
	manyTopics = 1 << 15
	// lateTopic stands for the number of a topic that is looked up when its batch is sealed.
	lateTopic = ^uint32(0)
)

// idOrLate is like id, but in a large table it only validates the name and returns lateTopic,
// because many look-ups at once are faster. It does not do so near maxTopics, where a message may
// have to be refused.
func (t *topicTable) idOrLate(name string) (uint32, error) {
	if n := t.count.Load(); n >= manyTopics && n < maxTopics/2 {
		return lateTopic, checkTopic(name)
	}
	return t.id(name)
}

// lateNames holds copies of names, in memory that is reused after reset.
type lateNames struct {
	names []string
	text  []byte
}

func (l *lateNames) add(name string) {
	l.text = append(l.text, name...)
	l.names = append(l.names, unsafe.String(&l.text[len(l.text)-len(name)], len(name)))
}

func (l *lateNames) reset() { l.names, l.text = l.names[:0], l.text[:0] }

// resolve replaces each lateTopic in topics by the number of the next of the names.
func (t *topicTable) resolve(topics []uint32, names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, name := range names {
		if i%topic.PreloadStep == 0 {
			t.names.Preload(names[i:])
		}
		id, ok := t.names.Find(name)
		if !ok {
			id = t.names.Add(name)
		}
		topics = topics[slices.Index(topics, lateTopic):]
		topics[0] = id
	}
	t.count.Store(int64(t.names.Len()))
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
