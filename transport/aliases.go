package transport

import (
	"slices"

	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// invalidName is the number of an alias whose name is not valid. The root is never a topic.
const invalidName = uint32(topic.Root)

// aliases maps the topic aliases of one connection. Alias n is the n-th name that the client
// defined. The reading goroutine owns it.
type aliases struct {
	table *topic.Table
	// numbers has for each alias the id of its topic, or invalidName, or record.NewTopic|i if
	// names[i] was not in the table at the last look-up. Only the last kind changes.
	numbers []uint32
	// names are those that were not in the table when they were defined. It is append-only, because
	// submissions in progress hold slices of it.
	names []string
}

// define adds an alias. If the name is not valid, define returns the reason and the alias exists
// as invalidName.
func (a *aliases) define(name string) error {
	if id, found := a.table.FindTopic(name); found {
		a.numbers = append(a.numbers, uint32(id))
		return nil
	}
	if err := topic.Validate(name); err != nil {
		a.numbers = append(a.numbers, invalidName)
		return err
	}
	a.numbers = append(a.numbers, record.NewTopic|uint32(len(a.names)))
	if len(a.names) == cap(a.names) {
		a.names = slices.Grow(a.names, len(a.names)) // append would copy them five times
	}
	a.names = append(a.names, name)
	return nil
}

// rewrite replaces the aliases in a valid batch by topic ids, or by record.NewTopic|i where
// names[i] is the name of a topic without an id. If ok is false, culprit is the first alias that
// cannot be replaced, because it is undefined or because its name is not valid. The caller must
// then drop the batch, which is partly rewritten.
func (a *aliases) rewrite(b record.Batch, preconditions int) (culprit uint32, ok bool) {
	for i := range preconditions {
		n := b.Precondition(i).Topic
		number, ok := a.resolve(n)
		if !ok {
			return n, false
		}
		b.SetPreconditionTopic(i, number)
	}
	for run := b.Records(); len(run) > 0; {
		for range a.preload(run) {
			n := record.Record(run).Topic()
			number, ok := a.resolve(n)
			if !ok {
				return n, false
			}
			record.SetTopic(run, number)
			run = run[record.Scan(run):]
		}
	}
	return 0, true
}

// preload loads what resolve will read for the first records of run, so that the cache misses
// overlap. It returns the number of these records.
func (a *aliases) preload(run []byte) (count int) {
	var numbers [topic.PreloadStep]uint32
	var all uint32
	for ; count < topic.PreloadStep && len(run) > 0; count++ {
		if n := record.Record(run).Topic(); a.defined(n) {
			numbers[count] = a.numbers[n]
			all |= numbers[count]
		}
		run = run[record.Scan(run):]
	}
	if all >= record.NewTopic {
		names := make([]string, 0, topic.PreloadStep)
		for _, number := range numbers[:count] {
			if number >= record.NewTopic {
				names = append(names, a.names[number-record.NewTopic])
			}
		}
		topic.Preload(a.table, names)
	}
	return count
}

// defined reports whether the client has defined alias n.
func (a *aliases) defined(n uint32) bool { return int64(n) < int64(len(a.numbers)) }

// resolve returns the topic number for alias n. A name that is only a prefix of other topics is no
// topic yet, so the log must get its name.
func (a *aliases) resolve(n uint32) (number uint32, ok bool) {
	if !a.defined(n) {
		return 0, false
	}
	if number = a.numbers[n]; number >= record.NewTopic {
		if id, found := a.table.FindTopic(a.names[number-record.NewTopic]); found {
			number, a.numbers[n] = uint32(id), uint32(id)
		}
	}
	return number, number != invalidName
}
