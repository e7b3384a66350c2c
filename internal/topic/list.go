package topic

// Sort orders of List. Counts are sorted from high to low, and nodes with equal counts by creation.
const (
	SortName     = "name"     // by the bytes of the whole path: a, a-b, a/b
	SortBytes    = "bytes"    // most bytes first
	SortMessages = "messages" // most messages first
	SortRecent   = "recent"   // highest last seq first
)

// Volume is a row of List.
type Volume struct {
	ID              ID
	Topic           string // points into the table, like the result of Name
	IsTopic         bool
	Messages, Bytes uint64 // of the topic, or of the whole subtree if ListOptions.Depth is not 0
	LastSeq         uint64 // of the topic, or the highest of the subtree
	Children        int    // nodes one segment below
	Topics          int    // topics at or below
}

// ListOptions select and order the rows of List.
type ListOptions struct {
	// Filter limits the rows. The zero Filter is "**".
	Filter Filter
	// Depth 0 lists the topics that match. Depth n lists the nodes n segments below the filter's
	// path, whether they are topics or not, each with the sums of its subtree. If Filter is not a
	// subtree, Depth is ignored and only its topic is listed.
	Depth int
	// Sort is one of the Sort constants. Any other value means SortName.
	Sort string
	// Weight, if not nil, replaces Sort: the heaviest rows come first. It is called once per row
	// and must not return a negative number.
	Weight func(ID) float64
	// Contains limits the rows to those whose path has this text.
	Contains string
	// Skip, if not nil, reports whether a row was on an earlier page. The total includes such rows.
	Skip func(ID) bool
	// Limit is the size of the page. 0 or less means all rows.
	Limit int
}

// List returns the first rows that are not skipped, and the total number of rows. It is safe to
// call while the writer is active. It includes the nodes that exist when it begins; their counts
// may change while it runs. It makes one pass over the subtree, or over the whole table if the
// subtree is a large part of it, and sorts only the page. If Depth is not 0, it temporarily
// allocates up to 4 bytes per node.
func (t *Table) List(o ListOptions) (page []Volume, total int) {
	base, ok := t.Lookup(o.Filter.path)
	nodes := uint32(t.Nodes())
	if !ok || uint32(base) >= nodes {
		return nil, 0
	}
	l := newListing(t, base, nodes, o)
	switch {
	case o.Filter.path != "" && !o.Filter.subtree:
		l.visit(base, inside)
	case o.Depth > 0:
		l.level = t.Depth(base) + o.Depth
		l.walk()
		l.addGroups()
	default:
		l.walk()
	}
	return l.page(), l.total
}
