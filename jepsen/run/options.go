package run

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/internal/launch"
	"github.com/cantus-bus/cantus/jepsen/disk"
	"github.com/cantus-bus/cantus/jepsen/nemesis"
	"github.com/cantus-bus/cantus/jepsen/network"
	"github.com/cantus-bus/cantus/jepsen/workload"
)

// Options are the options of a run.
type Options struct {
	Workload string        `json:"workload"`
	Nemesis  string        `json:"nemesis"` // names of faults and groups, separated by commas
	Time     time.Duration `json:"time_ns"` // how long faults are injected
	Seed     uint64        `json:"seed"`
	Nodes    int           `json:"nodes"`
	Rate     int           `json:"rate"`   // messages per second
	Beside   int           `json:"beside"` // maximal number of concurrent faults
	// Each is how often each fault is injected. Time is the limit for that. 0: random faults for
	// the whole Time.
	Each int           `json:"each"`
	Hold time.Duration `json:"hold_ns"` // average duration of a fault; 0: holdFault
	// Stuck is the longest time without progress of a reader. 0: the default of package check.
	Stuck time.Duration `json:"stuck_ns"`
	// Patience is the time that the cluster has to recover. 0: recoverLimit.
	Patience time.Duration `json:"-"`
	Binary   string        `json:"binary"`  // "": built from the module in the working folder
	From     string        `json:"from"`    // an old build, for workloads that upgrade
	Tags     string        `json:"tags"`    // build tags in addition to faults
	Hooks    bool          `json:"hooks"`   // Binary was built with the tag faults
	Network  string        `json:"network"` // "", "netns", "proxy"
	Disks    string        `json:"disks"`   // "", "image", "folder"
	// Dir is the folder of the run. "": a new temporary folder.
	Dir  string `json:"dir"`
	Keep bool   `json:"keep"` // keep the folder even without findings
	// Log is called with progress messages. It may be nil.
	Log func(format string, args ...any) `json:"-"`
}

// ErrNoOldBinary is returned if a workload needs an old build of the broker and there is none.
var ErrNoOldBinary = errors.New("no old build")

// ElectionTimeout is the election timeout of the nodes.
const ElectionTimeout = 500 * time.Millisecond

// Timeouts and durations of the steps of a run.
const (
	startLimit    = 60 * time.Second
	recoverLimit  = 90 * time.Second
	calmTime      = 3 * time.Second  // publishing after the healing, but not longer than the faults
	drainLimit    = 60 * time.Second // for readers to read the rest
	finalLimit    = 60 * time.Second // for a final read to come further
	verifyLimit   = 45 * time.Second // until the replicas must be equal
	degradedLimit = 5 * time.Second  // for each of these steps if the cluster did not recover
	holdFault     = 2 * time.Second
	restFault     = time.Second
)

// plan is the result of validating Options and filling in defaults.
type plan struct {
	Options
	workload workload.Workload
	mix      []nemesis.Fault
	images   bool
}

func (o Options) plan() (p plan, err error) {
	if o.Nodes < 1 {
		return p, fmt.Errorf("nodes %d: must be at least one", o.Nodes)
	}
	if o.Log == nil {
		o.Log = func(string, ...any) {}
	}
	if o.Hold == 0 {
		o.Hold = holdFault
	}
	if o.Patience == 0 {
		o.Patience = recoverLimit
	}
	p.Options = o
	if p.workload, err = workload.Find(o.Workload); err != nil {
		return p, err
	}
	if p.workload.Upgrade && o.From == "" {
		return p, fmt.Errorf("%w: workload %s starts with one: set --from-binary",
			ErrNoOldBinary, o.Workload)
	}
	switch o.Disks {
	case "":
		p.images = disk.CanImage()
	case "image":
		p.images = true
	case "folder":
	default:
		return p, fmt.Errorf("disks %q: use image or folder", o.Disks)
	}
	if p.Network == "" {
		p.Network = network.ProxyName
		if network.CanNamespace() {
			p.Network = network.NamespaceName
		}
	}
	p.mix, err = nemesis.Parse(o.Nemesis, p.can)
	return p, err
}

// can reports whether the run can provide what a fault needs.
func (p *plan) can(n nemesis.Need) bool {
	switch n {
	case nemesis.NeedShaping:
		return p.Network == network.ProxyName
	case nemesis.NeedImages:
		return p.images
	case nemesis.NeedHooks:
		return p.Hooks
	case nemesis.NeedLives:
		// While all nodes are down, clients dial so often that the proxy cannot find all dialers.
		return p.workload.Lives && p.Network != network.ProxyName
	}
	return true
}

// Build builds the broker of the module in the working folder into dir, with the tag faults and the
// given tags.
func Build(dir, tags string) (binary string, err error) {
	binary = filepath.Join(dir, "cantus")
	return binary, launch.Build(".", binary, strings.Trim("faults,"+tags, ","))
}
