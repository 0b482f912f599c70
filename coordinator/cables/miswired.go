package cables

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Miswired finds cables that are plugged into the wrong switch. The majority defines what is right: the nodes of a
// group have each rail on the same leaf switch. A node that agrees with a larger group in some rails and differs in
// others is miswired in those.
func Miswired(cables []Cable) []record.Finding {
	nodes := groupByNode(cables)
	count := map[string]int{} // number of nodes per leafKey
	sample := map[string][]Cable{}
	for _, n := range nodes {
		k := leafKey(n)
		count[k]++
		sample[k] = n
	}
	var out []record.Finding
	for _, n := range nodes {
		key := leafKey(n)
		best, differing := "", len(n)+1
		for k, times := range count {
			d, same := compareRails(n, sample[k])
			if times > count[key] && times > 1 && d > 0 && (same >= d || onSameLeaves(n, sample[k])) &&
				(d < differing || d == differing && k < best) {
				best, differing = k, d
			}
		}
		if best == "" {
			continue
		}
		out = append(out, miswiredFindings(n, sample[best], count[best])...)
	}
	if out == nil && len(nodes) > 0 {
		return []record.Finding{{ID: findingid.Cabling, Verdict: record.Pass, Subject: "cables",
			Got: fmt.Sprintf("%d cables of %d nodes: each rail is on the expected leaf switch", len(cables), len(nodes))}}
	}
	return out
}

// groupByNode groups the cables that have a rail by node. cables must be sorted by node.
func groupByNode(cables []Cable) (out [][]Cable) {
	onRails := sliceutil.Filter(cables, func(c Cable) bool { return c.Rail >= 0 })
	out = sliceutil.Runs(onRails, func(a, b Cable) bool { return a.Node == b.Node })
	for _, n := range out {
		slices.SortStableFunc(n, func(a, b Cable) int { return a.Rail - b.Rail })
	}
	return out
}

// leafKey returns a key that is equal for nodes whose rails are on the same leaf switches.
func leafKey(node []Cable) string {
	var b strings.Builder
	for _, c := range node {
		fmt.Fprintf(&b, "%d %q ", c.Rail, c.Leaf)
	}
	return b.String()
}

// compareRails counts the rails that two nodes have on different leaf switches, and on the same one.
func compareRails(a, b []Cable) (differing, same int) {
	for _, c := range a {
		if d, ok := onRail(b, c.Rail); ok && d.Leaf != c.Leaf {
			differing++
		} else if ok {
			same++
		}
	}
	return differing, same
}

// onSameLeaves reports whether two nodes use the same leaf switches, in any order.
func onSameLeaves(a, b []Cable) bool {
	names := func(node []Cable) (out []string) {
		out = sliceutil.Map(node, func(c Cable) string { return c.Leaf })
		slices.Sort(out)
		return out
	}
	return slices.Equal(names(a), names(b))
}

func onRail(node []Cable, rail int) (Cable, bool) {
	for _, c := range node {
		if c.Rail == rail {
			return c, true
		}
	}
	return Cable{}, false
}

// miswiredFindings returns the findings for one node. Two swapped cables make one finding.
func miswiredFindings(node, like []Cable, nodes int) (out []record.Finding) {
	done := map[int]bool{}
	for _, c := range node {
		right, ok := onRail(like, c.Rail)
		if !ok || right.Leaf == c.Leaf || done[c.Rail] {
			continue
		}
		f := record.Finding{ID: findingid.Cabling, Verdict: record.Fail, Node: c.Node, Subject: c.Device,
			Got: "on " + c.Leaf + " port " + c.LeafPort, Want: fmt.Sprintf("%s, to match rail %d of %d other nodes", right.Leaf, c.Rail, nodes),
			Evidence: []record.Evidence{{From: "fabric",
				Value: fmt.Sprintf("%s %s is connected to %s port %s", c.Node, c.Device, c.Leaf, c.LeafPort)}},
			Remedy: fmt.Sprintf("move the cable of %s %s from %s port %s to %s", c.Node, c.Device, c.Leaf, c.LeafPort, right.Leaf)}
		for _, d := range node {
			r, ok := onRail(like, d.Rail)
			if d.Rail > c.Rail && !done[d.Rail] && ok && d.Leaf == right.Leaf && r.Leaf == c.Leaf {
				done[d.Rail] = true
				f.Subject = c.Device + " and " + d.Device
				f.Got = fmt.Sprintf("rails %d and %d are swapped: %s is on %s port %s, and %s on %s port %s", c.Rail, d.Rail,
					c.Device, c.Leaf, c.LeafPort, d.Device, d.Leaf, d.LeafPort)
				f.Want = fmt.Sprintf("%s on %s and %s on %s, to match %d other nodes", c.Device, right.Leaf, d.Device, r.Leaf, nodes)
				f.Remedy = fmt.Sprintf("swap the two cables of %s, at the node or at the switches", c.Node)
				break
			}
		}
		out = append(out, f)
	}
	return out
}
