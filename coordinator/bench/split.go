package bench

import (
	"fmt"
	"slices"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// grouping is the groups of ranks of one scope.
type grouping struct {
	scope   string
	groups  [][]int       // the first is the largest
	smaller [][]int       // the first group of each other size
	split   *record.Split // set if Request.Split cut the scope into several groups
	unlike  bool          // the groups are spread over their nodes in different ways
	offRail string        // the first group that no algorithm keeps on its rails, or ""
}

// groupingOf returns the groups of a scope, after Request.Split.
func (r *Request) groupingOf(scope string, nodes []launch.Node) (grouping, error) {
	groups, err := launch.Groups(scope, nodes)
	whole := grouping{scope: scope, groups: groups}
	if err != nil {
		return whole, fmt.Errorf("%w; use --scope global, or --ranks with the smallest number", err)
	}
	if scope != record.GlobalScope {
		return whole, nil
	}
	if groups = r.Split.Groups(launch.Ranks(nodes)); len(groups) < 2 {
		return whole, nil
	}
	places := placesOf(nodes)
	g := grouping{scope: scope, groups: groups, split: &record.Split{Rule: r.Split.String()}}
	first := ranksPerNode(groups[0], places)
	var sizes []int
	scheduled := map[int][]int{len(groups[0]): first} // by size: the ranks per node for which the schedule is made
	for i, group := range groups {
		counts := ranksPerNode(group, places)
		if scheduled[len(group)] == nil {
			scheduled[len(group)] = counts
			g.smaller = append(g.smaller, group)
		}
		sizes = append(sizes, len(group))
		g.unlike = g.unlike || !slices.Equal(counts, first)
		g.split.Nodes = max(g.split.Nodes, len(counts))
		g.split.Names = append(g.split.Names, groupName(group, places, nodes))
		onRails := len(counts) == 1 || sameLocalRanks(group, places) && (counts[0] == 1 || slices.Equal(counts, scheduled[len(group)]))
		if !onRails && g.offRail == "" {
			g.offRail = fmt.Sprintf("group %d (%s)", i, g.split.Names[i])
		}
	}
	if g.smaller != nil {
		g.split.Ranks = sizes
	}
	return g, nil
}

// smallerCases returns c as its groups with fewer ranks run it, one for each number of ranks. Like nccl-tests, each
// rounds the size for itself.
func (c Case) smallerCases() (cases []Case) {
	for _, nodes := range c.smaller {
		own := c
		own.params.Ranks, own.params.Nodes, own.smaller = len(nodes), nodes, nil
		own.count = c.countFor(len(nodes))
		cases = append(cases, own)
	}
	return cases
}

// fitSmallerGroups returns the algorithms that the smaller groups can run too, or all if there is none. With MOD 3 on
// two nodes of 8, group 0 has three ranks on each and could run a hierarchical one, but group 1 could not.
func (c Case) fitSmallerGroups(algorithms []string) []string {
	fit := slices.Clone(algorithms)
	for _, own := range c.smallerCases() {
		fit = slices.DeleteFunc(fit, func(name string) bool {
			_, err := schedule.New(c.op, name, own.params)
			return err != nil
		})
	}
	if len(fit) == 0 {
		return algorithms
	}
	return fit
}

// minRanks returns the number of ranks of the case's smallest group.
func (c Case) minRanks() int {
	n := c.params.Ranks
	for _, nodes := range c.smaller {
		n = min(n, len(nodes))
	}
	return n
}

// notes returns the header lines of a split.
func (g grouping) notes() (notes []string) {
	if g.split == nil {
		return nil
	}
	notes = append(notes, fmt.Sprintf("split %s: scope global runs as %d groups of %s, side by side",
		g.split.Rule, len(g.groups), g.split.RanksText(len(g.groups[0]))))
	if len(g.groups[0]) == 1 {
		notes[0] += "; a single rank has no bandwidth"
	}
	switch {
	case g.smaller != nil:
		notes = append(notes, "as in nccl-tests, size and busbw are computed for group 0, the largest; "+
			"groups of different sizes have no common ceiling or prediction")
	case g.unlike:
		notes = append(notes, "these groups are spread over their nodes in different ways, so they have no common ceiling or prediction")
	}
	return notes
}

// place locates a global rank.
type place struct{ node, local int }

// placesOf returns the place of each global rank.
func placesOf(nodes []launch.Node) (places []place) {
	for node, n := range nodes {
		for local := range n.Ranks {
			places = append(places, place{node, local})
		}
	}
	return places
}

// ranksPerNode returns how many ranks a group has on each of its nodes.
func ranksPerNode(group []int, places []place) (counts []int) {
	for i, rank := range group {
		if i == 0 || places[rank].node != places[group[i-1]].node {
			counts = append(counts, 0)
		}
		counts[len(counts)-1]++
	}
	return counts
}

// sameLocalRanks reports whether a group has the same local ranks on each of its nodes.
func sameLocalRanks(group []int, places []place) bool {
	nodes, locals := map[int]bool{}, map[int]bool{}
	for _, rank := range group {
		nodes[places[rank].node], locals[places[rank].local] = true, true
	}
	return len(nodes)*len(locals) == len(group)
}

// groupName says where the ranks of a group are: "gpu02", "local rank 3 of gpu01 to gpu64".
func groupName(group []int, places []place, nodes []launch.Node) string {
	var own, locals []int
	for _, rank := range group {
		own, locals = append(own, places[rank].node), append(locals, places[rank].local)
	}
	own = slices.Compact(own)
	slices.Sort(locals)
	locals = slices.Compact(locals)
	hosts := series(own, func(node int) string { return nodes[node].Host })
	number := func(n int) string { return fmt.Sprint(n) }
	switch {
	case !sameLocalRanks(group, places):
		return "ranks " + series(group, number) + " on " + hosts
	case !slices.ContainsFunc(own, func(node int) bool { return nodes[node].Ranks != len(locals) }):
		return hosts
	case len(locals) == 1:
		return "local rank " + number(locals[0]) + " of " + hosts
	}
	return "local ranks " + series(locals, number) + " of " + hosts
}

// series abbreviates ascending numbers: "0 to 7", "1, 3, 5, 7", "1, 3, 5, ..., 63".
func series(numbers []int, name func(int) string) string {
	const listed = 3
	n := len(numbers)
	text := name(numbers[0])
	if n > 2 && numbers[n-1]-numbers[0] == n-1 {
		return text + " to " + name(numbers[n-1])
	}
	for _, number := range numbers[1:min(n, listed)] {
		text += ", " + name(number)
	}
	if n > listed+1 {
		text += ", ..."
	}
	if n > listed {
		text += ", " + name(numbers[n-1])
	}
	return text
}
