package report

import "time"

// HistoryStatus describes the part of the stream that a node has on disk. The counts of reads,
// scrubs and repairs begin at 0 when the node starts.
type HistoryStatus struct {
	FirstSeq uint64 `json:"first_seq"` // oldest message in history; LastSeq+1 if there is none
	LastSeq  uint64 `json:"last_seq"`  // newest message in history

	// Windows is the number of windows that the log has sealed, including dropped ones.
	Windows uint64 `json:"windows"`
	// PendingWindows is how many of them this node has not archived yet.
	PendingWindows uint64 `json:"pending_windows"`
	// DroppedWindows is how many of them are no longer retained.
	DroppedWindows uint64 `json:"dropped_windows"`

	// Generations is the number of generations in force.
	Generations int `json:"generations"`
	// PendingGenerations is how many of them this node has not written yet.
	PendingGenerations int `json:"pending_generations"`

	Files int   `json:"files"`
	Bytes int64 `json:"bytes"` // size of the files

	// ReadMessages counts the messages that readers got from history.
	ReadMessages uint64 `json:"read_messages"`
	// ReadDiskBytes counts the bytes read from files for readers, compressed and with indexes.
	ReadDiskBytes uint64 `json:"read_disk_bytes"`
	// ReadRecordBytes counts the bytes of records that were decompressed for readers.
	ReadRecordBytes uint64 `json:"read_record_bytes"`

	// ScrubbedBytes counts the bytes that scrubs checked.
	ScrubbedBytes uint64 `json:"scrubbed_bytes"`
	// ScrubbedAt is when the last scrub ended. It is zero if none has ended.
	ScrubbedAt time.Time `json:"scrubbed_at,omitzero"`
	// Repaired counts the damaged files that were replaced by files of other nodes.
	Repaired uint64 `json:"repaired"`

	Damaged []string `json:"damaged,omitempty"` // what is wrong, for each damaged file
	Problem string   `json:"problem,omitempty"`
}

// Size returns the bytes of the files, or 0 if s is nil.
func (s *HistoryStatus) Size() int64 {
	if s == nil {
		return 0
	}
	return s.Bytes
}

// PartitionStores says how one partition is split into stores in one generation.
type PartitionStores struct {
	Partition   string        `json:"partition"`
	Generation  uint64        `json:"generation"`
	FirstWindow uint64        `json:"first_window"`
	LastWindow  uint64        `json:"last_window"`
	FirstSeq    uint64        `json:"first_seq"`
	LastSeq     uint64        `json:"last_seq"`
	Written     bool          `json:"written"` // the answering node has written the generation
	Stores      []StoreVolume `json:"stores"`
}

// StoreVolume says which topics one store of a partition has, and how much data.
type StoreVolume struct {
	Store    uint32   `json:"store"`    // number; kept while most of the store stays the same
	Prefixes []string `json:"prefixes"` // a topic belongs to the store with the longest match
	Messages uint64   `json:"messages"`
	Bytes    uint64   `json:"bytes"` // of records
}
