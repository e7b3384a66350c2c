package subtree

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/subtree/histfile"
)

// TopicVolume is what history holds of a topic in a range of windows.
type TopicVolume struct {
	Topic           topic.ID
	Messages, Bytes uint64 // bytes of records with padding
}

// Volumes calls fn for each of the given partitions that has messages in a range of windows, with
// the volumes of its topics in order of their ids. The slice is valid during the call.
// Volumes returns ErrOutOfOrder if the range does not cover whole files.
func (s *Store) Volumes(firstWindow, lastWindow uint64, partitions []topic.ID,
	fn func(partition topic.ID, topics []TopicVolume) error) error {
	files, err := s.openWindows(firstWindow, lastWindow)
	if err != nil {
		return fmt.Errorf("subtree: volumes of windows %d to %d: %w", firstWindow, lastWindow, err)
	}
	defer s.releaseAll(files)
	r := histfile.Reader{Op: "read", Cache: s.cache}
	for _, node := range partitions {
		list, err := s.partitionVolumes(&r, files, node)
		if err != nil {
			return err
		}
		if len(list) == 0 {
			continue
		}
		if err := fn(node, list); err != nil {
			return err
		}
	}
	return nil
}

// TopicBytes is like Volumes, but returns only the bytes of each topic, by id. It is much faster
// for many topics.
func (s *Store) TopicBytes(first, last uint64, partitions []topic.ID) ([]uint64, error) {
	files, err := s.openWindows(first, last)
	if err != nil {
		return nil, fmt.Errorf("subtree: bytes of windows %d to %d: %w", first, last, err)
	}
	defer s.releaseAll(files)
	r, sums := histfile.Reader{Op: "read", Cache: s.cache}, make([]uint64, s.table.Nodes())
	for _, node := range partitions {
		err := s.eachTopic(&r, files, node, func(id topic.ID, _, n uint64) { sums[id] += n })
		if err != nil {
			return nil, err
		}
	}
	return sums, nil
}

// SettledBytes returns how many bytes of records in a range of windows are already in the stores
// that plans give them, so that a Rewrite would gain readers little. It returns ErrOutOfOrder if
// the range does not cover whole files.
func (s *Store) SettledBytes(first, last uint64, plans []PartitionPlan) (uint64, error) {
	files, err := s.openWindows(first, last)
	if err != nil {
		return 0, fmt.Errorf("subtree: settled bytes of windows %d to %d: %w", first, last, err)
	}
	defer s.releaseAll(files)
	r, byNode, sum := histfile.Reader{Op: "read", Cache: s.cache}, plansByNode(plans), uint64(0)
	for _, f := range files {
		err := r.EachPartition(f.File, 0, f.Meta.LastSeq, func(p *histfile.Partition) error {
			n, err := r.SettledBytes(f.File, p, byNode[p.Node()], s.table)
			sum += n
			return err
		})
		if err != nil {
			return 0, s.noteDamage(f, err)
		}
	}
	return sum, nil
}

// eachTopic calls fn with the entries of a partition's directory in each file.
func (s *Store) eachTopic(r *histfile.Reader, files []*file, node topic.ID,
	fn func(id topic.ID, messages, bytes uint64)) error {
	for _, f := range files {
		p, err := r.Partition(f.File, node)
		if p != nil {
			err = r.EachTopic(f.File, p, fn)
		}
		if err != nil {
			return s.noteDamage(f, err)
		}
	}
	return nil
}

// openWindows acquires the files that hold a range of windows and nothing else.
func (s *Store) openWindows(first, last uint64) ([]*file, error) {
	files, err := s.filesOf(first, last)
	if err != nil {
		return nil, err
	}
	if files[0].Meta.FirstWindow != first || files[len(files)-1].Meta.LastWindow != last {
		return nil, fmt.Errorf("the range is part of a generation: %w", ErrOutOfOrder)
	}
	err = s.acquireAll(files)
	if errors.Is(err, errReplaced) {
		return s.openWindows(first, last) // the new files may hold the same windows
	}
	return files, err
}

// partitionVolumes adds up what the directories of the files say about a partition.
func (s *Store) partitionVolumes(
	r *histfile.Reader, files []*file, node topic.ID,
) ([]TopicVolume, error) {
	var list []TopicVolume
	err := s.eachTopic(r, files, node, func(id topic.ID, messages, bytes uint64) {
		list = append(list, TopicVolume{id, messages, bytes})
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(list, func(a, b TopicVolume) int { return cmp.Compare(a.Topic, b.Topic) })
	sums := list[:0]
	for _, v := range list {
		if n := len(sums); n > 0 && sums[n-1].Topic == v.Topic {
			sums[n-1].Messages += v.Messages
			sums[n-1].Bytes += v.Bytes
			continue
		}
		sums = append(sums, v)
	}
	return sums, nil
}
