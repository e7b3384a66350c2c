package stream

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/internal/meter"
)

// Measure adds the metrics of the stream to set.
func (s *Stream) Measure(set *meter.Set) {
	set.Value("applied_seq", "Seq of the newest message applied here.", func() float64 {
		return float64(s.machine.LastSeq())
	})
	set.Value("producers", "Producers that the stream knows.", func() float64 {
		return float64(s.machine.Producers())
	})
	set.Value("topics", "Topics of the stream.", func() float64 {
		return float64(s.table.Topics())
	})
	set.Value("topic_table_bytes", "Memory of the topic table.", func() float64 {
		return float64(s.table.MemoryBytes())
	})
	matches := s.table.MatchCache()
	set.Value("match_cache_bytes", "Memory in which readers remember which topics match.",
		func() float64 { return float64(matches.Bytes()) })
	set.Total("match_cache_evictions_total",
		"Filters whose results were forgotten because of limits.match_cache.", matches.Evictions)
	set.Value("last_values_bytes", "Memory kept between the pages of reads of last values.",
		func() float64 { return float64(s.passes.memoryBytes()) })
	meter.Add(set, lagCollector{s})
	s.measureTip(set)
	if s.history != nil {
		s.measureHistory(set)
	}
}

func (s *Stream) measureTip(set *meter.Set) {
	stats := s.tip.Stats
	set.Optional("tip_first_seq", "Seq of the oldest message in the tip. Absent if it has none.",
		func() (float64, bool) {
			st := stats()
			return float64(st.FirstSeq), st.FirstSeq <= st.LastSeq
		})
	set.Value("tip_ring_bytes", "Size of the ring.", func() float64 {
		return float64(stats().RingBytes)
	})
	set.Value("tip_used_bytes", "Bytes of the ring in use.", func() float64 {
		return float64(stats().UsedBytes)
	})
	set.Value("tip_index_bytes", "Memory of the tip's index.", func() float64 {
		return float64(stats().IndexBytes)
	})
	set.Value("tip_index_lists", "Posting lists in the tip's index.", func() float64 {
		return float64(stats().Lists)
	})
	set.Total("tip_filtered_messages_total",
		"Messages that readers found in shared posting lists and did not want.",
		func() uint64 { return stats().Filtered })
	set.Value("tip_held_chunks", "Chunks beyond the size of the ring that are not archived yet.",
		func() float64 { return float64(stats().HeldChunks) })
	meter.Add(set, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cantus_tip_floor_wait_seconds_total",
		Help: "Time for which applying has waited until old messages of the tip were on disk.",
	}, func() float64 { return stats().FloorWaited.Seconds() }))
	set.Value("tip_watches", "Watches that wake readers for new messages.", func() float64 {
		return float64(stats().Watches)
	})
}

func (s *Stream) measureHistory(set *meter.Set) {
	h := s.history
	value := func(name, help string, read func(*report.HistoryStatus) int) {
		set.Value("history_"+name, help, func() float64 { return float64(read(s.HistoryStatus())) })
	}
	bound := func(name, help string, read func(*report.HistoryStatus) uint64) {
		set.Optional("history_"+name, help+" Absent if history is empty.", func() (float64, bool) {
			st := s.HistoryStatus()
			return float64(read(st)), st.FirstSeq <= st.LastSeq
		})
	}
	bound("first_seq", "Seq of the oldest message in history.",
		func(s *report.HistoryStatus) uint64 { return s.FirstSeq })
	bound("last_seq", "Seq of the newest message in history.",
		func(s *report.HistoryStatus) uint64 { return s.LastSeq })
	value("files", "Files in history.", func(s *report.HistoryStatus) int { return s.Files })
	value("bytes", "Bytes of the files in history.", func(s *report.HistoryStatus) int {
		return int(s.Bytes)
	})
	value("damaged_files", "Files in history that failed a check.",
		func(s *report.HistoryStatus) int { return len(s.Damaged) })
	value("pending_windows", "Sealed windows that this node has not archived yet.",
		func(s *report.HistoryStatus) int { return int(s.PendingWindows) })
	value("pending_generations", "Planned generations that this node has not written yet.",
		func(s *report.HistoryStatus) int { return s.PendingGenerations })
	set.Total("history_archive_errors_total", "Failed attempts to archive a window.",
		h.archiver.retry.Errors)
	set.Total("history_rewrite_errors_total", "Failed attempts to rewrite windows into stores.",
		h.rewriter.retry.Errors)
	set.Total("history_scrubbed_bytes_total", "Bytes of history that the scrubber has checked.",
		h.scrubber.bytes.Load)
	set.Optional("history_last_scrub_timestamp_seconds",
		"Unix time at which the last scrub ended. Absent until one has ended since the start.",
		func() (float64, bool) {
			ended := h.scrubber.ended.Load()
			return float64(ended) / 1e9, ended > 0
		})
	set.Total("history_read_messages_total", "Messages that readers have read from history.",
		h.historyMessages.Load)
	set.Total("history_tip_read_messages_total", "Messages that readers have read from the tip.",
		h.tipMessages.Load)
}
