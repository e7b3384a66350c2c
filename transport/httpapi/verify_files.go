package httpapi

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/cluster/checkpoints"
	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/fsm"
	"github.com/cantus-bus/cantus/internal/wire"
)

// filesPoll is the pause before nodes that are still writing history are asked again.
const filesPoll = 100 * time.Millisecond

// historyWanted is the history that every node with history must have on disk, according to the
// log.
type historyWanted struct {
	// first and last seq of the sealed windows. last is 0 if there are none
	first, last uint64
	generations []fsm.Generation // in force
	states      map[string]bool  // the SHA-256s of the files of checkpoints
}

// wantedHistory returns what the log requires now.
func wantedHistory(m *fsm.Machine) historyWanted {
	w := historyWanted{generations: m.Generations(), states: map[string]bool{}}
	if windows := m.Windows(); len(windows) > 0 {
		w.first, w.last = windows[0].FirstSeq, windows[len(windows)-1].LastSeq
	}
	for _, f := range checkpoints.Named(m.Processors()) {
		w.states[f.Sum.String()] = true
	}
	return w
}

// verifyFiles compares the files of history on all nodes, and checks that each node has the files
// of checkpoints.
//
// Nodes write the same bytes, but not at the same time. So verifyFiles waits for nodes that have
// not written everything, at most RequestTimeout. After that, a node without a sealed window is a
// difference. A node that has not rewritten its windows into stores has all messages, and is only
// listed in v.Behind.
func (s *Server) verifyFiles(ctx context.Context, v *Verification, want historyWanted) {
	var (
		lists         map[string]report.FileList
		errs, missing []string
	)
	for end := time.Now().Add(s.opts.RequestTimeout); ; {
		lists, errs = s.collectFiles(ctx, v.Nodes, len(want.states) > 0)
		missing = want.lacking(lists)
		for _, n := range v.Nodes {
			if !n.KeepsHistory {
				delete(lists, n.ID)
			}
		}
		missing, v.Behind = append(missing, want.missing(lists)...), want.unwritten(lists)
		if len(missing)+len(v.Behind) == 0 || time.Now().After(end) || ctx.Err() != nil {
			break
		}
		select {
		case <-ctx.Done():
		case <-time.After(filesPoll):
		}
	}
	v.Differences = append(v.Differences, errs...)
	v.Differences = append(v.Differences, missing...)
	differences, compared := compareFiles(lists)
	v.Differences = append(v.Differences, differences...)
	v.Files, v.CheckpointFiles = compared, len(want.states)
	slices.Sort(v.Differences)
	slices.Sort(v.Behind)
	v.Equal = len(v.Differences) == 0
}

// collectFiles requests the file lists of all nodes with history, in parallel. If all is true, it
// also requests those of the other nodes that sent a digest.
func (s *Server) collectFiles(ctx context.Context, nodes []NodeDigest,
	all bool) (lists map[string]report.FileList, errs []string) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout)
	defer cancel()
	addrs := map[string]wire.NodeInfo{}
	for _, n := range s.node.Topology().Nodes {
		addrs[n.ID] = n
	}
	var (
		wg sync.WaitGroup
		mu sync.Mutex
	)
	lists = map[string]report.FileList{}
	for _, n := range nodes {
		if !n.KeepsHistory && (!all || n.Error != "") {
			continue // it is configured without history, so there is nothing to compare
		}
		wg.Go(func() {
			list, err := s.fileList(ctx, addrs[n.ID])
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Sprintf("node %s: no list of files: %v", n.ID, err))
				return
			}
			lists[n.ID] = list
		})
	}
	wg.Wait()
	return lists, errs
}

// fileList returns the file list of this or another node.
func (s *Server) fileList(ctx context.Context, n wire.NodeInfo) (list report.FileList, err error) {
	if n.ID == s.node.NodeID() {
		return s.node.FileList(), nil
	}
	err = s.getFrom(ctx, n, "/v1/files", &list)
	return list, err
}

// missing describes the nodes that have not archived all sealed windows.
func (w *historyWanted) missing(lists map[string]report.FileList) (list []string) {
	for id, l := range lists {
		if w.last > 0 && (l.Last < w.last || l.First > w.first) {
			list = append(list,
				fmt.Sprintf("node %s: behind: history has seqs %d to %d, %d to %d are sealed", id,
					l.First, l.Last, w.first, w.last))
		}
	}
	return list
}

// lacking describes the files of checkpoints that are missing or damaged on a node. It leaves out
// those that were saved after the verification began.
func (w *historyWanted) lacking(lists map[string]report.FileList) (list []string) {
	for id, l := range lists {
		for _, f := range l.Checkpoints {
			switch {
			case f.Damaged:
				list = append(list, fmt.Sprintf("node %s: checkpoints/%s is damaged", id, f.Name))
			case f.Missing && w.states[f.SHA256]:
				list = append(list, fmt.Sprintf("node %s: checkpoints/%s is missing", id, f.Name))
			}
		}
	}
	return list
}

// unwritten describes the generations that nodes have not written yet.
func (w *historyWanted) unwritten(lists map[string]report.FileList) (list []string) {
	for id, l := range lists {
		for _, g := range w.generations {
			if !g.InPlace && !written(l.Files, g) {
				list = append(list,
					fmt.Sprintf("node %s: behind: generation %d (windows %d to %d) is not written",
						id, g.Number, g.FirstWindow, g.LastWindow))
			}
		}
	}
	return list
}

// written reports whether the files include a generation, by itself or as a part of a later one.
func written(files []report.FileInfo, g fsm.Generation) bool {
	return slices.ContainsFunc(files, func(f report.FileInfo) bool {
		return f.Kind == "generation" && f.FirstSeq <= g.FirstSeq && f.LastSeq >= g.LastSeq
	})
}

// compareFiles compares files with the same name. compared is the number of names that more than
// one node has.
func compareFiles(lists map[string]report.FileList) (differences []string, compared int) {
	type first struct {
		node string
		file report.FileInfo
		seen int
	}
	files := map[string]*first{}
	for _, id := range slices.Sorted(maps.Keys(lists)) {
		for _, f := range lists[id].Files {
			if f.Damaged {
				differences = append(differences, fmt.Sprintf("node %s: %s is damaged", id, f.Name))
			}
			x := files[f.Name]
			if x == nil {
				files[f.Name] = &first{id, f, 1}
				continue
			}
			if x.seen++; x.seen == 2 {
				compared++
			}
			if x.file.SHA256 != f.SHA256 || x.file.Size != f.Size {
				differences = append(differences,
					fmt.Sprintf("node %s: %s has %d bytes with SHA-256 %s, but %d with %s on %s",
						id, f.Name, f.Size, f.SHA256, x.file.Size, x.file.SHA256, x.node))
			}
		}
	}
	return differences, compared
}
