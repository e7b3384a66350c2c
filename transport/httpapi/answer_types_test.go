package httpapi

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/internal/charts"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
)

// schemas are the schemas of openapi.yaml that describe a type.
var schemas = map[string]reflect.Type{
	"Charts":         reflect.TypeFor[Charts](),
	"Head":           reflect.TypeFor[head](),
	"Holder":         reflect.TypeFor[stream.Holder](),
	"Line":           reflect.TypeFor[report.Line](),
	"Reader":         reflect.TypeFor[Reader](),
	"ReaderList":     reflect.TypeFor[ReaderList](),
	"Retention":      reflect.TypeFor[Retention](),
	"SearchPage":     reflect.TypeFor[SearchPage](),
	"Series":         reflect.TypeFor[charts.Series](),
	"Tail":           reflect.TypeFor[Tail](),
	"VerifyLine":     reflect.TypeFor[verifyLine](),
	"CatchUp":        reflect.TypeFor[report.CatchUpStatus](),
	"ConfigEntry":    reflect.TypeFor[config.Entry](),
	"DeadLetter":     reflect.TypeFor[DeadLetter](),
	"File":           reflect.TypeFor[report.FileInfo](),
	"FileList":       reflect.TypeFor[report.FileList](),
	"Generation":     reflect.TypeFor[PlannedGeneration](),
	"Group":          reflect.TypeFor[Group](),
	"GroupDetail":    reflect.TypeFor[GroupDetail](),
	"GroupJob":       reflect.TypeFor[GroupJob](),
	"GroupList":      reflect.TypeFor[GroupList](),
	"GroupMember":    reflect.TypeFor[GroupMember](),
	"GroupPlace":     reflect.TypeFor[GroupPlace](),
	"GroupRewind":    reflect.TypeFor[GroupRewindRequest](),
	"GroupRewound":   reflect.TypeFor[GroupRewound](),
	"GroupSettings":  reflect.TypeFor[GroupSettings](),
	"History":        reflect.TypeFor[report.HistoryStatus](),
	"LabCell":        reflect.TypeFor[lab.Cell](),
	"LabCost":        reflect.TypeFor[lab.Cost](),
	"LabCut":         reflect.TypeFor[lab.Cut](),
	"LabMatch":       reflect.TypeFor[lab.Match](),
	"LabMatches":     reflect.TypeFor[lab.Matches](),
	"LabOverview":    reflect.TypeFor[lab.Overview](),
	"LabPaint":       reflect.TypeFor[lab.Paint](),
	"LabPending":     reflect.TypeFor[labPending](),
	"LabProgress":    reflect.TypeFor[lab.Progress](),
	"LabReading":     reflect.TypeFor[lab.Reading](),
	"LabRow":         reflect.TypeFor[lab.Row](),
	"LabStore":       reflect.TypeFor[lab.Store](),
	"LabWeighed":     reflect.TypeFor[lab.Weighed](),
	"LastPage":       reflect.TypeFor[LastPage](),
	"ListedSnapshot": reflect.TypeFor[report.ListedSnapshot](),
	"Mark":           reflect.TypeFor[mark](),
	"Message":        reflect.TypeFor[Event](),
	"Node":           reflect.TypeFor[report.NodeStatus](),
	"NodeDigest":     reflect.TypeFor[NodeDigest](),
	"Partition":      reflect.TypeFor[report.PartitionStores](),
	"PlanList":       reflect.TypeFor[PlanList](),
	"PlanRun":        reflect.TypeFor[PlanRun](),
	"Problem":        reflect.TypeFor[Problem](),
	"ProblemBody":    reflect.TypeFor[errorBody](),
	"Processor":      reflect.TypeFor[Processor](),
	"ProcessorList":  reflect.TypeFor[ProcessorList](),
	"ProcessorPlace": reflect.TypeFor[ProcessorPlace](),
	"PublishAnswer":  reflect.TypeFor[PublishAnswer](),
	"PublishFailure": reflect.TypeFor[PublishFailure](),
	"PublishLine":    reflect.TypeFor[PublishLine](),
	"RedriveRequest": reflect.TypeFor[RedriveRequest](),
	"Redriven":       reflect.TypeFor[Redriven](),
	"RewindRequest":  reflect.TypeFor[RewindRequest](),
	"Rewound":        reflect.TypeFor[Rewound](),
	"SavedState":     reflect.TypeFor[SavedState](),
	"Snapshot":       reflect.TypeFor[report.SnapshotInfo](),
	"SnapshotList":   reflect.TypeFor[SnapshotList](),
	"Status":         reflect.TypeFor[report.Status](),
	"SteppedAside":   reflect.TypeFor[report.AsideStatus](),
	"Store":          reflect.TypeFor[report.StoreVolume](),
	"TopicPage":      reflect.TypeFor[TopicPage](),
	"TopicRow":       reflect.TypeFor[TopicRow](),
	"Verification":   reflect.TypeFor[Verification](),
}

// TestSchemasHaveTheFields checks that openapi.yaml has exactly the fields of each type, and
// requires those that are always there.
func TestSchemasHaveTheFields(t *testing.T) {
	for name, of := range schemas {
		var fields, required []string
		for _, field := range reflect.VisibleFields(of) {
			tag, options, _ := strings.Cut(field.Tag.Get("json"), ",")
			if tag == "" {
				continue
			}
			fields = append(fields, tag)
			if options == "" {
				required = append(required, tag)
			}
		}
		schema := theDocument().find("components", "schemas", name).(map[string]any)
		properties, _ := schema["properties"].(map[string]any)
		described := slices.Sorted(maps.Keys(properties))
		slices.Sort(fields)
		if !slices.Equal(described, fields) {
			t.Errorf("schema %s and %v differ:\n%q\n%q", name, of, described, fields)
		}
		got, _ := schema["required"].([]any)
		if fmt.Sprint(got) != fmt.Sprint(required) {
			t.Errorf("schema %s: required: %s\nwant required: [%s]", name, got,
				strings.Join(required, ", "))
		}
	}
}
