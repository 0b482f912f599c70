package diff

import (
	"fmt"
	"slices"

	"busbw/reports/record"
)

// minNodeShare is the fraction of one side's nodes that a collective must have on the other side to be compared with it.
// The busbw of alltoall depends most on the number of nodes: it is proportional to (8n-1)/(8n-8), so 7 nodes reach 1.9 % more than 8.
const minNodeShare = 7.0 / 8

// joinedHeading names a collective that the variant ran on another number of nodes.
func joinedHeading(t record.CollectiveTest, nodes int) string {
	heading := fmt.Sprintf("%s %s, %d → %d nodes", t.Op, t.Size, t.Nodes, nodes)
	if t.Conditions != "" {
		heading += ", " + t.Conditions
	}
	return heading
}

// areSimilar reports whether two collectives differ only slightly, and only in their numbers of nodes.
func areSimilar(a, b record.CollectiveTest) bool {
	fewer, more := min(a.Nodes, b.Nodes), max(a.Nodes, b.Nodes)
	a.Nodes = b.Nodes
	return a == b && float64(fewer) >= minNodeShare*float64(more)
}

// joinNodeCounts makes one row of a collective that the sides ran on similar numbers of nodes. A single failed node changes
// the number in each test of the whole cluster.
func joinNodeCounts(rows []row) []row {
	rows = slices.Clone(rows)
	for i := range rows {
		r := &rows[i]
		own := r.collective
		if own.Nodes == 0 || !r.has(0) || r.has(1) {
			continue
		}
		for j := range rows {
			other := &rows[j]
			if theirs := other.collective; other.has(1) && !other.has(0) && areSimilar(own, theirs) {
				r.heading = joinedHeading(own, theirs.Nodes)
				r.cells[1], *other = other.cells[1], row{}
				break
			}
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return r == row{} })
}
