package diff

import (
	"fmt"
	"slices"
	"strconv"

	"busbw/reports/lazyregexp"
)

// minNodeShare is the fraction of one side's nodes that a collective must have on the other side to be compared with it.
// The busbw of alltoall depends most on the number of nodes: it is proportional to (8n-1)/(8n-8), so 7 nodes reach 1.9 % more than 8.
const minNodeShare = 7.0 / 8

// headingWithNodes matches the heading of a collective between nodes. Stored reports have the number of nodes only there.
var headingWithNodes = lazyregexp.New(`^(.*, )(\d+)( nodes.*)$`)

// A groupTest is the heading of a collective between nodes, in three parts.
type groupTest struct {
	before, after string
	nodes         int
}

func parseGroupTest(heading string) (t groupTest, ok bool) {
	m := headingWithNodes.FindStringSubmatch(heading)
	if m == nil {
		return t, false
	}
	nodes, err := strconv.Atoi(m[2])
	return groupTest{m[1], m[3], nodes}, err == nil
}

// resembles reports whether two tests differ only slightly, and only in their numbers of nodes.
func (t groupTest) resembles(o groupTest) bool {
	return t.before == o.before && t.after == o.after && float64(min(t.nodes, o.nodes)) >= minNodeShare*float64(max(t.nodes, o.nodes))
}

// joinNodeCounts makes one row of a collective that the sides ran on similar numbers of nodes. A single failed node changes
// the number in each test of the whole cluster.
func joinNodeCounts(rows []row) []row {
	rows = slices.Clone(rows)
	for i := range rows {
		r := &rows[i]
		own, ok := parseGroupTest(r.heading)
		if !ok || !r.has(0) || r.has(1) {
			continue
		}
		for j := range rows {
			other := &rows[j]
			if theirs, ok := parseGroupTest(other.heading); ok && other.has(1) && !other.has(0) && own.resembles(theirs) {
				r.heading = fmt.Sprintf("%s%d → %d%s", own.before, own.nodes, theirs.nodes, own.after)
				r.cells[1], *other = other.cells[1], row{}
				break
			}
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return r == row{} })
}
