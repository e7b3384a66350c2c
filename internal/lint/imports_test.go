package lint

import (
	"strconv"
	"strings"
	"testing"
)

// layers has the layer of each package. A package may import only packages of lower layers.
var layers = map[string]int{
	"jepsen/cmd/jepsen":             75, // runs the broker from outside
	"jepsen/run":                    74,
	"jepsen/nemesis":                73,
	"jepsen/workload":               73,
	"jepsen/node":                   72,
	"jepsen/disk":                   71,
	"jepsen/network":                71,
	"examples/treasurehunt":         66,
	"examples/treasurehunt/peer":    66,
	"examples/treasurehunt/trial":   65,
	"examples/treasurehunt/players": 64,
	"examples/treasurehunt/board":   63,
	"examples/treasurehunt/crowd":   63,
	"examples/treasurehunt/gateway": 63,
	"examples/treasurehunt/ingest":  63,
	"examples/treasurehunt/game":    62,
	"examples/treasurehunt/page":    62,
	"examples/treasurehunt/rank":    62,
	"examples/projection":           62,
	"examples/workers":              62,
	"examples/internal/testnode":    61,
	"cmd/cantus":                    60,
	"cmd/cantus/e2e":                59, // end-to-end tests
	"cmd/cantus/demo":               58, // starts nodes and drives them through the client
	"cmd/cantus/daemon":             57, // puts a node together from its parts
	"cmd/cantus/load":               55, // drives a cluster through the client
	"transport/httpapi":             51,
	"transport/console":             2, // the files of the web console
	"client":                        50,
	"client/internal/cursor":        49,
	"client/internal/gather":        49,
	"client/internal/queue":         49,
	"client/internal/retry":         49,
	"client/internal/states":        49,
	"client/internal/topics":        49,
	"transport":                     50,
	"cluster":                       40,
	"cluster/recovery":              38,
	"cluster/backup":                37,
	"cluster/backup/backuptest":     36,
	"cluster/dispatch":              36,
	"cluster/exchange":              36,
	"cluster/raftfsm":               36,
	"cluster/startup":               36,
	"cluster/ask":                   35,
	"cluster/raftnet":               35,
	"cluster/gossip":                34,
	"cluster/publish":               34,
	"cluster/snapshot":              34,
	"cluster/stream/streamtest":     33,
	"cluster/search":                33,
	"cluster/stream":                32,
	"cluster/checkpoints":           31,
	"cluster/demand":                31,
	"cluster/feed":                  31,
	"fsm":                           30,
	"fsm/groups":                    29,
	"fsm/processors":                29,
	"cluster/raftlog":               23,
	"cluster/raftlog/boltstore":     22,
	"cluster/raftlog/seqlog":        22,
	"tipstore/profile":              22, // compares the tip with the queues of heapbench
	"cluster/datadir":               21,
	"subtree":                       20,
	"tipstore":                      20,
	"cmd/cantus/target":             20, // asks nodes for the addresses of their cluster
	"cluster/report":                19,
	"tipstore/losertree":            19,
	"subtree/plan/lab":              17,
	"subtree/histfile":              16,
	"subtree/plan":                  15,
	"internal/wire/dialer":          12, // for client and cluster/publish
	"jepsen/check":                  12,
	"subtree/plan/runs":             12,
	"internal/group":                12,
	"internal/processor":            12,
	"internal/fields":               11,
	"internal/wire":                 11,
	"internal/record":               10,
	"internal/topic":                10,
	"internal/chromium":             1,
	"internal/launch":               3,
	"internal/config":               2,
	"internal/task":                 2,
	"cmd/cantus/contexts":           1,
	"cmd/cantus/output":             1,
	"configs":                       1,
	"internal/background":           1,
	"internal/branch":               1,
	"internal/bubble":               1,
	"internal/charts":               1,
	"internal/control":              1,
	"internal/dataset":              1,
	"internal/golden":               1,
	"internal/leak":                 1,
	"internal/lint":                 1,
	"internal/loopback":             1,
	"internal/lz4enc":               1,
	"internal/meter":                1,
	"internal/pause":                1,
	"internal/units":                1,
	"internal/vfs":                  1,
	"jepsen/history":                1,
	"internal/bugs":                 0, // constants that build tags set
	"internal/faults":               0,
	"internal/lines":                0,
	"internal/must":                 0,
	"internal/stall":                0,
}

// layerOf returns the layer of a package. A package that layers does not list is one layer above
// its nearest parent folder that is listed, so it may import that package.
func layerOf(pkg string) (layer int, ok bool) {
	for prefix := pkg; ; {
		if n, listed := layers[prefix]; listed {
			if prefix != pkg {
				n++
			}
			return n, true
		}
		cut := strings.LastIndexByte(prefix, '/')
		if cut < 0 {
			return 0, false
		}
		prefix = prefix[:cut]
	}
}

// TestImportsGoDown checks that packages import only packages of lower layers. Tests may import any
// package.
func TestImportsGoDown(t *testing.T) {
	tree := mustLoad(t)
	for _, s := range tree.sources {
		from, ok := layerOf(s.pkg)
		if !ok {
			t.Errorf("%s: package %s has no layer: add it to layers in "+
				"internal/lint/imports_test.go, above all packages that it imports", s.path, s.pkg)
			continue
		}
		if s.test {
			continue
		}
		for _, spec := range s.parsed.Imports {
			name, _ := strconv.Unquote(spec.Path.Value)
			imported, ours := strings.CutPrefix(name, module+"/")
			if !ours {
				continue
			}
			if to, _ := layerOf(imported); to >= from {
				t.Errorf("%s: %s (layer %d) imports %s (layer %d), which is not lower: move the "+
					"shared code to a lower layer, or pass it as an argument",
					tree.where(spec.Pos()), s.pkg, from, imported, to)
			}
		}
	}
}
