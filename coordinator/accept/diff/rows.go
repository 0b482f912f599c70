package diff

import (
	"cmp"
	"slices"

	"busbw/coordinator/accept"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/stats"
)

// A test identifies a row of an acceptance's screen.
type test struct {
	id         record.TestID
	collective record.CollectiveTest
	unknown    string // the heading of a test that has neither
	median     bool   // the row has the median node, not the worst
}

func testOf(t *record.NodeTest) test {
	if t.ID == "" && t.Collective.Nodes == 0 {
		return test{unknown: headingOf(t)}
	}
	return test{id: t.ID, collective: t.Collective}
}

func headingOf(t *record.NodeTest) string { return cmp.Or(t.Heading, t.Name) }

// isLike reports whether two tests differ at most in the size of a collective, and in its number of nodes.
func (t test) isLike(other test) bool {
	c, theirs := &t.collective, other.collective
	if (c.Nodes > 1) == (theirs.Nodes > 1) {
		c.Size, c.Nodes = theirs.Size, theirs.Nodes
	}
	return t == other
}

// A row is the worst result of one test on each side.
type row struct {
	test
	heading string
	network bool // it is measured between nodes
	unit    string
	atMost  bool               // lower values are better
	cells   [2]record.NodeCell // without a value if the side lacks the test
	nodes   [2]string          // of the cells; "" for a result of several nodes
}

func (r row) has(side int) bool { return r.cells[side].Value > 0 }
func (r row) isJudged() bool    { return r.has(0) && r.has(1) }

// change returns the change of speed of a judged row: -0.05 is 5 % slower.
func (r row) change() float64 {
	if r.atMost {
		return r.cells[0].Value/r.cells[1].Value - 1
	}
	return r.cells[1].Value/r.cells[0].Value - 1
}

// byChange returns the judged rows, the largest loss first.
func byChange(rows []row) []row {
	judged := sliceutil.Filter(rows, row.isJudged)
	slices.SortStableFunc(judged, func(a, b row) int { return cmp.Compare(a.change(), b.change()) })
	return judged
}

// sideBySide joins the results of both sides by test.
func sideBySide(results [2][]record.ClusterResult) (rows []row) {
	at := map[test]int{}
	for side := range results {
		for _, r := range results[side] {
			t := testOf(&r.NodeTest)
			if _, seen := at[t]; !seen {
				at[t] = len(rows)
				rows = append(rows, row{test: t, heading: headingOf(&r.NodeTest), network: r.Network, unit: r.Unit, atMost: r.AtMost})
			}
			rows[at[t]].cells[side], rows[at[t]].nodes[side] = r.NodeCell, r.Node
		}
	}
	return rows
}

// compareResults sets the rows: those of both screens, and those that show a loss which the screens hide.
func (c *Comparison) compareResults() {
	var shown, measured [2][]record.ClusterResult
	for side := range c.sides {
		measured[side] = accept.WorstMeasured(c.sides[side].Results)
		if details := &c.sides[side].Report.Details; render.HasFigures(details) {
			shown[side] = render.WorstResults(details)
		}
		c.sides[side].rename(measured[side])
		c.sides[side].rename(shown[side])
	}
	all := sideBySide(measured)
	rows := sideBySide(shown)
	if len(rows) == 0 {
		rows = all // both are from releases without a table
	}
	for _, r := range rows {
		if i := slices.IndexFunc(all, func(m row) bool { return m.test == r.test }); i >= 0 {
			r.complete(all[i], shown)
		}
		c.rows = append(c.rows, r)
		if median := c.medianRow(r); r.isJudged() && c.showsLargerLoss(median, r.change()) {
			c.rows = append(c.rows, median)
		}
	}
	c.rows = joinNodeCounts(c.rows)
	c.addUnlistedLoss(joinNodeCounts(all))
}

func (s *Side) rename(results []record.ClusterResult) {
	for i := range results {
		results[i].Node = s.names.Of(results[i].Node)
	}
}

// complete takes a value that a screen lacks from the results, if that side has no table, or lists the same collective at another
// size or number of nodes. Which of them a screen shows depends on which was the worst.
func (r *row) complete(measured row, shown [2][]record.ClusterResult) {
	isLike := func(other record.ClusterResult) bool { return r.isLike(testOf(&other.NodeTest)) }
	for side := range shown {
		if !r.has(side) && (len(shown[side]) == 0 || slices.ContainsFunc(shown[side], isLike)) {
			r.cells[side] = measured.cells[side]
		}
	}
}

// showsLargerLoss reports whether a row has lost more than the margin, and also that much more than another change.
func (c *Comparison) showsLargerLoss(r row, other float64) bool {
	return r.isJudged() && r.change() < min(other, 0)-c.margin
}

// medianRow returns the median node of a row's test. If a faulty node was repaired, the worst result hides a loss on all others.
func (c *Comparison) medianRow(worst row) row {
	median := row{test: worst.test, heading: worst.heading + ", median node", network: worst.network, unit: worst.unit, atMost: worst.atMost}
	median.median = true
	for side := range c.sides {
		if values := columnValues(c.sides[side].Report.Details.NodeTable, worst.test); len(values) > 0 {
			median.cells[side].Value = stats.Median(values)
		}
	}
	return median
}

// columnValues returns each node's result in one test.
func columnValues(table *record.NodeTable, t test) (values []float64) {
	if table == nil {
		return nil
	}
	k := slices.IndexFunc(table.Tests, func(column record.NodeTest) bool { return testOf(&column) == t })
	for _, node := range table.Rows {
		if k >= 0 && k < len(node.Cells) && node.Cells[k] != nil && !node.Cells[k].WrongData {
			values = append(values, node.Cells[k].Value)
		}
	}
	return values
}

// addUnlistedLoss adds the test that lost most among those on neither screen, if the screens understate that loss. Without a profile,
// for example, they list only one collective.
func (c *Comparison) addUnlistedLoss(measured []row) {
	isListed := func(m row) bool { return slices.ContainsFunc(c.rows, func(r row) bool { return r.test == m.test }) }
	unlisted := byChange(slices.DeleteFunc(slices.Clone(measured), isListed))
	largest := 0.0
	if listed := byChange(c.rows); len(listed) > 0 {
		largest = listed[0].change()
	}
	if len(unlisted) > 0 && c.showsLargerLoss(unlisted[0], largest) {
		c.rows = append(c.rows, unlisted[0])
	}
}
