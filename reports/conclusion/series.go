package conclusion

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/curve"
)

// IsSeries reports whether the results are runs or logs that have measured an operation on several node counts.
func IsSeries(results []record.Result) bool {
	nodesOfOp, differ := map[string]int{}, false
	for i := range results {
		r := &results[i]
		if r.IsIncident() {
			continue
		}
		if !mayBeInSeries(r) {
			return false
		}
		nodesOfOp[r.Op] = cmp.Or(nodesOfOp[r.Op], r.Nodes)
		differ = differ || nodesOfOp[r.Op] != r.Nodes
	}
	return differ
}

// ScalesEvenly reports whether no grid of results has a dip, a collapse, or repeats that are far apart. It cannot tell whether a network
// is slow on all node counts alike.
func ScalesEvenly(results []record.Result) bool {
	for _, t := range gridTests(sliceutil.Pointers(results)) {
		for _, c := range t.compared {
			slowest := c.BusbwAt(c.slowest.Stats.Median)
			if slices.ContainsFunc(t.compared, func(other *gridCell) bool { return curve.IsLow(slowest, other.referenceFor(c)) }) {
				return false
			}
		}
	}
	return true
}

// referenceFor returns the GB/s that the runs of other should reach, going by c. It is 0 if c says nothing about them.
func (c *gridCell) referenceFor(other *gridCell) float64 {
	from, to := c.Column, other.Column
	bothUseNetwork := c.NodesPerGroup() > 1 && other.NodesPerGroup() > 1
	hasSameRanksPerNode := from.Ranks*from.Groups*to.Nodes == to.Ranks*to.Groups*from.Nodes
	switch {
	case c == other:
		return c.BusbwAt(c.fastest.Stats.Median)
	case c.Size != other.Size || !bothUseNetwork || !hasSameRanksPerNode:
		return 0
	case from.Nodes < to.Nodes: // on n nodes, 1/n of the data may stay off the network, so few nodes can exceed its rate
		return c.busbw() * (1 - 1/float64(c.NodesPerGroup()))
	}
	return c.busbw()
}

func mayBeInSeries(r *record.Result) bool {
	return r.IsOfRunOrImport() && !r.LinkTest() && r.Nodes > 0
}

// isNoSmallerCount selects only the largest node count of the last run. Stragglers and algorithms compare only within a count.
func isNoSmallerCount(results []record.Result) func(*record.Result) bool {
	run, largest := results[len(results)-1].Run, 0
	for i := range results {
		if results[i].Run == run {
			largest = max(largest, results[i].Nodes)
		}
	}
	return func(r *record.Result) bool { return r.Run != run || r.Nodes == largest }
}

func onNodes(nodes int) string { return "on " + textfmt.Count(nodes, "node") }

// nameAmong is nameOf with the node count, or else the run or log, if others have another.
func nameAmong(m *record.Measurement, all []*record.Measurement) string {
	if mayBeInSeries(&m.Result) && slices.ContainsFunc(all, func(other *record.Measurement) bool { return other.Nodes != m.Nodes }) {
		return nameOf(m) + " " + onNodes(m.Nodes)
	}
	if slices.ContainsFunc(all, func(other *record.Measurement) bool { return other.Run != m.Run }) {
		return nameOf(m) + runSuffix(m, commonPrefix(sliceutil.Map(all, func(m *record.Measurement) string { return m.Run })))
	}
	return nameOf(m)
}

// withCount begins a line, unless it is empty, with the node count that it is about.
func withCount(nodes int, line string) string {
	if line == "" {
		return ""
	}
	return onNodes(nodes) + ", " + line
}
